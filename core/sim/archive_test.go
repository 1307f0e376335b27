package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestTasksThatLeftTheLedgerAreStillKnownEverywhere(t *testing.T) {
	w := startCluster(t, 36, 3)
	ask := func(host int, q node.Request) any {
		t.Helper()
		c := w.Ask(host, q)
		until(t, w, time.Minute, func() bool { return c.Done })
		return c.Answer()
	}
	refused := func(host int, q node.Request, code core.Code) {
		t.Helper()
		if f, is := ask(host, q).(*core.Fault); !is || f.Code != code {
			t.Errorf("%T came to %v, want code %d", q, f, code)
		}
	}
	run := func(spec *wire.Spec) core.TaskID {
		t.Helper()
		id := submitSpec(t, w, 0, spec)
		ask(0, tasks.Wait{Task: id})
		return id
	}
	work := func() *wire.Spec { return &wire.Spec{Name: "x", Argv: []string{Work, "1ms"}} }
	keyed, large := work(), work()
	keyed.Key, large.Array = "once", 1100
	first := run(keyed)
	waiting := work()
	waiting.AtNanos = 1 << 62
	cancelled := submitSpec(t, w, 0, waiting)
	ask(0, tasks.Cancel{Task: cancelled})
	array := run(large)
	run(large)
	until(t, w, time.Minute, func() bool { return w.referee.ledger.Archived(array) })
	w.Wipe(2) // its records come from the others
	w.Restart(2)
	until(t, w, 5*time.Minute, func() bool { _, found := ask(2, tasks.Get{Task: first}).(*wire.Task); return found })

	if v, _ := ask(2, tasks.List{}).(tasks.ListView); len(v.Tasks) != 4 || v.Incomplete {
		t.Errorf("after fetching, %d tasks are listed; incomplete: %v", len(v.Tasks), v.Incomplete)
	}
	for host := range 3 {
		minted := func(n byte) core.TaskID { id := first; id[6] ^= 1 + n + byte(4*host); return id } // as old as the first
		if task, _ := ask(host, tasks.Wait{Task: ledger.ElementID(array, 1100)}).(*wire.Task); task.GetStatus() != ledger.Succeeded {
			t.Errorf("the last element is %v", task)
		}
		if task, _ := ask(host, tasks.FollowOutput{Task: first}).(*wire.Task); task.GetStatus() != ledger.Succeeded {
			t.Errorf("the output ends with %v", task)
		}
		if v, _ := ask(host, tasks.ListEnded{Task: array, After: 1000}).(tasks.EndedView); len(v.Elements) != 100 || v.Task == nil {
			t.Errorf("%d elements are the last, of %v", len(v.Elements), v.Task)
		}
		for _, id := range []core.TaskID{first, minted(0)} { // the same ID, and the same key
			if v, _ := ask(host, tasks.Submit{Task: id, Spec: keyed}).(tasks.Submitted); v.Task != first {
				t.Errorf("submitted again as %v, it is %v", id, v.Task)
			}
		}
		refused(host, tasks.Submit{Task: first, Spec: work()}, core.CodeBadInput)
		refused(host, tasks.Cancel{Task: first}, core.CodeNo)
		refused(host, tasks.Get{Task: minted(3)}, core.CodeUnheard)
		follower := work()
		follower.After = [][]byte{cancelled[:]}
		refused(host, tasks.Submit{Task: minted(1), Spec: follower}, core.CodeNo)
		follower = work()
		follower.After, follower.AfterEnded = [][]byte{first[:]}, [][]byte{cancelled[:]}
		ask(host, tasks.Submit{Task: minted(2), Spec: follower})
		if task, _ := ask(host, tasks.Wait{Task: minted(2)}).(*wire.Task); task.GetStatus() != ledger.Succeeded {
			t.Errorf("what follows them is %v", task)
		}
	}
	if err := w.For(caughtUp); err != nil {
		t.Fatal(err)
	}
	if w.agree(); w.Err() != nil {
		t.Fatal(w.Err())
	}
}
