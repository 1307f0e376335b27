package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/locks"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// The old epoch may have granted any lock or key up to its last moment.
func TestANewEpochWaitsForTheLeasesOfTheOldOne(t *testing.T) {
	restore := func(w *World, file []byte) error { return w.Restore(0, file, false) }
	for name, begin := range map[string]func(w *World, file []byte) error{
		"restore": restore,
		"recover": func(w *World, _ []byte) error { _, err := w.Recover(0); return err },
		"restore of a snapshot taken during the wait": func(w *World, file []byte) error {
			if err := restore(w, file); err != nil {
				return err
			}
			return restore(w, w.Snapshot())
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := startCluster(t, 925, 3)
			file := w.Snapshot()
			w.PowerCut(0, 1, 2)
			if err := begin(w, file); err != nil {
				t.Fatal(err)
			}
			w.Restart(0)
			over := w.now + core.Lease + core.LeaseGrace
			reach(t, w, 5*time.Second, node.Condition{Kind: "ready"})

			var granted []*bool
			for i, q := range []locks.Hold{{Name: "waits", Wait: true}, {Name: "does not wait"}, {Leader: true, Wait: true}} {
				q.Session[0] = byte(i + 1)
				granted = append(granted, holds(w, q))
			}
			exclusive, _ := w.exclusively(0, time.Millisecond, "k")
			bounded := w.mintTask()
			w.Ask(0, tasks.Submit{Task: bounded, Spec: &wire.Spec{Name: "x", Argv: []string{Work, "1ms"}, AtMost: []*wire.Amount{{Name: "n", Amount: 2}}}})
			plain, _ := w.Submit(0, Work, "1ms")
			ends(t, w, 5*time.Second, ledger.Succeeded, plain)

			pass(t, w, over-w.now-time.Millisecond)
			if *granted[0] || *granted[1] || *granted[2] || len(w.Task(exclusive).Attempts)+len(w.Task(bounded).Attempts) > 0 {
				t.Fatal("work under a lock or a key begins while an earlier lease may last")
			}
			until(t, w, 5*time.Second, func() bool { return *granted[0] && *granted[1] && *granted[2] })
			ends(t, w, 5*time.Second, ledger.Succeeded, exclusive, bounded)

			// Later leaders of the epoch do not wait again.
			w.Kill(0)
			w.Restart(0)
			reach(t, w, 5*time.Second, node.Condition{Kind: "ready"})
			later := holds(w, locks.Hold{Name: "later", Session: [16]byte{9}, Wait: true})
			until(t, w, 3*time.Second, func() bool { return *later })
		})
	}
}

// holds asks for a lock at host 0. The result becomes true when the lock is granted.
func holds(w *World, q locks.Hold) *bool {
	held := new(bool)
	w.Ask(0, q).each = func(answer any) {
		v, _ := answer.(locks.View)
		*held = *held || v.Held
	}
	return held
}
