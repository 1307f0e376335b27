package sim

import (
	"math/rand/v2"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/lifecycle"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// disaster is the end of some runs: all hosts are lost, and the cluster goes on from a backup
// that was made while the clients worked. Then that happens again, with the same backup.
type disaster struct {
	w    *World
	luck *rand.Rand
	// The backup is a snapshot, and the disk of one host at the same moment.
	snapshot []byte
	disk     *Disk
	host     int
	waiting  core.TaskID // a --once task that is in the backup, and runs after it
}

// planDisaster has a backup made at some moment of the run, if the run is to end so.
func (w *World) planDisaster() *disaster {
	d := &disaster{w: w, luck: w.chance("disaster")}
	if o := w.options; d.luck.IntN(100) < o.Faults.Disaster {
		w.after(time.Duration(d.luck.Int64N(int64(o.Time-o.Quiet))), d.backUp)
	}
	return d
}

// backUp waits for a leader of three voters, and copies its disk and the ledger. Fences keep
// rising only if the backup is not dated in the future.
func (d *disaster) backUp() {
	w := d.w
	if d.host = w.Leader(); d.host >= 0 && !w.Task(d.waiting).GetHeld() && w.now < w.options.Time-w.options.Quiet {
		d.waiting = w.mintTask()
		spec := &wire.Spec{Name: "pay", Argv: []string{Work, "10ms"}, Once: true, AtNanos: int64(epoch + w.now + 3*time.Second)}
		w.Ask(d.host, tasks.Submit{Task: d.waiting, Spec: spec})
		w.after(time.Second, d.backUp)
		return
	}
	if w.now >= w.options.Time {
		return
	}
	if d.host < 0 || !w.hasThreeVoters() || w.hosts[d.host].part.Last != w.referee.log.end() ||
		w.referee.ledger.Wall() > int64(epoch+w.now) {
		w.after(time.Second, d.backUp)
		return
	}
	d.snapshot, d.disk = w.Snapshot(), w.Backup(d.host)
}

// strike loses the cluster twice, and checks that it works again each time.
func (d *disaster) strike() {
	w := d.w
	if d.snapshot == nil {
		return
	}
	w.options.Watch = nil // what was acknowledged is lost, so the history is not linearizable
	for round := 0; round < 2 && w.broken == nil; round++ {
		for i := range w.hosts {
			w.PowerCut(i)
		}
		w.RollBack(d.host, d.disk)
		if err := d.beginEpoch(); err != nil {
			w.fail("a backup can be restored", "%v", err)
			return
		}
		w.referee.check("the ledger is sound", ledger.Check(w.referee.ledger))
		w.Restart(d.host)
		d.works()
	}
}

// beginEpoch restores the snapshot, or recovers from the old disk.
func (d *disaster) beginEpoch() error {
	if d.luck.IntN(2) == 0 {
		return d.w.Restore(d.host, d.snapshot, false)
	}
	_, err := d.w.Recover(d.host)
	return err
}

// works lets the restored host take up its work, and checks that it runs a new task.
func (d *disaster) works() {
	w := d.w
	id := w.mintTask()
	submit := tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, "10ms"}, Priority: 1}}
	for end := w.now + patience; w.broken == nil && w.Task(id).GetStatus() != ledger.Succeeded; {
		if m, _ := w.referee.ledger.Directory().Member(w.Node(d.host).ID()); m.GetDrained() {
			w.Ask(d.host, lifecycle.Drain{Node: core.NodeID(m.Row.Id), KillAfter: -1})
		} else if w.Task(id) == nil {
			w.Ask(d.host, submit)
		}
		if w.For(2*time.Second) != nil {
			return
		}
		if w.now > end {
			w.fail("a restored cluster runs tasks", "task %s is %v", id, w.Task(id))
			return
		}
	}
}
