package place

import (
	"fmt"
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

// refusalLife is how long a host that has given a task back counts as having no room for it, whatever it reports.
const refusalLife = 5 * time.Minute

func (p pair) lacksDisk() bool {
	return p.r.fullDisks && p.r.Target == 0 && p.r.Payload.Bytes > p.h.DiskFree(p.r.now)
}

func (p pair) diskText() string {
	need := fleet.BytesText(p.r.Payload.Bytes)
	room := p.h.DiskSize() - min(p.h.DiskSize(), p.h.DiskTaken())
	if p.r.Payload.Bytes <= room {
		return fmt.Sprintf("has just had no room on its disk for %s of files", need)
	}
	return fmt.Sprintf("has room on its disk for %s, and the files take %s", fleet.BytesText(room), need)
}

// isTooSmall reports whether a host will have no room for a task's files even when its tasks have ended.
func isTooSmall(h *fleet.Host, t *task.Info) bool {
	return t.Target == 0 && t.Payload.Bytes > h.DiskSize()
}

// mayRunButForDisk reports whether a host could run a task if it had room on its disk, whatever has failed there.
func (c *Chooser) mayRunButForDisk(spec *wire.Spec, h *fleet.Host) bool {
	return h.Usable() && c.isNamed(spec, h) && ledger.Objection(spec, h.Row) == ""
}

// FitsNowhere reports whether all hosts that may run a task are too small for its files.
func (c *Chooser) FitsNowhere(r *Request) bool {
	return r.fullDisks && !slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool {
		return !isTooSmall(h, r.Info) && c.mayRunButForDisk(r.Spec, h)
	})
}

// MisfitCandidates returns the hosts that may try a task that FitsNowhere. Each tries one such task at a time, with
// a pause after a refusal. The task stays with the hosts that have tried it, so that one of them can fail it in the end.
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
		return !isNeeded || h.DiskPauses(r.now) || h.DiskTaken() > h.DiskSize()
	})
	return prefer(hosts, mayFit)
}

// HasRoomElsewhere reports whether another host than that of a run may have room for its files.
func (c *Chooser) HasRoomElsewhere(run *fleet.Run, t *wire.Task) bool {
	if run.Payload.Bytes == 0 || run.Spec.All {
		return false
	}
	hasRefused := func(h *fleet.Host) bool {
		return slices.ContainsFunc(t.Attempts, func(a *wire.Attempt) bool {
			isRecent := time.Duration(c.opt.Wall()-a.GrantedNanos) < refusalLife
			return core.NodeID(a.Node) == h.ID && isRecent && task.IsGivenBack(a)
		})
	}
	return slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool {
		mayFit := h != run.Host && run.Payload.MinBytes <= h.DiskSize()
		return mayFit && c.mayRunButForDisk(run.Spec, h) && !hasRefused(h)
	})
}
