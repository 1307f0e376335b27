package grants

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/wire"
)

// This file has the two rules about time for the elements of hb exec.
//
// An element starts soon after its turn, or never. A grant alone cannot promise that, since it may wait
// in a socket through an outage. So the runner asks for a permit, as it would for a lease, and starts
// the command within core.ExecPermit of its own question. If no leader has given a permit when the time
// is up, the command has not started, however silent its machine is. A machine that has confirmed the grant
// gets more time while it downloads the task's files. It asks for the permit only once it has them.
//
// Once it may have started, its grant stays open for core.ExecOpenFor of an outage.

// ownStartDelay is how long the leader's own element waits for the others to get their permits. The
// command may well cut the leader off.
const ownStartDelay = time.Second

const (
	// filesBaseTime is the least time that a machine gets to download the files of a task.
	filesBaseTime = 30 * time.Second
	// slowestDownload is the rate, in bytes a second, that a download must reach after that.
	slowestDownload = 10_000
)

// filesTime returns how long a machine may take to download what a task brings, or 0 if it brings nothing.
func filesTime(spec *wire.Spec) time.Duration {
	if !downloads(spec) {
		return 0
	}
	size := min(spec.GetFiles().GetSize(), core.MaxBlobSize) + min(spec.GetInput().GetSize(), core.MaxBlobSize)
	return filesBaseTime + time.Duration(size/slowestDownload)*time.Second
}

// An execState is the part of a grant that only hb exec has.
type execState struct {
	deadline  core.Instant  // see StartDeadline
	permitted bool          // a leader may have let it start
	filesTime time.Duration // by how much a download may postpone the deadline; 0 once the machine has the files, or was down
	stuck     core.Instant  // the first report after which it should have started, or 0
}

// lacksPermit reports whether the grant is one of hb exec, whose command cannot have started.
func (g *Grant) lacksPermit() bool { return g.Spec.Exec && !g.exec.permitted }

// MayDownload reports whether the machine of a grant of hb exec still has time to download the task's files.
// A runner of an older release gets none, because it would ask for the permit however long an outage has lasted.
func (g *Grant) MayDownload(now core.Instant) bool {
	h := g.Host
	canWait := h != nil && h.Impaired == "" && h.Row.Row.Features >= uint32(core.FeaturesRollouts)
	return canWait && g.exec.filesTime > 0 && now < g.exec.deadline.Add(g.exec.filesTime)
}

// StartDeadline returns until when an element of hb exec may get its permit. It follows from the log, so
// a change of leader does not extend it.
func (tr *Tracker) StartDeadline(now core.Instant, t *wire.Task) core.Instant {
	turn := max(t.SubmittedNanos, t.ReleasedNanos)
	switch {
	case ledger.IsCheck(t): // it does no harm however late it is, so only a machine that gives it back has a limit
		turn = tr.opt.Wall()
		for _, a := range slices.Backward(t.Attempts) {
			if a.Outcome == ledger.Ended {
				break
			}
			turn = a.GrantedNanos
		}
		return now.Add(core.ExecPatience - time.Duration(tr.opt.Wall()-turn).Abs())
	case t.Spec.Parallel == 0:
	case len(t.Attempts) > 0:
		turn = t.Attempts[0].GrantedNanos
	default:
		for _, other := range tr.opt.Ledger().Elements(core.TaskID(t.Parent)) {
			if len(other.Attempts) > 0 || other.Status == ledger.Failed && ledger.IsCheck(other) { // only such an end frees a place
				turn = max(turn, other.EndedNanos)
			}
		}
	}
	waited := time.Duration(tr.opt.Wall() - turn).Abs() // a clock that is set back must not extend it either
	return now.Add(core.ExecStartWithin - waited)
}

// permit lets the command of a grant start now, and reports whether it may.
func (tr *Tracker) permit(now core.Instant, g *Grant) bool {
	if g.MayDownload(now) { // it has the files now
		g.exec.deadline = max(g.exec.deadline, now.Add(core.ExecStartWithin))
	}
	g.exec.filesTime = 0
	if now >= g.exec.deadline || g.cancelled {
		return false
	}
	g.exec.permitted = true
	self := tr.fleet.Named(ledger.OnLeader)
	if self == nil {
		return true
	}
	for own := range tr.on(self) {
		if own.isSiblingOf(g) && own.sent == 0 && !tr.startsLast(now, own) {
			tr.wakeAt(own, now)
		}
	}
	return true
}

// isSiblingOf reports whether two grants belong to the same hb exec.
func (g *Grant) isSiblingOf(other *Grant) bool { return g.Spec.Exec && g.Parent == other.Parent }

// startsLast reports whether a grant is the leader's own, and still waits as ownStartDelay describes.
func (tr *Tracker) startsLast(now core.Instant, g *Grant) bool {
	if !g.lacksPermit() || !tr.fleet.IsLeader(g.Host) || now >= g.Granted.Add(ownStartDelay) {
		return false
	}
	for _, other := range tr.grants { // in any order
		if other != g && other.isSiblingOf(g) && other.lacksPermit() {
			return true
		}
	}
	return tr.opt.PlannedElements(g.Parent) > 0
}

// checkExecStart is checkStart for hb exec.
func (tr *Tracker) checkExecStart(now core.Instant, g *Grant) {
	t, open := tr.opt.Ledger().OpenGrant(g.Fence)
	switch {
	case !open || g.Started || now < g.exec.deadline:
	case g.MayDownload(now) && (g.held || g.exec.permitted && g.reported == 0): // a new leader first waits for a report
	case g.exec.permitted:
		tr.recallPermitted(now, g, t)
	case g.held && downloads(g.Spec):
		tr.takeBack(now, g, "the task's files did not arrive, or found no room on its disk", true)
	case g.held:
		tr.takeBack(now, g, "its node was not ready", true)
	default:
		tr.takeBack(now, g, "it did not answer", true)
	}
}

// recallPermitted asks back an element that has its permit but has not started. It abandons the element
// once two reports show that the runner process hangs.
func (tr *Tracker) recallPermitted(now core.Instant, g *Grant, t *wire.Task) {
	h := g.Host
	tr.opt.Emit(Kill{h.ID, &wire.Kill{Task: t.Id, Fence: uint64(g.Fence), Unstarted: true, Instance: ledger.OpenAttempt(t).Instance, Exec: true}})
	// Silence is no evidence, because the command may have cut its machine off.
	overdue := max(g.exec.deadline, h.Arrived.Add(core.ExecStartWithin)).Add(core.ExecPermit + StartSlacks*tr.opt.Overload.Slack())
	if !g.held || g.reported < overdue {
		return
	}
	// One report is no evidence either: a node that thaws sends it before it reads its runner's news.
	g.exec.stuck = cmp.Or(g.exec.stuck, g.reported)
	if g.reported.Sub(g.exec.stuck) >= checkEvery/2 {
		tr.abandon(now, g, "the runner process on "+h.Name+" does not answer; if the command has not started, it never will")
	}
}

// SilentFrom returns when a machine that is down will have been so for core.ExecPatience.
func (tr *Tracker) SilentFrom(now core.Instant, h *fleet.Host) core.Instant {
	return tr.downUntil(now, h, core.ExecPatience)
}

// SilentExecs returns, for each hb exec, the machines that hold one of its grants and have been down for
// core.ExecPatience. CheckStarts provides the ticks with which a caller notices that.
func (tr *Tracker) SilentExecs(now core.Instant) map[core.TaskID][]string {
	silent := map[core.TaskID][]string{}
	for _, h := range tr.fleet.Hosts() {
		if !h.IsDown() || now < tr.SilentFrom(now, h) {
			continue
		}
		for _, r := range h.Runs {
			if r.Spec.Exec {
				silent[r.Parent] = append(silent[r.Parent], h.Name)
			}
		}
	}
	return silent
}
