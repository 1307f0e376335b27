package main

// failoverBugs each make some failover slow or costly.
var failoverBugs = []bug{
	{mutant{"failover: a stalled stream is kept", []change{{
		"core/links/route/outage.go",
		"m.put(Redial{Peer: p.peer})", "",
	}}}, "TestTheLeaderFailsRightAfterAMemberIsBack"},
	{mutant{"failover: a relay outlasts the outage", []change{{
		"core/links/route/path.go",
		" || now < p.preferDirect", "",
	}}}, "core/links/route.TestARelayThatWonTheRaceAfterAnOutageIsLeftAtOnce"},
	{mutant{"failover: an outage passes for a long link", []change{{
		"core/links/route/path.go",
		"if burst {", "if burst && false {",
	}}}, "core/links/route.TestTheLateAnswersOfAStoppedPeerAreNoRoundTrips"},
	{mutant{"failover: a silent relay is kept", []change{{
		"core/links/route/machine.go",
		"m.avoid(now, ev.Relay)", "",
	}}}, "core/links/route.TestASilentRelayIsLeftAtOnce"},
	{mutant{"failover: a relay hides refusals", []change{{
		"core/node/view.go",
		" && n.paths.Down(row.ID) == 0", "",
	}}}, "TestAKillIsNoticedBehindARelay"},
	{mutant{"failover: without breaking a tie", []change{{
		"core/consensus/replog/engine.go",
		"l.voteAsked(m)", "",
	}}}, "core/consensus/replog.TestASplitVoteCostsNoElectionTimeout"},
	{mutant{"failover: inherited grants count as unstarted", []change{{
		"core/tasks/dispatch/grants/start.go",
		"tr.awaitsWorker(g) || ",
		"",
	}}}, "TestAFleetThatReconnectsSlowlyKeepsItsTasks"},
	{mutant{"failover: an old load clears a suspicion", []change{{
		"core/node/work/load.go",
		"accused := listed", "accused := false && listed",
	}}}, "TestAChangeOfItsRowGetsASuspectNoWork"},
	{mutant{"failover: a worker's second arrival does not count", []change{{
		"core/node/workers/session.go",
		"if s.suspected && p.isUp(s) {", "if false {",
	}}}, "TestWorkersThatMustFindTheNewLeaderTwiceKeepTheirTasks"},
	{mutant{"failover: the leader fills a fleet in one step", []change{{
		"core/tasks/dispatch/start.go",
		"windowLooks = 1 << 16",
		"windowLooks = 1 << 30",
	}}}, "core/tasks/dispatch.TestALargeFleetIsFilledInManyShortSteps"},
	{mutant{"failover: a fleet presses silent members", []change{{
		"core/node/worker/link.go",
		"l.pending++", "",
	}}}, "core/node/worker.TestASearchSlowsDownOnlyIfMembersDoNotAnswer"},
	{mutant{"failover: a fleet searches beside a slow leader", []change{{
		"core/node/worker/link.go",
		"max(busyPeriod, 2*w.link.lag)", "busyPeriod",
	}}}, "core/node/worker.TestALeaderThatIsKnownToBeSlowCausesNoSearch"},
	{mutant{"failover: late workers are called down", []change{{
		"core/node/workers/session.go",
		"if p.reconnecting() {", "if false {",
	}}}, "TestAFleetThatReconnectsSlowlyKeepsItsTasks"},
}
