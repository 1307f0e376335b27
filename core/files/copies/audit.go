package copies

import (
	"slices"
	"time"

	"hb/core"
)

// A Fate says what has become of a result that should be on the members.
type Fate int

// The fates.
const (
	Copied   Fate = iota // a member other than the machine that made it has it
	Uncopied             // only that machine has it, or may
	Away                 // no member that answers has it
	Lost                 // no machine has it
)

// A Census is what the members have said about a result.
type Census struct {
	Holders []core.NodeID // the members that have it
	Silent  int           // how many members are down, or did not answer
	Origin  core.NodeID   // the machine that made it
	// OriginMayHave says that this machine is in the cluster, and has not denied having it.
	OriginMayHave bool
	// HandedOver says that it once had copies.
	HandedOver bool
}

// Fate returns what follows from a census.
func (c Census) Fate() Fate {
	switch {
	case slices.ContainsFunc(c.Holders, func(id core.NodeID) bool { return id != c.Origin }):
		return Copied
	case len(c.Holders) > 0, c.OriginMayHave && (c.Silent == 0 || !c.HandedOver):
		return Uncopied
	case c.Silent > 0:
		return Away
	}
	return Lost
}

// IsMissing reports whether an audit reports the result as lost, for good or for now.
func (c Census) IsMissing() bool { return c.Fate() == Lost || c.Fate() == Away }

// IsOrphan reports whether an audit reports that only its origin has the result, and tells that machine.
// It does not while the copies may be on a member that reboots. If they are not, the origin reports a Shortage.
func (c Census) IsOrphan() bool {
	mayReturn := c.HandedOver && c.Silent > 0
	return c.Fate() == Uncopied && !mayReturn
}

// MayBeOnlyOn reports whether the result could be lost with a machine, which need not have answered.
func (c Census) MayBeOnlyOn(machine core.NodeID, worker bool) bool {
	switch fate := c.Fate(); {
	case len(c.Holders) > 0:
		return slices.Equal(c.Holders, []core.NodeID{machine})
	case fate == Uncopied:
		return c.Origin == machine
	case fate == Away:
		return !worker && c.HandedOver
	}
	return false
}

const (
	// auditEvery is how often the leader audits without a reason.
	auditEvery = 24 * time.Hour
	// An audit is repeated after auditPause while there are findings, and after auditRest times its
	// duration at the earliest.
	auditPause = 10 * time.Second
	auditRest  = 100
	// startupPause is how long a node that has started waits before it audits, so that the log can
	// learn which members are down.
	startupPause = time.Minute
	// restPerMember lengthens the pause in a large cluster, where all are asked for a lost result.
	restPerMember = time.Second
)

// An AuditView is what the log says, as far as an Auditor needs it.
type AuditView struct {
	Leading bool
	// Members lists the members that are up, and those that have been down for less than DownWait.
	Members []core.NodeID
	// Rebooting says that some of Members are down, and may soon be back.
	Rebooting bool
	// Findings says that the log has reports of results that are lost, or were not handed over.
	Findings bool
}

// An Auditor decides when the leader compares the records of tasks with the copies that exist. A
// Machine cannot report a loss, because it knows only the files that it has. Every member runs an
// Auditor, so a new leader knows that an audit is owed. The zero value is ready to use.
type Auditor struct {
	members []core.NodeID
	owed    bool
	first   core.Instant // when the first audit is due unless members reboot; Never after an audit
	routine core.Instant // when an audit is due without a reason
	rested  core.Instant
}

// Suspect makes an audit due, because a member has deleted copies.
func (a *Auditor) Suspect() { a.owed = true }

// Step takes the present view, and reports whether to audit now. If so, the driver calls Done afterwards.
func (a *Auditor) Step(now core.Instant, v AuditView) bool {
	if a.routine == 0 {
		// The last run of this node may have owed an audit.
		a.first = now.Add(startupPause)
		a.routine = now.Add(DownWait)
	}
	a.owed = a.owed || now >= a.first && !v.Rebooting
	if !slices.Equal(a.members, v.Members) {
		gone := func(id core.NodeID) bool { return !slices.Contains(v.Members, id) }
		a.owed = a.owed || slices.ContainsFunc(a.members, gone)
		a.members = v.Members
	}
	a.owed = a.owed || v.Findings || now >= a.routine
	if !v.Leading {
		a.rested = now.Add(auditPause) // a new leader has more urgent work
	}
	due := a.owed && now >= a.rested
	if due {
		a.owed = v.Findings // they may vanish with the machine that they are about
	}
	return due
}

// Done records the end of an audit, how long it has worked, and whether the log has its outcome.
func (a *Auditor) Done(now core.Instant, took time.Duration, reported bool) {
	a.owed = a.owed || !reported
	a.first = core.Never
	a.routine = now.Add(auditEvery)
	a.rested = now.Add(max(auditPause, auditRest*took, time.Duration(len(a.members))*restPerMember))
}
