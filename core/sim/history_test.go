package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/wire"
)

func setValue(t *testing.T, w *World, at int, value string) {
	t.Helper()
	answer[values.View](t, w, w.Ask(at, values.Set{Command: &wire.SetValue{Key: "x", Value: []byte(value)}}))
}

func shown(v *Watcher) string {
	var values []string
	for _, value := range v.Shown["x"] {
		values = append(values, string(value.Value))
	}
	return strings.Join(values, " ")
}

// One voter is put back to an earlier copy and elects a leader with one that was off. The
// third voter, and a member that followed it, have committed what that leader never had.
func TestMembersWithAnotherHistoryStop(t *testing.T) {
	for _, c := range []struct {
		elections   int // in the lost history: with one, both histories have entries of one term
		lost, later int // values that are set in each history
	}{{0, 9, 20}, {0, 20, 1}, {1, 9, 30}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			w := New(Options{Seed: 921, Nodes: 4, Voters: 3})
			t.Cleanup(w.Close)
			w.Start(4)
			reach(t, w, 20*time.Second, node.Condition{Kind: "members", N: 4}, node.Condition{Kind: "voters", N: 3})
			a, member := w.Leader(), nonvoter(t, w, w.Leader())
			var rest []int
			for _, i := range others(w, a) {
				if i != member {
					rest = append(rest, i)
				}
			}
			setValue(t, w, a, "old")
			pass(t, w, 3*time.Second)
			until(t, w, time.Second, w.disksIdle)
			backup, body, index := w.Backup(rest[0]), w.referee.ledger.Encode(), w.referee.log.end()
			w.PowerCut(rest[1])
			for range c.elections {
				w.Ask(a, lifecycle.TransferLeader{To: w.Node(rest[0]).ID()})
				until(t, w, 5*time.Second, func() bool { return w.Leader() == rest[0] })
			}
			for range c.lost {
				setValue(t, w, member, "lost")
			}
			w.Partition([]int{a, member}, rest)
			w.RollBack(rest[0], backup)
			pass(t, w, 10*time.Millisecond) // a heartbeat that is under way would show the voter what it has lost
			forgetAfter(w, body, index)
			for _, i := range []int{a, member} {
				w.Foresee(i, core.CodeBadInput)
				w.hosts[i].hangUp() // the referee reads the other history from now on
			}
			w.Restart(rest[0])
			w.Restart(rest[1])
			pass(t, w, 3*time.Second)
			for range c.later {
				setValue(t, w, rest[1], "new")
			}
			w.Heal()

			for _, i := range []int{a, member} {
				until(t, w, 30*time.Second, func() bool { return !w.hosts[i].up() })
				if f := w.Fault(i); !strings.Contains(f.Message, "differs from that of the leader") || !strings.Contains(f.Hint, "--rejoin") {
					t.Errorf("n%d stopped with %v", i+1, f)
				}
			}
			if err := w.Rejoin(a); err != nil {
				t.Fatal(err)
			}
			w.Restart(a)
			v := w.WatchValues(a, "x")
			until(t, w, 30*time.Second, func() bool { return shown(v) != "" })
			if shown(v) != "new" {
				t.Errorf("after joining again it shows %q", shown(v))
			}
		})
	}
}

func TestAOnceTaskDoesNotRunAgainOnADiskThatWasPutBack(t *testing.T) {
	w := startCluster(t, 922, 4)
	i := nonvoter(t, w, w.Leader())
	backup, id := w.Backup(i), w.mintTask()
	w.Ask(i, tasks.Submit{Task: id, Spec: &wire.Spec{Name: "pay", Argv: []string{Work, "1m"}, Once: true, On: w.hosts[i].name}})
	until(t, w, 5*time.Second, func() bool { return w.referee.runs.once[id] != nil })
	w.RollBack(i, backup)
	w.Restart(i)
	ends(t, w, 30*time.Second, ledger.Unknown, id)
}

func TestANodeThatJoinsAgainShowsNoOldValues(t *testing.T) {
	w := New(Options{Seed: 923, Nodes: 2, Log: shortLog()})
	t.Cleanup(w.Close)
	w.Start(2)
	reach(t, w, 20*time.Second, node.Condition{Kind: "members", N: 2})
	for n := range 5 {
		setValue(t, w, 0, fmt.Sprint(n+1))
		answer[values.View](t, w, w.Ask(0, values.Set{Command: &wire.SetValue{Key: "filler", Value: make([]byte, 20<<10)}}))
	}
	answer[values.View](t, w, w.Ask(1, values.Get{Agreed: true}))
	before := w.WatchValues(1, "x")
	pass(t, w, time.Second)
	halt(t, w, 1)
	if err := w.Rejoin(1); err != nil {
		t.Fatal(err)
	}
	w.Partition([]int{0}, []int{1})
	w.Restart(1)
	meanwhile, get := w.WatchValues(1, "x"), w.Ask(1, values.Get{Keys: []string{"x"}})
	until(t, w, 10*time.Second, func() bool { return get.Done })
	if f := get.Fault(); f == nil || f.Code != core.CodeNoQuorum {
		t.Errorf("without a log it answers %+v", get.Answer())
	}
	w.Heal()
	reach(t, w, 30*time.Second, node.Condition{Kind: "ready"})
	setValue(t, w, 1, "6")
	if pass(t, w, time.Second); shown(before) != "5 6" || shown(meanwhile) != "5 6" {
		t.Errorf("the watchers show %q and %q", shown(before), shown(meanwhile))
	}
}

func TestARestoredClusterRepeatsNoOnceTaskAndNoValue(t *testing.T) {
	for _, paused := range []bool{false, true} {
		t.Run(fmt.Sprint("paused=", paused), func(t *testing.T) {
			w := startCluster(t, 924, 3)
			v := w.WatchValues(0, "x")
			setValue(t, w, 0, "1")
			sc := tick("pay", "@every 2s")
			sc.Spec.Once, sc.CatchUp = true, ledger.CatchUpAll
			everyFewSeconds(t, w, sc)
			once, again := w.mintTask(), w.mintTask()
			for _, id := range []core.TaskID{once, again} {
				spec := &wire.Spec{Name: "job", Argv: []string{Work, "1ms"}, Once: id == once, AtNanos: int64(epoch + w.now + 4*time.Second)}
				answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: id, Spec: spec}))
			}
			file := w.Snapshot()
			setValue(t, w, 0, "2")
			pass(t, w, 10*time.Second)
			w.PowerCut(0, 1, 2)
			if err := w.Restore(0, file, paused); err != nil {
				t.Fatal(err)
			}
			w.Restart(0)
			if paused {
				staysPaused(t, w)
			}
			ends(t, w, 10*time.Second, ledger.Succeeded, again)
			ends(t, w, 10*time.Second, ledger.Unknown, once)
			until(t, w, 10*time.Second, func() bool { sc, _ := w.referee.ledger.Schedule("pay"); return sc.Fired > 2 })
			setValue(t, w, 0, "3")
			if pass(t, w, time.Second); shown(v) != "1 2 3" {
				t.Errorf("the watcher shows %q", shown(v))
			}
		})
	}
}

// staysPaused wants nothing to run at host 0 for a while, and then resumes the cluster.
func staysPaused(t *testing.T, w *World) {
	t.Helper()
	runs := len(w.referee.runs.runs)
	pass(t, w, 10*time.Second)
	_, refused := w.Submit(0, Work, "1ms")
	status := answer[status.View](t, w, w.Ask(0, status.Get{}))
	until(t, w, 10*time.Second, func() bool { return refused.Done })
	if f := refused.Fault(); len(w.referee.runs.runs) > runs || !status.Paused || f == nil || !strings.Contains(f.Hint, "hb resume --cluster") {
		t.Errorf("%d tasks ran; paused is %t; a new task gets %+v", len(w.referee.runs.runs)-runs, status.Paused, refused.Answer())
	}
	w.Ask(0, lifecycle.ResumeCluster{})
}
