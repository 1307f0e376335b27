package grants

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file compares what a runner says with what the ledger has granted it.

const (
	// MaxSlotWait is how long an attempt may wait on its machine for a slot before it is asked back.
	MaxSlotWait = 500 * time.Millisecond
	// MaxStrayKills is how many attempts without a grant one report of a worker gets killed.
	MaxStrayKills = 64
)

// A Report lists the attempts that a runner has taken and not ended.
type Report struct {
	Node     core.NodeID
	Instance core.Instance
	// Fences has all those attempts. Waiting has those that wait for a slot, and that the runner would give back.
	Fences, Waiting []core.Fence
	// Begun has those that run, each with its start in Unix nanoseconds, or 0 if the runner does not know it.
	Begun map[core.Fence]int64
	// ShortOfMemory has those for which the machine has too little memory left.
	ShortOfMemory []core.Fence
	// Memory is nil unless the machine has measured its memory lately.
	Memory *wire.MemoryRoom
	// Disk is nil until the machine has measured its disk.
	Disk *wire.DiskRoom
	// Sending has those whose processes have ended, and whose results are being handed over. Failed has
	// those of Sending that have not succeeded.
	Sending, Failed []core.Fence
	// Ended has other attempts, whose ends the runner is reporting.
	Ended []core.Fence
	// Stopping says that the runner takes no more grants.
	Stopping bool
}

// Reported handles a report of a host's runner.
func (tr *Tracker) Reported(now core.Instant, h *fleet.Host, report Report) {
	runner := tr.runnerOf(h)
	h.RunnerReported = true
	held := slices.Sorted(slices.Values(report.Fences))
	sending := slices.Sorted(slices.Values(report.Sending))
	for _, t := range tr.opt.Ledger().OpenOn(h.ID) {
		g := tr.grants[core.TaskID(t.Id)]
		if g == nil || g.Host == nil {
			continue
		}
		_, g.held = slices.BinarySearch(held, g.Fence)
		g.reported = now
		if g.held {
			runner.delivery.settle(g.Fence)
		} else if g.requeued == 0 {
			// If it was sent only just now, it may not have arrived yet.
			tr.wakeAt(g, max(now, g.sent.Add(Resend+tr.opt.Overload.Slack())))
		}
		g.runningSince, g.running = report.Begun[g.Fence]
		if g.running {
			tr.noteStart(g)
		}
		if _, sends := slices.BinarySearch(sending, g.Fence); sends {
			tr.opt.Sending(now, g.Run)
		}
	}
	if report.Stopping {
		tr.noteFarewell(now, h, report)
	}
	tr.recallWaiting(now, h, report.Waiting)
	h.ReportDisk(report.Disk)
	// The memory and the attempts that lack it come in one report, so that such a task does not return
	// to the host until the figures have changed.
	h.ReportMemory(report.Memory, held, now.Add(fleet.MemoryReportLife+tr.opt.Overload.Slack()))
	tr.recallShort(h, report.ShortOfMemory)
	tr.killStrays(h, tr.resumeHeld(now, h, report))
}

// recallWaiting asks back the attempts that have waited too long for a slot, or whose host is drained.
func (tr *Tracker) recallWaiting(now core.Instant, h *fleet.Host, waiting []core.Fence) {
	asked := map[core.Fence]bool{} // a worker may repeat a fence
	for _, f := range waiting {
		t, open := tr.opt.Ledger().OpenGrant(f)
		if !open || asked[f] || core.NodeID(ledger.OpenAttempt(t).Node) != h.ID {
			continue
		}
		g := tr.grants[core.TaskID(t.Id)]
		if g == nil || g.requeued != 0 {
			continue
		}
		if h.Row.Drained || now >= g.Granted.Add(MaxSlotWait) {
			asked[f] = true
			tr.recall(g)
		}
	}
}

// recallShort asks back the attempts for which a host has too little memory.
func (tr *Tracker) recallShort(h *fleet.Host, short []core.Fence) {
	for g := range tr.on(h) {
		if !g.held || task.AmountOf(g.Need, wire.Memory) == 0 {
			continue
		}
		g.lacksMemory = slices.Contains(short, g.Fence)
		if g.lacksMemory {
			tr.recall(g)
		}
	}
}

// killStrays orders the end of the attempts that a runner has, and that the ledger does not grant it. A
// worker can invent any number of them, so each report gets a few orders, and the next one goes on
// from there.
func (tr *Tracker) killStrays(h *fleet.Host, fences []core.Fence) {
	l := tr.opt.Ledger()
	runner := tr.runnerOf(h)
	first := runner.nextStray
	runner.nextStray = 0
	kills := 0
	for i := range fences {
		at := (first + i) % len(fences)
		if kills == MaxStrayKills && h.Pool.Name != "" {
			runner.nextStray = at
			return
		}
		f := fences[at]
		t, open := l.OpenGrant(f)
		switch {
		case !open && f.Index() <= l.Applied(): // a fence from beyond what this ledger has applied may be open
			tr.opt.Emit(Kill{h.ID, &wire.Kill{Fence: uint64(f), Reason: "superseded"}})
			kills++
		case open && core.NodeID(ledger.OpenAttempt(t).Node) != h.ID:
			tr.opt.Emit(Kill{h.ID, &wire.Kill{Task: t.Id, Fence: uint64(f), Reason: "granted to another member"}})
			kills++
		}
	}
}

// Find returns the open grant of a task if it has this fence and is for this machine, or else nil.
func (tr *Tracker) Find(id core.TaskID, fence core.Fence, node core.NodeID) *Grant {
	g := tr.grants[id]
	if g == nil || g.Fence != fence || g.node != node {
		return nil
	}
	return g
}

// Refused takes back a grant that its runner has never started, and never will. NoRoom says that its
// files do not fit on the disk.
func (tr *Tracker) Refused(now core.Instant, g *Grant, why string, noRoom bool) {
	if g.moved && !noRoom {
		why = "its files took longer to arrive than an idle machine needs for the whole line"
	}
	if g.Host != nil {
		why = g.Host.Name + ": " + why
		tr.countRefusal(g)
	}
	tr.takeBack(now, g, why, true)
}
