package main

// hunt is the test that must find a bug without a scenario for it, within huntSeeds. They take about
// five minutes on two cores.
const (
	hunt      = "TestHunt"
	huntSeeds = 2000
)

// aftermathBugs let a node act on what it knew before a fault.
var aftermathBugs = []bug{
	{mutant{"after: a verdict outlives its term", []change{{
		"core/node/commit/decide.go",
		"		pr.verdict = true\n",
		"",
	}}}, hunt},
	{mutant{"after: a restarted reader takes an old answer", []change{{
		"core/node/tasks/output.go",
		"p.clients.Ticket()",
		"p.nextPull()",
	}, {
		"core/node/tasks/output.go",
		"	return c.Fence == r.task.Attempts[r.attempt].Fence && c.From == r.offset\n",
		"	return true\n",
	}, {
		"core/node/tasks/tasks.go",
		"type Part struct {\n",
		"func (p *Part) nextPull() uint64 {\n	p.pulls++\n	return p.pulls\n}\n\ntype Part struct {\n	pulls uint64\n",
	}}}, hunt},
	{mutant{"after: a leader counts the silence of its own outage", []change{{
		"core/node/agree.go",
		"		n.agreement.repair.HasLeader(n.now)\n",
		"",
	}}}, hunt},
	{mutant{"after: a voter without a leader drops its renewals", []change{{
		"core/node/lease.go",
		"cmp.Or(n.leader().ID, n.lastLeader.ID)",
		"cmp.Or(n.leader().ID)",
	}}}, hunt},
	{mutant{"after: a leader without TCP stays", []change{{
		"core/node/engine.go",
		" && n.paths.StreamsBlocked()",
		" && false",
	}}}, "TestALeaderThatCannotRenewGivesWayInTime"},
	{mutant{"after: a late copy takes a lock again", []change{{
		"core/node/commit/late.go",
		"	overtaken = serial <= s[from]\n",
		"",
	}}}, "TestAReleasedLockIsNotTakenAgain"},
	{mutant{"after: an abandoned exec starts", []change{{
		"core/node/commit/late.go",
		"return c.GetSubmit().GetSpec().GetExec()",
		"return false",
	}}}, "TestAnAbandonedExecDoesNotStartWhenTheLeaderThaws"},
	{mutant{"after: a result waits for a hung disk", []change{{
		"core/tasks/runner/attempt.go",
		"	if a.isReported() || ",
		"	if a.phase == reporting || ",
	}}}, "TestANewLeaderGetsAResultThatWaitsForADisk"},
	{mutant{"after: any datagram is a sign of a return", []change{{
		"core/node/presence/presence.go",
		"	c.instance = packet.Instance\n",
		"	c.instance = packet.Instance\n	c.acked = p.view.Now()\n",
	}}}, "TestOldPacketsAreNoSignOfAReturn"},
	{mutant{"after: late heartbeats delay an election", []change{{
		"core/consensus/replog/engine.go",
		"	l.noteResignation(m)\n",
		"",
	}}}, "TestLateHeartbeatsOfAFormerLeaderCostNoLock"},
	{mutant{"after: an old tunnel swallows the only probe", []change{{
		"core/links/route/path.go",
		"!p.repeated",
		"false",
	}}}, "TestARelayThatHasRebootedSavesALock"},
	{mutant{"after: a late renewal trusts its relay", []change{{
		"core/node/paths/streams.go",
		"		p.Silent(relay)\n",
		"",
	}}}, "TestALinkThatBreaksBeyondARelayCostsNoLock"},
	{mutant{"after: a renewal waits for old round trips", []change{{
		"core/node/paths/streams.go",
		"	p.routes.Hurry(leader)\n",
		"",
	}}}, "TestALinkThatBreaksAfterCongestionCostsNoLock"},
	{mutant{"after: a leader keeps the round trips of a congestion", []change{{
		"core/links/route/path.go",
		"p.samples.least() < longTrip",
		"true",
	}}}, "TestALeaderThatLosesTCPAfterCongestionCostsNoLock"},
	{mutant{"after: a thawed voter spares a killed leader", []change{{
		"core/node/agree.go",
		"			answered = n.presence.LastDatagram(row.ID)\n",
		"",
	}}}, "TestALeaderThatIsKilledAsAVoterThawsIsSoonDown"},
	{mutant{"after: a heartbeat commits a former leader's entry", []change{{
		"core/consensus/replog/engine.go",
		"		l.checkHeartbeatCommit(m)\n",
		"",
	}}}, "core/consensus/replog.TestAHeartbeatCommitsNoEntryOfAFormerLeader"},
	{mutant{"after: datagrams hide an outage", []change{{
		"core/node/agree.go",
		" && !n.paths.LacksQuorum()",
		"",
	}}}, "TestAMajorityWithoutTCPIsAnOutage"},
	{mutant{"after: each outage renews the allowance", []change{{
		"core/membership/repair/repair.go",
		"return t.sure[i].end > began",
		"return i == len(t.sure)-1",
	}}}, "TestRepeatedOutagesKeepNoDeadMemberUp"},
	{mutant{"after: each leader waits anew for a worker", []change{{
		"core/node/workers/workers.go",
		"	p.recordWaits()\n",
		"",
	}}}, "TestRepeatedOutagesKeepNoDeadWorkerUp"},
	{mutant{"after: an abandoned change is carried out", []change{{
		"core/daemon/loop.go",
		"l.isAbandoned(i.client)",
		"false",
	}}}, "core/daemon.TestAStallDropsChanges"},
}
