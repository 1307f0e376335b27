package place

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// A task goes only to a host that reports room for its files. If no host does, the task is tried
// anyway, because only a runner can free space, and can fail a task that has found no room for long.

// refusalLife is how long a host that has had no room for a task counts as having none, whatever it reports.
const refusalLife = 5 * time.Minute

// A refusal says that a host has had no room for a task, although no older task had files there.
type refusal struct {
	task core.TaskID
	host core.NodeID
}

// NoteNoRoom records that a run's host has had no room for its files.
func (c *Chooser) NoteNoRoom(now core.Instant, run *fleet.Run) {
	if run.Host == nil {
		return
	}
	run.NoteNoRoom(now)
	isInTheWay := func(other *fleet.Run) bool {
		return other.Payload.Total() > 0 && !other.LackedRoom && (other.Started || other.Granted < run.Granted)
	}
	if !slices.ContainsFunc(run.Host.Runs, isInTheWay) {
		c.refusals[refusal{run.Task, run.Host.ID}] = now.Add(refusalLife)
	}
}

// ForgetRefusals drops the refusals that no longer count.
func (c *Chooser) ForgetRefusals(now core.Instant) {
	maps.DeleteFunc(c.refusals, func(_ refusal, until core.Instant) bool { return now >= until })
}

// hasRefused reports whether a host has lately had no room for a task, although no older task had files there.
func (c *Chooser) hasRefused(now core.Instant, id core.TaskID, h *fleet.Host) bool {
	return now < c.refusals[refusal{id, h.ID}]
}

func (p pair) lacksDisk() bool {
	return p.r.fullDisks && p.r.Target == 0 && !p.h.DiskFits(p.r.now, p.r.Payload)
}

func (p pair) diskText() string {
	files := p.r.Payload
	if files.Bytes <= p.h.DiskFree() {
		return fmt.Sprintf("has just had no room on its disk for %s of files", fleet.BytesText(files.Total()))
	}
	return fmt.Sprintf("has room on its disk for %s, and the files take %s", fleet.BytesText(p.h.DiskFree()), fleet.BytesText(files.Bytes))
}

// isTooSmall reports whether a host will have no room for a task's files even when its tasks have ended.
func isTooSmall(h *fleet.Host, t *task.Info) bool {
	return t.Target == 0 && h.IsTooSmallFor(t.Payload)
}

// mayRunButForDisk reports whether a host could run a task if it had room on its disk, whatever has failed there.
func (c *Chooser) mayRunButForDisk(spec *wire.Spec, h *fleet.Host) bool {
	return h.Usable() && c.isNamed(spec, h) && ledger.Objection(spec, h.Row) == ""
}

// FitsNowhere reports whether all hosts that may run a task are too small for its files.
func (c *Chooser) FitsNowhere(r *Request) bool {
	return r.Payload.Total() > 0 && !slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool {
		return !isTooSmall(h, r.Info) && c.mayRunButForDisk(r.Spec, h)
	})
}

// MisfitCandidates returns the hosts that may try a task that FitsNowhere, with as much room as any. A try takes a slot
// for seconds, so each host makes one at a time. The task stays with the hosts that have tried it, so that one can fail it.
// But the leader's figure for a line may be a little too high, so it also goes to each host where it may just fit.
func (c *Chooser) MisfitCandidates(request *Request) []*fleet.Host {
	r := *request
	r.fullDisks = false
	r.hadIt = nil
	hasTried := func(h *fleet.Host) bool { return slices.Contains(r.Tried, h.ID) }
	mayFit := func(h *fleet.Host) bool { return r.Payload.MinBytes <= h.DiskSize() }
	isSettled := slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool { return hasTried(h) && c.MayRun(&r, h) })
	hosts := slices.DeleteFunc(c.Candidates(&r), func(h *fleet.Host) bool {
		isNeeded := !isSettled || hasTried(h) || mayFit(h)
		return !isNeeded || h.TriesMisfit()
	})
	return least(hosts, func(h *fleet.Host) float64 { return 1 / (1 + float64(h.DiskSize())) })
}

// IsCrowded reports whether tasks with files are running on any host that may run spec, or on target
// if that is not 0. When they end, they may free more room than the host has reported, because they
// may have written files or hold deleted files open.
func (c *Chooser) IsCrowded(spec *wire.Spec, target core.NodeID) bool {
	hasFiles := func(run *fleet.Run) bool { return run.Started && (run.Spec.Files != nil || run.Payload.Total() > 0) }
	return slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool {
		isAllowed := target == 0 || target == h.ID
		return isAllowed && slices.ContainsFunc(h.Runs, hasFiles) && c.mayRunButForDisk(spec, h)
	})
}

// HasRoomElsewhere reports whether another host than that of a run may have room for its files.
func (c *Chooser) HasRoomElsewhere(now core.Instant, run *fleet.Run) bool {
	if !task.NeedsRoom(run.Spec, run.Payload) || run.Spec.All {
		return false
	}
	return slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool {
		mayFit := h != run.Host && run.Payload.MinBytes <= h.DiskSize()
		return mayFit && c.mayRunButForDisk(run.Spec, h) && !c.hasRefused(now, run.Task, h)
	})
}
