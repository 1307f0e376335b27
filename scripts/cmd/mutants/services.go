package main

// serviceBugs end an inherited lease too early, or stop a healthy service on busy machines.
var serviceBugs = []bug{
	{mutant{"inherit: only the candidate dates the leases", []change{{
		"core/consensus/replog/predecessor.go",
		"max(l.election.votersHeard, l.lead.heard)",
		"l.lead.heard",
	}}}, "TestAnInheritedLeaseNeverOverlapsTheNext"},
	{mutant{"inherit: the candidate leaves itself out", []change{{
		"core/consensus/replog/predecessor.go",
		"max(l.election.votersHeard, l.lead.heard)",
		"l.election.votersHeard",
	}}}, "core/consensus/replog.TestVotesDateTheLastRead"},
	{mutant{"inherit: a restarted voter has never heard a leader", []change{{
		"core/consensus/replog/log.go",
		"= l.now, l.now, l.Term()",
		"= l.now, 0, l.Term()",
	}}}, "core/consensus/replog.TestVotesDateTheLastRead"},
	{mutant{"inherit: the vote of an older node is left out", []change{{
		"core/consensus/replog/predecessor.go",
		"\t\treturn 0\n",
		"\t\treturn time.Hour\n",
	}}}, "core/consensus/replog.TestVotesDateTheLastRead"},
	{mutant{"inherit: the votes of new voters are left out", []change{{
		"core/consensus/replog/predecessor.go",
		"if !vote.GetReject() {",
		"if !vote.GetReject() && (!l.Joint() || isVoter(&raftpb.ConfState{Voters: l.state.conf.VotersOutgoing}, core.RaftID(vote.GetFrom()))) {",
	}}}, "core/consensus/replog.TestNewVotersDateTheLastRead"},
	{mutant{"inherit: a leader that hands over leaves itself out", []change{{
		"core/consensus/replog/engine.go",
		"\tl.lead.heard = l.now //",
		"\t//",
	}}}, "core/consensus/replog.TestALeaderThatHandsOverDatesItsLastRead"},
	{mutant{"inherit: no grace for clocks that drift", []change{{
		"core/locks/lock/lease.go",
		"return led.Since",
		"return led.Since.Add(-core.Scaled(core.LeaseGrace, time.Duration(x.LeaseNanos)))",
	}}}, "TestAnInheritedLeaseNeverOverlapsTheNext"},
	{mutant{"inherit: a new lock counts from the old leader", []change{{
		"core/locks/lock/lease.go",
		" && core.Fence(x.Fence).Index() <= led.Inherited",
		"",
	}}}, "TestAnInheritedLeaseNeverOverlapsTheNext"},
	{mutant{"busy: a new leader starts every lease again", []change{{
		"core/locks/lock/lease.go",
		"return led.Since",
		"return now",
	}}}, "TestTheLeadersAddressMovesWithinOneLease"},
	{mutant{"busy: without renewing at a new leader", []change{{
		"core/locks/lock/machine.go",
		"\t\tm.renewAll(now)\n",
		"",
	}}}, "TestAHealthyHolderOutlastsAnElection"},
	{mutant{"busy: without yielding to a rival", []change{{
		"core/consensus/replog/engine.go",
		"\t\tl.yieldTo(m)\n",
		"",
	}}}, "TestAHealthyHolderOutlastsAnElection"},
	{mutant{"busy: without a limit on the election timeout", []change{{
		"core/consensus/replog/clock.go",
		"\tl.campaignIfOverdue()\n",
		"",
	}}}, "TestAHealthyHolderOutlastsAnElection"},
	{mutant{"busy: a voter yields for ever", []change{{
		"core/consensus/replog/rival.go",
		"_ = l.engine.Step(m)",
		"_ = m",
	}}}, "core/consensus/replog.TestARivalThatCannotWinDelaysAnElectionBriefly"},
	{mutant{"busy: a small cluster gets the slack of a large one", []change{{
		"core/node/step.go",
		"SetMachines(n.clusterSize())",
		"SetMachines(0)",
	}}}, "TestAFailoverIsQuickSoonAfterAnOverload"},
	{mutant{"busy: an address lacks its last second", []change{{
		"core/locks/hold/address.go",
		" || lastSecond != a.toppedUp",
		"",
	}}}, "core/locks/hold.TestAnAddressLastsUntilItIsGivenUp"},
	{mutant{"busy: bulk shares the main stream", []change{{
		"netutil/stream/side.go",
		"p.sendAside(&p.bulk, to, queuedFrame{key: key, frame: frame, id: id})",
		"p.Send(to, frame)",
	}}}, "netutil/stream.TestNoFrameWaitsForBulk"},
	{mutant{"busy: bulk is sent twice", []change{{
		"netutil/stream/side.go",
		"s.recent.Add(f.id)",
		"s.recent.Add(0 * f.id)",
	}}}, "netutil/stream.TestBulkIsSentOnceOnEachConnection"},
	{mutant{"busy: a preferred member waits for its turn", []change{{
		"core/node/locks/sessions.go",
		"\tp.nameSuccessor(q.Session)\n",
		"",
	}}}, "core/node/locks.TestAReleasedLockGoesStraightToThePreferredMember"},
}
