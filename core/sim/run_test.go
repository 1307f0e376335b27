package sim

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"hb/core/node"
)

// simulate runs and wants no violation.
func simulate(t *testing.T, o Options) Report {
	t.Helper()
	report, err := Run(o)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// The clients drain members and roll over them, so leaders hand over. But no voter times out.
func TestWithoutFaultsNothingIsLostOrRunTwice(t *testing.T) {
	skipIfShort(t)
	report := simulate(t, Options{Seed: 15})
	if report.Faults != 0 || report.Starts != 5 || report.PreVotes > 0 || report.Tasks < 100 {
		t.Fatalf("%+v", report)
	}
}

func TestWithoutFaultsOnlyADrainedLeaderHandsOver(t *testing.T) {
	w := startCluster(t, 26, 5)
	pass(t, w, 5*time.Second)
	w.crowd, w.lockers = newCrowd(w), newLockers(w)
	w.crowd.enter(w.options.Clients)
	w.lockers.enter(w.options.Clients / 2)
	leader, term, drained := w.Leader(), w.referee.leaders.latest, false
	end := w.Now() + 40*time.Second
	until(t, w, time.Minute, func() bool {
		m, _ := w.referee.ledger.Directory().Member(w.referee.who[leader])
		for _, step := range w.referee.ledger.QueuedTasks() { // a rolling run hands over before it drains
			drained = drained || step.Spec.Turns != nil && step.Target == m.Row.Id
		}
		if drained = drained || m.Drained; w.referee.leaders.latest != term && w.Leader() >= 0 {
			if !drained {
				t.Errorf("n%d has given up term %d without a drain", leader+1, term)
			}
			leader, term, drained = w.Leader(), w.referee.leaders.latest, false
		}
		return w.Now() >= end
	})
}

func TestWhoWatchesChangesNothing(t *testing.T) {
	skipIfShort(t)
	o := Options{Seed: 12, Time: 20 * time.Second, Faults: AllFaults()}
	unwatched := simulate(t, o)
	var out bytes.Buffer
	o.Trace = &out
	if watched := simulate(t, o); watched != unwatched {
		t.Fatalf("%+v and %+v", watched, unwatched)
	}
	if strings.Count(out.String(), "\n") < int(unwatched.Steps) {
		t.Fatalf("%d bytes of trace for %d steps", out.Len(), unwatched.Steps)
	}
}

func TestAFailedRunSaysHowToSeeItAgain(t *testing.T) {
	w := New(Options{Seed: 4321, Nodes: 3, Time: 7 * time.Second})
	defer w.Close()
	w.build = func(h *host) (machine, error) {
		return &toy{host: h, next: h.clock().Add(3 * time.Second), do: func(ev node.Event) []node.Effect {
			if _, tick := ev.(node.Tick); tick && h.w.now > time.Second {
				panic("nothing is well")
			}
			return nil
		}}, nil
	}
	_, err := w.run()
	var v *Violation
	if !errors.As(err, &v) {
		t.Fatalf("%v", err)
	}
	if v.Seed != 4321 || v.Invariant != "no node panics" || v.At == 0 ||
		!strings.Contains(v.Replay, "--seed 4321 --nodes 3 --time 7s") || !strings.Contains(v.Lines, ">> tick") {
		t.Fatalf("%+v", v)
	}
}

// A cluster that never forms breaks what the quiet end promises.
func TestARunWithoutProgressFails(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 3, Time: 20 * time.Second})
	defer w.Close()
	w.build = func(h *host) (machine, error) { return &toy{host: h, next: 1<<63 - 1}, nil }
	_, err := w.run()
	if err == nil || !strings.Contains(err.Error(), "every client has its answer") {
		t.Fatalf("%v", err)
	}
}
