package sim

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/wire"
)

// Excuses counts how often the oracle has accepted harm, by the kind of harm and the reason.
type Excuses map[string]int

// excuse counts a reason for some harm, and reports whether there is one. An empty reason is none,
// unless the manual's conditions do not hold.
func (o *oracle) excuse(harm, reason string) bool {
	if reason == "" && !o.ideal {
		reason = "the network or a machine is slow or lossy"
	}
	if reason == "" {
		return false
	}
	o.excuses[harm+": "+reason]++
	return true
}

const onlyVoterCutOff = "the only voter was cut off"

// whyDown returns why a machine may be put down now, or "".
func (o *oracle) whyDown(host int, row *wire.Agreed) string {
	now := o.w.now
	m := &o.machines[host]
	announced := row.Reason == ledger.Restart || row.Reason == ledger.Shutdown
	switch {
	case announced && o.faults.had(host, 0, blowRestart, blowStop):
		return "it has announced its stop"
	case directory.IsWorker(row):
		return o.whyWorkerDown(host)
	case m.excuse > 0 && len(o.voters) == 1 && !o.faults.struck(host, now-recoveryTime):
		return onlyVoterCutOff
	case m.excuse > 0, !o.runs(host) && o.mayGoDown(host):
		return "it was silent"
	case row.Reason == ledger.Unsteady && now-m.unhealthy < unsteadyMemory:
		return "it was unsteady"
	case row.Reason == ledger.Unreachable && o.neededSlowRelay(host):
		return "the round trip through its relay was above the limit"
	}
	return ""
}

// neededSlowRelay reports whether a host has lately lost a link, while another link at either end of that
// was slower than hb-limits(7) allows.
func (o *oracle) neededSlowRelay(host int) bool {
	const longestTrip = 600 * time.Millisecond
	faults := o.faults.since(o.w.now - 2*recoveryTime) // a tunnel takes several round trips to open
	for _, lost := range faults {
		slowsRelay := func(b blow) bool {
			isBeside := b.touches(lost.host) != b.touches(lost.peer)
			return b.kind == blowLinkDelay && b.delay() > longestTrip && isBeside
		}
		if lost.isPartial() && lost.touches(host) && slices.ContainsFunc(faults, slowsRelay) {
			return true
		}
	}
	return false
}

// whyWorkerDown is whyDown for a worker. Its silence counts from its last heartbeat, and lasts until
// it has connected again.
func (o *oracle) whyWorkerDown(host int) string {
	const heartbeat = 2500 * time.Millisecond
	m := &o.machines[host]
	all := m.cutOffSince(o.w.now - workerSearch)
	recent := m.cutOffSince(o.w.now - workerSilence + heartbeat)
	lostLink := func(b blow) bool {
		isEarly := b.begin < o.w.now-workerSilence+heartbeat
		return isEarly && b.isPartial() && b.touches(host)
	}
	switch {
	case all < noticeable:
	case all > recent:
		return "the worker was silent"
	case slices.ContainsFunc(o.faults.since(o.w.now-workerSilence), lostLink):
		return "the worker was cut off while it looked for a relay"
	}
	return ""
}

// whyLost returns why an attempt may be ended or given up now, or "".
func (o *oracle) whyLost(k *child, t *wire.Task, abandoned bool) string {
	now := o.w.now
	m := &o.machines[k.host]
	began := k.begin - recoveryTime
	switch {
	case o.faults.had(k.host, began, blowPower):
		return "its machine lost power"
	case o.faults.had(k.host, began, blowStop):
		return "its machine was stopped"
	case o.diedAtStart(k):
		return "its node crashed before it had recorded the start"
	case t.GetGivenUpNanos() != 0:
		return "its machine was drained while it was down"
	case k.Spec.Exec, t.GetPinned():
		return ""
	case m.givenUp >= began && !k.Spec.Once, m.givenUpOnce >= began:
		return "its machine was down"
	case abandoned && m.unhealthy >= began:
		return "its start was not reported"
	case abandoned && o.faults.had(k.host, now-recoveryTime, blowDisk):
		return "its machine's disk hung before it was reported"
	case k.Spec.Leased():
		return o.whyExpired(k.host, core.Lease, min(now, k.end)-core.Lease-recoveryTime)
	}
	return ""
}

// diedAtStart reports whether a node was killed before its journal had to have an attempt. Only tasks
// that may run again are lost then.
func (o *oracle) diedAtStart(k *child) bool {
	const journalDelay = 250 * time.Millisecond
	if !k.Spec.Repeatable() {
		return false
	}
	recorded := k.begin + journalDelay
	for _, b := range o.faults.since(k.begin) {
		switch {
		case b.host != k.host || b.begin > recorded:
		case b.kind == blowFreeze || b.kind == blowDisk:
			recorded = max(recorded, b.end+journalDelay)
		case b.kind == blowKill, b.kind == blowRestart && b.end < recorded: // the end of a restart kills a node that still runs
			return true
		}
	}
	return false
}

// whyExpired returns why what has happened since a moment may cost a host a lease, or "".
func (o *oracle) whyExpired(host int, lease time.Duration, since moment) string {
	faults := o.faults.since(since)
	needed := time.Duration(len(faults)) * leasePerFault
	// TCP backs off, so a connection can stay silent for as long again as it was cut.
	silence := 2 * o.machines[host].cutOffSince(since)
	onlyDisk := len(faults) == 1 && faults[0].kind == blowDisk
	switch {
	case o.faults.had(host, since, blowPower, blowStop):
		return "its machine was off"
	case silence > 0 && silence+needed > lease:
		return "it was cut off for much of its lease"
	case onlyDisk && faults[0].host == host && o.elected > faults[0].begin+recoveryTime:
		return "its disk hung while the leader changed for another reason"
	case onlyDisk:
		return ""
	case slices.ContainsFunc(faults, blow.slowsTheLog):
		return "a slow link or a hung disk delayed its renewal"
	case needed > lease:
		return "several faults fell into its lease"
	}
	return ""
}

// whyRefused returns why a read or a write may have found no majority, or "".
func (o *oracle) whyRefused(call *Call) string {
	since := call.asked - recoveryTime
	faults := o.faults.since(since)
	_, isNote := call.Body.(node.AppendNote)
	changes := 0
	for _, b := range faults {
		if b.begin >= since || b.end <= o.w.now {
			changes++
		}
	}
	switch {
	case o.machines[call.Host].unhealthy >= call.asked-writeAfterReturn:
		return "its member had no majority"
	case slices.ContainsFunc(faults, blow.slowsTheLog):
		return "a link was slow or a disk hung"
	case call.asked-o.disturbed < longestDoubt && slices.ContainsFunc(faults, blow.isPartial):
		return "links had just broken"
	case isNote && call.asked < o.disturbed+writeAfterSilence: // a note is never sent twice
		return "a note was on its way to a failed leader"
	case changes > 1:
		return "several faults fell into its time"
	}
	return ""
}
