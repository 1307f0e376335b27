package sim

import (
	"bytes"
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/consensus/replog"
	"hb/core/wire"
)

// This file is what people do to the disks of hosts whose nodes do not run.

// Recover makes a host that is down the only voter of a new epoch, with the
// furthest log of it and further hosts that are down, as `hb recover` does. What
// was acknowledged in entries that none of them holds is struck from the books.
func (w *World) Recover(own int, others ...int) (*recovery.Plan, error) {
	var all []*recovery.Survivor
	for _, i := range append([]int{own}, others...) {
		if w.hosts[i].up() {
			return nil, fmt.Errorf("host %d runs", i)
		}
		s, err := recovery.Look(w.hosts[i].storage.disk)
		if err != nil {
			return nil, err
		}
		s.Marks = &w.marks
		all = append(all, s)
	}
	luck := w.chance(fmt.Sprintf("recovery %d at %s", own, w.now))
	plan, err := recovery.NewPlan(all, false, time.Unix(0, w.hosts[own].unix()), luck)
	switch {
	case err != nil:
		return plan, err
	case plan.Needless != "" && plan.Own.Epoch() != w.referee.ledger.Epoch():
		// A recovery that failed in its last steps had done what matters.
		w.referee.recovered(w.referee.log.end(), plan.Own.Index, plan.Own.Ledger.Encode())
		return plan, nil
	case plan.Needless != "":
		return plan, nil
	}
	if _, err := plan.Carry(w.hosts[own].storage.disk, luck); err != nil {
		return plan, err
	}
	w.trace.note(w.hosts[own], "recovered: epoch %v", plan.Epoch)
	w.referee.recovered(plan.From.Index, plan.Index, plan.From.Ledger.Encode())
	return plan, nil
}

// Rejoin puts the log of a host that is down aside, as `hb recover --rejoin` does.
func (w *World) Rejoin(i int) error {
	h := w.hosts[i]
	_, err := recovery.Rejoin(h.storage.disk, w.chance(fmt.Sprintf("rejoin %d at %s", i, w.now)))
	return err
}

// recovered begins new books for a new epoch: those of the old one count up to
// the last entry that was kept. Executions stay, so that no fence is used twice.
func (r *referee) recovered(kept, begin uint64, body []byte) {
	s, err := ledger.Decode(body)
	if err != nil {
		r.check("a recovered ledger can be read", err)
		return
	}
	r.ledger, r.log = s, logBook{first: begin + 1}
	r.leaders, r.reads = leaderBook{}, readBook{}
	r.tasks, r.order, r.fences.floor = taskBook{}, orderBook{}, r.fences.highest
	clear(r.saved)
	for _, t := range s.Tasks() {
		r.check("a task has one final record, and its grants only advance", r.tasks.see(t))
	}
	var open []promise
	for _, p := range r.promises.open {
		if p.index <= kept && !p.task.IsZero() {
			open = append(open, p)
		}
	}
	r.promises.open = open
	var unproven []*child
	for _, k := range r.runs.unproven {
		if k.Fence.Index() <= kept {
			unproven = append(unproven, k)
		}
	}
	r.runs.unproven = unproven
	r.settle()
}

// Backup copies the disk of a host that is down.
func (w *World) Backup(i int) *Disk {
	return w.hosts[i].storage.disk.Copy(w.chance(fmt.Sprintf("backup %d at %s", i, w.now)))
}

// PutBack gives a host that is down the disk of a backup: its own, or another
// host's.
func (w *World) PutBack(i int, disk *Disk) {
	w.hosts[i].storage.disk = disk.Copy(w.chance(fmt.Sprintf("put back %d at %s", i, w.now)))
}

// Snapshot returns the agreed ledger as the file that hb snapshot save writes.
func (w *World) Snapshot() []byte {
	r := w.referee
	file := bytes.NewBuffer(wire.EncodeSnapshot(replog.Alone(1, r.ledger.Applied(), max(1, r.log.term()), r.ledger.Encode())))
	if r.ledger.HasArchived() {
		r.check("a history can be read and written", r.records.Export(file, 0, r.ledger.LastArchived()))
	}
	return file.Bytes()
}

// Restore makes a host that is down the only voter of a new epoch that begins with a
// snapshot, as hb snapshot restore does.
func (w *World) Restore(i int, file []byte, paused bool) error {
	h := w.hosts[i]
	s, err := recovery.Inspect("the snapshot", file)
	if err != nil {
		return err
	}
	if paused {
		s.Ledger.Pause()
	}
	done, err := s.Restore(h.storage.disk, time.Unix(0, h.unix()), w.chance(fmt.Sprintf("restore %d at %s", i, w.now)))
	if err != nil {
		return err
	}
	w.trace.note(h, "restored: epoch %v", done.Epoch)
	w.referee.recovered(s.Index, done.Index, s.Ledger.Encode())
	return nil
}

// fenceBook checks that the fences of a new epoch are above all that came before.
type fenceBook struct{ highest, floor core.Fence }

// execute is a process that began.
func (b *fenceBook) execute(k *child) error {
	if k.Fence <= b.floor {
		return fmt.Errorf("task %s begins with fence %d; an earlier epoch had %d", k.Task, k.Fence, b.floor)
	}
	b.highest = max(b.highest, k.Fence)
	return nil
}
