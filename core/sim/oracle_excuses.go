package sim

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/wire"
)

// This file says when each excuse of oracle_citations.go applies.

// Excuses counts how often the oracle has accepted harm, by the kind of harm and the reason.
type Excuses map[string]int

// accept counts an excuse for some harm, and reports whether there is one.
func (o *oracle) accept(harm string, e excuse) bool {
	if e == noExcuse {
		return false
	}
	o.excuses[harm+": "+e.citation().name]++
	return true
}

// whyDown returns why a machine may be put down now.
func (o *oracle) whyDown(host int, row *wire.Agreed) excuse {
	now := o.w.now
	m := &o.machines[host]
	announced := row.Reason == ledger.Restart || row.Reason == ledger.Shutdown
	switch {
	case announced && o.faults.had(host, now-longestWrite, blowRestart, blowStop):
		return announcedStop
	case directory.IsWorker(row):
		return o.whyWorkerDown(host)
	case row.Reason == ledger.Unsteady && now-m.unhealthy < unsteadyMemory && o.mayBeSuspectedOften():
		return unsteady
	case m.excuse > 0 && len(o.voters) == 1 && !o.faults.struck(host, now-recoveryTime):
		return onlyVoterCutOff
	case m.excuse > 0:
		return m.cause
	case !o.runs(host) && o.whyMayGoDown(host) != noExcuse:
		return o.whyMayGoDown(host)
	case row.Reason == ledger.Unreachable && o.neededSlowRelay(host):
		return slowRelay
	}
	return noExcuse
}

// mayBeSuspectedOften reports whether a member may have been suspected four times. Each time takes a
// silence, of the member or of its accuser.
func (o *oracle) mayBeSuspectedOften() bool { return len(o.faults.all) >= 4 }

// isTooSlow reports whether a fault makes the round trip of a link longer than hb-limits(7) allows.
func (b blow) isTooSlow() bool { return b.kind == blowLinkDelay && b.delay() > longestTrip }

// neededSlowRelay reports whether a host has lately lost a link, while another link at either end of that
// was too slow.
func (o *oracle) neededSlowRelay(host int) bool {
	faults := o.faults.since(o.w.now - 2*recoveryTime) // a tunnel takes several round trips to open
	for _, lost := range faults {
		slowsRelay := func(b blow) bool { return b.isTooSlow() && b.touches(lost.host) != b.touches(lost.peer) }
		if lost.isPartial() && lost.touches(host) && slices.ContainsFunc(faults, slowsRelay) {
			return true
		}
	}
	return false
}

// whyWorkerDown is whyDown for a worker. Its silence counts from its last heartbeat, and lasts until
// it has connected again.
func (o *oracle) whyWorkerDown(host int) excuse {
	const heartbeat = 2500 * time.Millisecond
	now := o.w.now
	m := &o.machines[host]
	// TCP backs off, so a connection can stay silent for as long again as it was cut.
	longEnough := 2*m.cutOffSince(now-workerSearch) >= workerSilence-heartbeat
	// The silence may have begun with a fault of the worker's relay.
	wasEarly := slices.ContainsFunc(o.faults.since(now-workerSearch), func(b blow) bool { return b.begin < now-workerSilence+heartbeat })
	lostLink := func(b blow) bool {
		isEarly := b.begin < now-workerSilence+heartbeat
		return isEarly && b.isPartial() && b.touches(host)
	}
	soughtRelay := m.cutOffSince(now-workerSearch) >= time.Second && slices.ContainsFunc(o.faults.since(now-workerSilence), lostLink)
	if longEnough && wasEarly || soughtRelay {
		return workerSilent
	}
	return noExcuse
}

// whyLost returns why an attempt may be ended or given up now.
func (o *oracle) whyLost(k *child, t *wire.Task, abandoned bool) excuse {
	const startLimit = 10 * time.Second
	const longestBacklog = 2 * time.Minute
	now := o.w.now
	m := &o.machines[k.host]
	began := k.begin - recoveryTime
	switch {
	case o.faults.had(k.host, began, blowPower, blowStop):
		return machineOff
	case o.diedAtStart(k):
		return diedBeforeRecord
	case t.GetGivenUpNanos() != 0:
		return drainedWhileDown
	case k.Spec.Exec, t.GetPinned():
		return noExcuse
	case m.givenUp >= began && !k.Spec.Once, m.givenUpOnce >= began:
		return machineDown
	case abandoned && 2*m.cutOffSince(k.begin-startLimit) >= startLimit-recoveryTime: // with TCP's backoff
		return startUnreported
	case abandoned && o.faults.had(k.host, now-recoveryTime, blowDisk):
		return startUnreported
	case abandoned && k.host == o.conditions.Victim && o.w.network.thin.hasDelayed(k.begin, startLimit/2):
		return startUnreported
	case abandoned && o.w.network.thin.hasDelayed(k.begin-startLimit, longestBacklog):
		return backlogTooLong
	case k.Spec.Leased():
		return o.whyExpired(k.host, core.Lease, min(now, k.end)-core.Lease-recoveryTime)
	}
	return noExcuse
}

// diedAtStart reports whether a node was killed before its journal had to have an attempt. Only tasks
// that may run again are lost then.
func (o *oracle) diedAtStart(k *child) bool {
	if !k.Spec.Repeatable() {
		return false
	}
	journalDelay := 250*time.Millisecond + o.conditions.syncTime(k.host)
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

// whyLockLost returns why a holder may have to give up its lock now.
func (o *oracle) whyLockLost(k *holder) excuse {
	lease := core.Scaled(core.Lease, k.options.Lease)
	since := o.w.now - lease - recoveryTime
	switch {
	case k.options.Remote && k.cutUntil > since:
		return viaBroken
	case k.ask.Leader && (o.disturbed > since || o.mayHandOver()) && o.mayBeDeposed(k.host, since):
		return leaderChanged
	}
	return o.whyExpired(k.host, lease, since)
}

// mayBeDeposed reports whether a host has not led all the time since a moment, or its node has restarted.
func (o *oracle) mayBeDeposed(host int, since moment) bool {
	return o.elected > since || o.w.Leader() != host || !o.w.Node(host).Part().Leads
}

// whyExpired returns why what has happened since a moment may cost a host a lease.
func (o *oracle) whyExpired(host int, lease time.Duration, since moment) excuse {
	faults := o.faults.since(since)
	needed := time.Duration(len(faults)) * leasePerFault
	// TCP backs off, so a connection can stay silent for as long again as it was cut.
	silence := 2 * o.machines[host].cutOffSince(since)
	switch {
	case o.faults.had(host, since, blowPower, blowStop):
		return holderOff
	case silence > 0 && silence+needed > lease:
		return holderCutOff
	case o.diskSlowedElection(since):
		return diskDuringElection
	case o.linkSlowed(host, since, 0):
		return slowLink
	case needed > lease:
		return severalFaultsInLease
	case len(faults) > 0 && o.conditions.isLossy():
		return poorNetwork
	case len(faults) > 0 && o.leaderFailed(since) && !o.conditions.areIdeal():
		return poorConditions
	}
	return noExcuse
}

// diskSlowedElection reports whether a voter's disk was slow since a moment, while the leader failed or
// stepped down. A leader that hands over because its own disk hangs does not count.
func (o *oracle) diskSlowedElection(since moment) bool {
	if !o.leaderFailed(since) {
		return false
	}
	faults := o.faults.since(since)
	if len(faults) == 1 && faults[0].kind == blowDisk && o.elected <= faults[0].begin+recoveryTime {
		return false
	}
	return slices.ContainsFunc(o.voters, func(voter int) bool { return o.hadSlowDisk(voter, since) })
}

func (o *oracle) hadSlowDisk(host int, since moment) bool {
	return o.faults.had(host, since, blowDisk) || o.conditions.syncTime(host) > 0
}

// leaderFailed reports whether the cluster has lacked a working leader since a moment.
func (o *oracle) leaderFailed(since moment) bool { return max(o.elected, o.leaderless) > since }

// hasLed reports whether a host has led since a moment.
func (o *oracle) hasLed(host int, since moment) bool { return o.machines[host].led >= since }

// linkSlowed reports whether the way from a host to the leader and its majority has been slow since a
// moment. That takes a thin link, or a delay above least.
func (o *oracle) linkSlowed(host int, since moment, least time.Duration) bool {
	if o.w.network.thin.hasDelayed(since, least) && o.isOnWay(o.conditions.Victim, host, since) {
		return true
	}
	faults := o.faults.since(since)
	return slices.ContainsFunc(faults, func(b blow) bool {
		if b.kind != blowLinkDelay || b.delay() <= least {
			return false
		}
		direct := b.host == host && o.hasLed(b.peer, since) || b.peer == host && o.hasLed(b.host, since)
		// After another fault, the link may lead to a relay, or to a voter that the majority needs.
		needed := len(faults) > 1 && (o.isOnWay(b.host, host, since) || o.isOnWay(b.peer, host, since))
		return direct || needed
	})
}

// isOnWay reports whether the requests of a host have depended on another since a moment.
func (o *oracle) isOnWay(other, host int, since moment) bool {
	isDisturbed := o.leaderFailed(since) || len(o.faults.since(since)) > 1 || o.hasFailedVoter()
	return other == host || o.hasLed(other, since) || isDisturbed && slices.Contains(o.voters, other)
}

func (o *oracle) hasFailedVoter() bool {
	return slices.ContainsFunc(o.voters, func(voter int) bool { return !o.isHealthy(voter) })
}

// whyRefused returns why a read or a write may have found no majority.
func (o *oracle) whyRefused(call *Call) excuse {
	const findRelay = 4 * time.Second // to notice a broken link, and to get around it
	host := call.Host
	since := call.asked - recoveryTime
	faults := o.faults.since(since)
	_, isNote := call.Body.(node.AppendNote)
	isRead := isConfirmedRead(call.Body)
	changes := 0
	for _, b := range faults {
		if b.begin >= since || b.end <= o.w.now {
			changes++
		}
	}
	brokeLink := func(b blow) bool {
		isRecent := b.begin > call.asked-findRelay || changes > 0
		return b.isPartial() && isRecent && (b.touches(host) || o.hasLed(b.host, since) || b.touches(b.peer) && o.hasLed(b.peer, since))
	}
	halfWorks := func(b blow) bool {
		return b.isPartial() && !b.kind.strikesLink() && o.hasLed(b.host, since) && call.asked-b.begin < longestDoubt
	}
	switch unhealthy := o.machines[host].unhealthy; {
	case unhealthy >= call.asked:
		return noMajority
	case unhealthy >= call.asked-writeAfterReturn:
		return failover
	case o.machines[host].behind >= call.asked && !o.conditions.areIdeal():
		return catchingUp
	case o.machines[host].behind >= call.asked && call.asked < o.disturbed+deadAfterSilence && o.disturbed > unhealthy+oracleInterval:
		return failedInReturn
	case o.lackedSoundDisks(since):
		return slowMajority
	case o.diskSlowedElection(since):
		return diskDuringElection
	case isRead && o.faults.had(host, call.asked, blowDisk):
		return hungReader
	case o.linkSlowed(host, since, longestTrip):
		return longRoundTrip
	case slices.ContainsFunc(faults, halfWorks):
		return doubtAboutLeader
	case slices.ContainsFunc(faults, brokeLink):
		return linkBroke
	case isNote && call.asked < o.disturbed+writeAfterSilence:
		return noteLost
	case changes > 1:
		return severalFailures
	case changes > 0 && !o.conditions.areIdeal():
		return poorConditions
	}
	return noExcuse
}

func isConfirmedRead(q node.Request) bool {
	switch q.(type) {
	case values.Get, tasks.Get, status.GetLeader:
		return true
	}
	return false
}

// lackedSoundDisks reports whether disks have hung since a moment, without which no majority was healthy.
func (o *oracle) lackedSoundDisks(since moment) bool {
	sound := 0
	hung := false
	for _, voter := range o.voters {
		if o.faults.had(voter, since, blowDisk) {
			hung = true
		} else if o.machines[voter].unhealthy < since {
			sound++
		}
	}
	return hung && 2*sound <= len(o.voters)
}
