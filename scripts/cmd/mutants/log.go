package main

// logRules lists mutants that each disable one rule that hb adds to Raft.
var logRules = []bug{
	{mutant{"without endorsements", []change{{
		"core/node/rights.go",
		" || n.admission.Endorsed(id) != nil", "",
	}}}, "TestAVoterFormsAMajorityWithOneThatJoinedWhileItWasOff"},
	{mutant{"without comparing histories on a read", []change{{
		"core/node/hosts.go",
		"h.n.stopDiverged(leader, index)", "",
	}}}, "TestDrills"},
	{mutant{"without rounds of notices", []change{{
		"core/node/notice.go",
		"return n.membership.Table().Living() >=", "return false && n.membership.Table().Living() >=",
	}}}, "TestLargeClusterPullsInRounds"},
	{mutant{"without early campaigns", []change{{
		"core/consensus/replog/election.go",
		"if loss := e.lost[leader]; loss == nil || leader", "if loss := e.lost[leader]; true || loss == nil || leader",
	}}}, "core/consensus/replog.TestALeaderThatDiesWhileItWritesIsReplacedAtOnce"},
	{mutant{"without ignoring a dead leader", []change{{
		"core/consensus/replog/election.go",
		"return fromLeader(m)", "return false && fromLeader(m)",
	}}}, "core/consensus/replog.TestALeaderThatDiesWhileItWritesIsReplacedAtOnce"},
	{mutant{"without replaying a pre-vote", []change{{
		"core/consensus/replog/election.go",
		"m := e.preVote; m != nil", "m := e.preVote; false && m != nil",
	}}}, "core/consensus/replog.TestALeaderThatDiesWhileItWritesIsReplacedAtOnce"},
	{mutant{"without overtaking a candidate that is behind", []change{{
		"core/consensus/replog/election.go",
		"} else if e.countdown > 0", "} else if false && e.countdown > 0",
	}}}, "core/consensus/replog.TestALeaderThatDiesWhileItWritesIsReplacedAtOnce"},
	{mutant{"without waiting for slow votes", []change{{
		"core/consensus/replog/election.go",
		"return l.lead.soft.Lead == 0 &&", "return false && l.lead.soft.Lead == 0 &&",
	}}}, "TestALeaderIsReplacedOnSlowDisks"},
	{mutant{"without an only voter's campaign", []change{{
		"core/consensus/replog/election.go",
		"if l.engine == nil || !onlyVoter", "if true || l.engine == nil || !onlyVoter",
	}}}, "core/consensus/replog.TestAFounderLeadsAtOnce"},
	{mutant{"without pre-votes ahead of the disk", []change{{
		"core/consensus/replog/engine.go",
		"preVote := r", "preVote := false && r",
	}}}, "core/consensus/replog.TestBusySlowDisksSplitNoVote"},
	{mutant{"without applying ahead of the disk", []change{{
		"core/consensus/replog/engine.go",
		"preVote || r.GetType()", "preVote || false && r.GetType()",
	}}}, "TestOneHungDiskDelaysNoWrite"},
	{mutant{"without holding back the commit index", []change{{
		"core/consensus/replog/engine.go",
		"if onlyNews(m)", "if false && onlyNews(m)",
	}}}, "core/consensus/replog.TestNewsOfACommitRidesOnTheNextEntries"},
	{mutant{"without renewing a transfer", []change{{
		"core/consensus/replog/transfer.go",
		"else if l.now < t.until", "else if false && l.now < t.until",
	}}}, "TestALeaderIsReplacedOnSlowDisks"},
	{mutant{"without a handover from a hung disk", []change{{
		"core/consensus/replog/transfer.go",
		"case !l.Unsynced()", "case true || !l.Unsynced()",
	}}}, "core/consensus/replog.TestALeaderWithAStalledDiskYields"},
	{mutant{"without longer ticks on long links", []change{{
		"core/consensus/replog/clock.go",
		"return max(0, electionTrips", "if true {\nreturn 0\n}\n\treturn max(0, electionTrips",
	}}}, "TestOnLongLinksALeaderIsReplacedInFewTerms"},
	{mutant{"without longer ticks under overload", []change{{
		"core/consensus/replog/clock.go",
		"case l.lead.told.Raft != 0:", "case true:\n\tcase l.lead.told.Raft != 0:",
	}}}, "core/consensus/replog.TestOverloadedVotersElectSoonAndThenWaitForTheirLeader"},
	{mutant{"without pulling when the leader is silent", []change{{
		"core/consensus/replog/catchup.go",
		"return l.now.Sub(l.lead.heard)", "return false && l.now.Sub(l.lead.heard)",
	}}}, "core/consensus/replog.TestADeadVoterIsReplacedInOneChangeAndComesBackAsAMember"},
	{mutant{"without repeating a snapshot message", []change{{
		"core/consensus/replog/catchup.go",
		"else if sent.ticks", "else if false && sent.ticks",
	}}}, "core/consensus/replog.TestALostSnapshotMessageIsSentAgain"},
	{mutant{"without delaying the commit index on a slow disk", []change{{
		"core/consensus/replog/disk.go",
		"|| l.now.Sub(l.disk.since) <", "|| false && l.now.Sub(l.disk.since) <",
	}}}, "TestSlowDisksOnAllVotersCostNoLeaderLockOrWrite"},
	{mutant{"without ticking with the heartbeat", []change{{
		"core/consensus/replog/log.go",
		"return l.engine != nil && leader != 0", "return false && l.engine != nil && leader != 0",
	}}}, "core/consensus/replog.TestAnIdleFollowerIsWokenOnlyByHeartbeats"},
	{mutant{"without syncing the term before asking for votes", []change{{
		"core/consensus/replog/engine.go",
		"l.write(nil, requests)", "l.deliver(requests)",
	}}}, "TestACandidateIsNotElectedBeforeItsTermIsOnDisk"},
}
