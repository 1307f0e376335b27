package worker

import (
	"testing"
	"time"

	"hb/core/node"
	"hb/core/wire"
)

// searches lets time pass, and counts the questions for the leader. Each gets the answer, unless that is nil.
func searches(w *Worker, d time.Duration, answer *wire.Envelope) (n int) {
	for end := w.now.Add(d); w.now < end; {
		before := n
		for _, f := range w.Step(max(w.now+1, min(w.Next(), end)), node.Tick{}) {
			if sent, ok := f.(node.SendFrame); ok && sent.Key == [32]byte{} {
				n++
			}
		}
		if n > before && answer != nil {
			hear(w, second, answer)
		}
	}
	return n
}

func TestASearchSlowsDownOnlyIfMembersDoNotAnswer(t *testing.T) {
	w := started()
	w.Step(w.now, node.StreamLost{To: seed.addr})
	if n := searches(w, 9*time.Second, nil); n > 12 {
		t.Errorf("silent members got %d questions in 9 s, want at most 12", n)
	}
	w = started()
	w.Step(w.now, node.StreamLost{To: seed.addr})
	if n := searches(w, 9*time.Second, leads(0, 1<<48)); n < 20 {
		t.Errorf("during an election, members got %d questions in 9 s, want at least 20", n)
	}
}

func TestALeaderThatIsKnownToBeSlowCausesNoSearch(t *testing.T) {
	w := started()
	round := func(d time.Duration) int {
		defer hear(w, seed, leads(1, 1<<48))
		return searches(w, d, nil)
	}
	if round(4*time.Second) == 0 {
		t.Error("the first late answer has caused no search")
	}
	if n := round(4 * time.Second); n > 0 {
		t.Errorf("the second has caused %d questions, want none", n)
	}
	for range 5 {
		round(w.link.due.Sub(w.now))
	}
	if round(2500*time.Millisecond) == 0 {
		t.Error("after five quick answers, a late one has caused no search")
	}
}

func TestAWorkerWithALeaseDoesNotBackOff(t *testing.T) {
	w, exclusive := started(), grant(nil)
	exclusive.GetGrant().Spec.Exclusive = "db"
	hear(w, seed, exclusive)
	w.Step(w.now, node.StreamLost{To: seed.addr})
	if n := searches(w, 6*time.Second, nil); n < 14 {
		t.Errorf("silent members got %d questions in 6 s, want at least 14", n)
	}
}

func TestALeaderWhoseOrdersArriveIsKeptThoughItsAnswersAreLate(t *testing.T) {
	w := started()
	for second := range 30 {
		pass(w, time.Second)
		if !w.connected() {
			t.Fatalf("the worker has given its leader up after %d s", second+1)
		}
		hear(w, seed, grant(nil))
	}
	pass(w, lostAfter)
	if w.connected() {
		t.Errorf("the worker keeps a leader that has been silent for %v", lostAfter)
	}
}
