package sim

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/sim/simtest"
	"hb/core/wire"
	"hb/core/wire/released"
)

// The levels of hb 0.6 and of hb 0.12. The simulator runs today's code under these numbers.
const ancient, previous core.Features = 9, 15

// startAncient starts a cluster of hb 0.6 with three voters, and sets the value x.
func startAncient(t *testing.T, seed uint64, n int) *World {
	t.Helper()
	w := New(Options{Seed: seed, Nodes: n, Voters: 3})
	t.Cleanup(w.Close)
	for i := range w.hosts {
		w.Install(i, ancient)
	}
	w.Start(n)
	reach(t, w, 20*time.Second, node.Condition{Kind: "members", N: uint64(n)}, node.Condition{Kind: "voters", N: 3})
	setValue(t, w, 0, "old")
	pass(t, w, 3*time.Second)
	return w
}

// reinstall restarts a host with another program, and does not wait until it is back.
func reinstall(t *testing.T, w *World, i int, to core.Features) {
	t.Helper()
	w.ShutdownToRestart(i)
	until(t, w, 30*time.Second, func() bool { return !w.hosts[i].up() })
	w.Install(i, to)
	w.Restart(i)
}

// rowOf returns what the log has of a host.
func rowOf(w *World, i int) *wire.Agreed {
	for _, m := range w.referee.ledger.Directory().Members() {
		if m.Row.Name == w.hosts[i].name {
			return m
		}
	}
	return nil
}

// submitDelayed submits a task with an option that the rules of hb 0.6 ignore.
func submitDelayed(w *World, at int) (core.TaskID, *Call) {
	id := w.mintTask()
	return id, w.Ask(at, tasks.Submit{Task: id, Spec: runnable(&wire.Spec{Retries: 1, RetryDelayNanos: int64(time.Second)})})
}

// wantSubmitsAfterRaise fails if the log has the task with a delay before the raise to the oldest level.
func wantSubmitsAfterRaise(t *testing.T, w *World) {
	t.Helper()
	for _, c := range loggedCommands(t, w) {
		if core.Features(c.GetRaiseFeatures().GetTo()) >= previous {
			return
		}
		if c.GetSubmit().GetSpec().GetRetryDelayNanos() != 0 {
			t.Fatalf("got %v before the level has risen, want it afterwards", c)
		}
	}
	t.Fatal("got no raise in the log, want one")
}

func TestOldDataRisesBeforeTheFirstCommandAlthoughAVoterIsGone(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 2, Full: 20}, func(t *testing.T, seed uint64) {
		w := startAncient(t, 2*seed+1, 3) // odd seeds keep their whole log
		w.PowerCut(0, 1, 2)
		for i := range 2 {
			w.Install(i, core.FeaturesNow)
			w.Restart(i)
		}
		until(t, w, 20*time.Second, func() bool { return w.Leader() >= 0 })
		id, call := submitDelayed(w, int(seed%2))
		answer[tasks.Submitted](t, w, call)
		ends(t, w, time.Minute, ledger.Succeeded, id)
		wantSubmitsAfterRaise(t, w)

		// The third returns as it was, and then upgraded.
		w.Restart(2)
		pass(t, w, 20*time.Second)
		setValue(t, w, 0, "new")
		if got := rowOf(w, 2).State; got != directory.Down {
			t.Errorf("got the old member %s, want it down", got)
		}
		wantTooOld(t, w, 0, "n3")
		w.Kill(2)
		w.Install(2, core.FeaturesNow)
		w.Restart(2)
		until(t, w, 30*time.Second, func() bool { return w.referee.ledger.Features() == core.FeaturesNow })
		setValue(t, w, 2, "newer")
	})
}

// wantTooOld fails unless a host calls exactly these living members too old, and no link broken.
func wantTooOld(t *testing.T, w *World, at int, want string) {
	t.Helper()
	var names []string
	for _, m := range answer[status.MembersView](t, w, w.Ask(at, status.GetMembers{})).Members {
		if m.TooOld && m.Status == core.Alive {
			names = append(names, m.Name)
		}
	}
	if got := strings.Join(names, ","); got != want {
		t.Errorf("got %q as too old, want %q", got, want)
	}
	if links := answer[status.View](t, w, w.Ask(at, status.Get{})).Faults.Links; len(links) > 0 {
		t.Errorf("got the broken links %+v, want none", links)
	}
}

func TestARollingUpgradeFromAnOldReleaseLosesNothing(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 2, Full: 20}, func(t *testing.T, seed uint64) {
		w := startAncient(t, 2*seed+1, 3)
		reinstall(t, w, 0, core.FeaturesNow)
		pass(t, w, 15*time.Second)
		setValue(t, w, 1, "meanwhile")
		wantTooOld(t, w, 0, "n2,n3")
		_, call := submitDelayed(w, 0)
		until(t, w, 20*time.Second, func() bool { return call.Done })
		if f := call.Fault(); f == nil || !strings.Contains(f.Message, "too old") {
			t.Errorf("got %v from the upgraded node, want an error about the old members", f)
		}

		reinstall(t, w, 1, core.FeaturesNow)
		until(t, w, 30*time.Second, func() bool { return w.referee.ledger.Features() == previous })
		if v, _ := w.referee.ledger.Values().Get("x"); string(v.GetValue()) != "meanwhile" {
			t.Errorf("got x = %q, want the value that the old majority has set", v.GetValue())
		}
		until(t, w, 20*time.Second, func() bool { return rowOf(w, 2).State == directory.Down })
		reinstall(t, w, 2, core.FeaturesNow)
		until(t, w, 30*time.Second, func() bool { return w.referee.ledger.Features() == core.FeaturesNow })
	})
}

// startHeldBack starts a cluster of hb 0.12 whose level a dead member of hb 0.6 holds back. It returns
// that member, and the others with those that have no vote first.
func startHeldBack(t *testing.T, seed uint64) (w *World, dead int, living []int) {
	t.Helper()
	w = startAncient(t, seed, 5)
	dead = nonvoter(t, w, w.Leader())
	w.Kill(dead)
	for _, i := range others(w, dead) {
		reinstall(t, w, i, previous)
		pass(t, w, 10*time.Second)
	}
	for _, i := range others(w, dead) {
		if answer[status.View](t, w, w.Ask(i, status.Get{})).Role == "member" {
			living = append([]int{i}, living...)
		} else {
			living = append(living, i)
		}
	}
	return w, dead, living
}

func TestARollingUpgradeGoesOnWhileADeadMemberHoldsTheLevelBack(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 2, Full: 20}, func(t *testing.T, seed uint64) {
		w, dead, living := startHeldBack(t, 2*seed+1)
		name := w.hosts[dead].name
		answerNothing(t, w, w.Ask(living[0], scheduled(&wire.Schedule{Event: "agreed-up"})))
		if w.Leader() == living[1] { // the first voter to be upgraded has to ask for the lead
			answerNothing(t, w, w.Ask(living[1], lifecycle.TransferLeader{}))
		}
		for step, i := range living {
			reinstall(t, w, i, core.FeaturesNow)
			pass(t, w, 15*time.Second)
			for _, at := range living {
				answerNothing(t, w, w.Ask(at, values.Set{Command: &wire.SetValue{Key: "y", Value: []byte("z")}}))
				id, call := w.Submit(at, Work, "1ms")
				answer[tasks.Submitted](t, w, call)
				ends(t, w, time.Minute, ledger.Succeeded, id)
			}
			_, call := submitDelayed(w, i)
			until(t, w, 20*time.Second, func() bool { return call.Done })
			switch f := call.Fault(); {
			case step == 0 && (f == nil || !strings.Contains(f.Message, name)):
				t.Errorf("got %v before a voter is upgraded, want an error that names %s", f, name)
			case step > 0 && f != nil:
				t.Errorf("step %d: got %v, want the task to be taken", step, f)
			}
		}
		wantSubmitsAfterRaise(t, w)
		wantReadable(t, w, released.Last(t).Commit)
		if sc, _ := w.referee.ledger.Schedule("s"); sc.Paused || sc.Fired+sc.Skipped != uint64(len(living)) {
			t.Errorf("got %v, want a schedule that has heard of the %d restarts and of nothing else", sc, len(living))
		}
		if got := rowOf(w, dead).State; got != directory.Down {
			t.Errorf("got the dead member %s, want it down", got)
		}

		w.Install(dead, core.FeaturesNow)
		w.Restart(dead)
		until(t, w, 30*time.Second, func() bool { return w.referee.ledger.Features() == core.FeaturesNow })
	})
}

func TestAWorkerThatIsTooOldGetsNoTasksUntilItIsUpgraded(t *testing.T) {
	w := startTwins(t)
	reinstall(t, w.World, original, previous-1)
	pass(t, w.World, 20*time.Second)
	if got := w.referee.ledger.Directory().Workers()[0].State; got != directory.Down {
		t.Errorf("got the old worker %s, want it down", got)
	}
	if lines := strings.Join(w.hosts[original].lines, "\n"); !strings.Contains(lines, "too old") {
		t.Errorf("got the log %q, want it to say that hb is too old", lines)
	}
	reinstall(t, w.World, original, previous)
	w.wantOneAttempt(w.startOnce())
}
