package main

// detectorRules take out the rules of failure detection that detect.Extras cannot switch off.
var detectorRules = []bug{
	{mutant{"detector: a deaf node accuses", []change{{
		"core/membership/detect/swim/probe.go",
		"!s.deafSince(p.sent) && ", "",
	}}}, "core/membership.TestAMemberThatIsBackAccusesNobody"},
	{mutant{"detector: probes outlast isolation", []change{{
		"core/membership/detect/swim/gates.go",
		"s.restartProbes(now, now)", "",
	}}}, "core/membership.TestAMemberThatIsBackAccusesNobody"},
	{mutant{"detector: no checkup", []change{{
		"core/membership/detect/swim/checkup.go",
		"s.health == 0 ||", "true ||",
	}}}, "core/membership.TestAMemberThatIsBackJudgesQuickly"},
	{mutant{"detector: no checkup under light overload", []change{{
		"core/membership/detect/swim/checkup.go",
		"s.load.Slack() > s.period", "s.load.Slack() > 0",
	}}}, "core/membership.TestLightOverloadDelaysAVerdictOnlyByItsSlack"},
	{mutant{"detector: the lane takes two periods", []change{{
		"core/membership/detect/swim/lane.go",
		"laneEvery = 1.8", "laneEvery = 2.0",
	}}}, "core/membership.TestACrashRightAfterAReturnIsKnownInTime"},
	{mutant{"detector: a probe never dials", []change{{
		"core/node/view.go",
		"n.tryConnection(f.ID)", "",
	}}}, "TestAKillAfterACutIsNoticedWithoutICMP"},
	{mutant{"detector: a dial waits for no ack", []change{{
		"core/membership/packet.go",
		"m.cancelDial(p.From)", "",
	}}}, "core/membership.TestADialFollowsOnlyAPingThatShouldBeRefused"},
	{mutant{"detector: only a node's own refusal causes a dial", []change{{
		"core/membership/dial.go",
		"return row.Why == wire.ReasonRefused", "return false && row.Why == wire.ReasonRefused",
	}}}, "core/membership.TestTheNewsOfARefusalMakesOthersDial"},
	{mutant{"detector: the roll call has no helpers", []change{{
		"core/membership/roll.go",
		"m.askThroughHelpers(now, row)", "",
	}}}, "TestOneBrokenLinkDelaysNoVerdictInTheLog"},
	{mutant{"detector: a member that is back rechecks nobody", []change{{
		"core/membership/recheck.go",
		"m.askLeader(r.id)", "",
	}}}, "TestAMemberLearnsOfAKillDuringACutOfAnyLength"},
	{mutant{"detector: one refusal saves a period", []change{{
		"core/membership/detect/swim/suspicion.go",
		"least += s.periods(1)", "",
	}}}, "core/membership.TestOneRefusalLeavesAStoppedProcessItsThreeSeconds"},
	{mutant{"detector: a large cluster waits as on long links", []change{{
		"core/membership/detect/swim/suspicion.go",
		"4*s.typical.mean", "time.Second",
	}}}, "core/sim/lab.TestALargeClusterKnowsOfACrashInTime"},
	{mutant{"detector: a pair waits for a confirmation", []change{{
		"core/membership/detect/swim/suspicion.go",
		" || s.inPair()", "",
	}}}, "TestRecoveryIsQuickWithOneVoter"},
	{mutant{"detector: a pair has local health", []change{{
		"core/membership/detect/swim/health.go",
		" && !s.inPair()", "",
	}}}, "core/membership.TestOneOfTwoMembersKnowsOfACrashInTime"},
	{mutant{"detector: the last member alive seldom pings the dead", []change{{
		"core/membership/heal.go",
		"return anyDead", "return false",
	}}}, "TestRecoveryIsQuickWithOneVoter"},
	{mutant{"detector: a member that is back does not ping the leader", []change{{
		"core/membership/learn.go",
		"m.pingLeader()", "",
	}}}, "core/membership.TestAMemberThatIsBackHearsTheLeaderAtOnce"},
	{mutant{"detector: a stretched period outlasts poor health", []change{{
		"core/membership/detect/swim/health.go",
		"s.resumePace(now)", "",
	}}}, "core/membership/detect/swim.TestAProbeThatRestoresHealthEndsAStretchedPeriod"},
	{mutant{"failover: a lost page is not repeated", []change{{
		"core/consensus/replog/election.go",
		"l.repeatPage(l.peers.node(ev.Raft))", "",
	}}}, "TestRecoveryIsQuickWithOneVoter"},
	{mutant{"failover: requests wait for their timeouts after an outage", []change{{
		"core/node/hosts.go",
		"h.returned(row.ID)", "_ = row",
	}}}, "TestAWriteIsRepeatedAsSoonAsItsStreamIsReplaced"},
	{mutant{"detector: only datagrams show a restart", []change{{
		"core/membership/machine.go",
		"m.compareInstance(now, e)", "",
	}}}, "TestTheLeaderLearnsOfARestartBehindARelayWithoutUDP"},
	{mutant{"detector: only three observers", []change{{
		"core/membership/detect/swim/verify.go",
		"waves     = 4", "waves     = 1",
	}}}, "core/membership.TestACrashIsConfirmedAlthoughItsObserversCrashToo"},
	{mutant{"detector: hearsay is a full suspicion", []change{{
		"core/membership/detect/swim/suspicion.go",
		"row.Why == wire.ReasonHearsay", "false",
	}}}, "core/membership/detect/swim.TestADeathFromAnotherTableNeedsNoFurtherAccuser"},
	{mutant{"detector: a suspect that sends is never dead", []change{{
		"core/membership/detect/swim/suspicion.go",
		"maxReprieve = 3", "maxReprieve = 1000",
	}}}, "TestNodesTellTheTruth"},
	{mutant{"detector: a mute node judges", []change{{
		"core/membership/detect/swim/gates.go",
		"mutePeriods = 6", "mutePeriods = 1000",
	}}}, "TestNodesTellTheTruth"},
	{mutant{"detector: alive needs no evidence", []change{{
		"core/node/presence/presence.go",
		"p.hasWord(id) && !p.host.Unmet(id)", "!p.host.Unmet(id)",
	}}}, "TestNodesTellTheTruth"},
	{mutant{"detector: dead members are dropped after three days", []change{{
		"core/membership/heal.go",
		"keepDead, m.belongs)", "keepDead, nil)",
	}}}, "TestNodesTellTheTruth"},
	{mutant{"detector: the leader waits for gossip without end", []change{{
		"core/links/health/monitor.go",
		"silentPeriods = 8", "silentPeriods = 1000",
	}}}, "TestNodesTellTheTruth"},
	{mutant{"detector: a firewall is believed again", []change{{
		"core/membership/detect/swim/verify.go",
		".firewalled = true", ".firewalled = false",
	}}}, "core/membership.TestAFirewallThatRejectsOneLinkIsBelievedOnce"},
	{mutant{"detector: a lone accuser speaks once", []change{{
		"core/membership/detect/swim/verify.go",
		"if !c.isOnlyOf(s.self) ||", "if true ||",
	}}}, "core/membership.TestAccusationsThatWereLostAreRepeated"},
	{mutant{"detector: one refusal never decides", []change{{
		"core/membership/detect/swim/verify.go",
		"refusalsEnough || !s.hearsOther(now, c.row.ID)", "refusalsEnough",
	}}}, "core/membership/detect/swim.TestWithNobodyElseHeardOneMembersRefusalsDecide"},
	{mutant{"detector: an outdated probe stays", []change{{
		"core/membership/detect/swim/swim.go",
		"p.outdated(after)", "false",
	}}}, "core/membership/detect/swim.TestAProbeOfAnOlderIncarnationDoesNotDelayVerifying"},
	{mutant{"detector: an accusation refutes", []change{{
		"core/membership/detect/swim/verify.go",
		" && after.Status == core.Alive", "",
	}}}, "core/membership/detect/swim.TestANewerAccusationIsNoRefutation"},
	{mutant{"detector: an old refutation counts", []change{{
		"core/membership/detect/swim/verify.go",
		"s.gates.back != 0 && ", "false && ",
	}}}, "core/membership/detect/swim.TestANodeThatIsBackExpectsOneOldRefutation"},
	{mutant{"detector: healing waits for its turn", []change{{
		"core/membership/machine.go",
		"m.heal.next = now ", "",
	}}}, "core/membership.TestMissedHeartbeatsStartASearchForTheDead"},
	{mutant{"detector: a member that is back seeks nobody", []change{{
		"core/membership/learn.go",
		"m.heal.next = now ", "",
	}}}, "core/membership.TestAMemberThatIsBackSoonLearnsOfAnothersReturn"},
	{mutant{"detector: the first refusal counts", []change{{
		"core/membership/detect/swim/verify.go",
		"s.probe(now, row).refusals = 1", "s.accuse(row, core.Suspect, wire.ReasonRefused)",
	}}}, "core/membership/detect/swim.TestOneRefusalIsNotBelievedAndTwoOfOneMemberAreNotEnough"},
	{mutant{"detector: a deserted voter stays isolated", []change{{
		"core/membership/detect/swim/swim.go",
		"deserted: o.Deserted, ", "",
	}}}, "core/membership/detect/swim.TestADesertedNodeJudgesAlthoughItHearsNobody"},
	{mutant{"detector: overload extends no probe", []change{{
		"core/membership/detect/swim/probe.go",
		"now >= p.end && s.load.Slack() > 0", "false",
	}}}, "core/membership/detect/swim.TestAProbeGetsTheSlackOfAnOverloadThatBeganLater"},
	{mutant{"detector: overload spares no helpers", []change{{
		"core/membership/detect/swim/probe.go",
		"s.load.Slack() > 0 && p != oldest", "false",
	}}}, "core/membership/detect/swim.TestSilenceOfManyStartsLittleWorkOnAnOverloadedNode"},
	{mutant{"detector: overload limits no accusations", []change{{
		"core/membership/detect/swim/probe.go",
		"n >= maxAccused", "n < 0",
	}}}, "core/membership/detect/swim.TestSilenceOfManyStartsLittleWorkOnAnOverloadedNode"},
	{mutant{"detector: one voice is enough", []change{{
		"core/membership/agree/machine.go",
		"min(High, 1+e.Peers)", "1",
	}}}, "core/membership/agree.TestOneAccuserAloneGetsNobodyDown"},
	{mutant{"detector: one voice is never enough", []change{{
		"core/membership/agree/machine.go",
		"min(High, 1+e.Peers)", "High",
	}}}, "core/membership/agree.TestAmongTwoOneVoiceIsAllThereIs"},
	{mutant{"detector: the leader asks nobody", []change{{
		"core/membership/agree/machine.go",
		"m.ask(now, s.ID, c)", "",
	}}}, "core/membership/agree.TestWhoCountsOnlyIsAsked"},
	{mutant{"detector: gossip outweighs the leader", []change{{
		"core/membership/agree/machine.go",
		"!s.Heard ||", "true ||",
	}}}, "core/membership/agree.TestWhomTheLeaderHeardLatelyIsAskedWhateverOthersSay"},
	{mutant{"detector: an answer denies nothing", []change{{
		"core/membership/agree/machine.go",
		"!c.denied && ", "",
	}}}, "core/membership/agree.TestAnAnswerDeniesADeathUntilItIsAskedForAgain"},
	{mutant{"detector: no wait for the roll call", []change{{
		"core/membership/agree/machine.go",
		"(doubted || m.open)", "doubted",
	}}}, "core/membership/agree.TestWhomTwoFoundDeadIsDownOnceAllOthersAnswered"},
	{mutant{"detector: no wait for the doubted", []change{{
		"core/membership/agree/machine.go",
		"(doubted || m.open)", "m.open",
	}}}, "core/membership/agree.TestWhatFailsTogetherIsAgreedOnTogether"},
	{mutant{"detector: no wait for the wavering", []change{{
		"core/membership/agree/machine.go",
		"len(dead.IDs) == 0", "false",
	}}}, "core/membership/agree.TestTheUnsteadyAreDownTogetherOnceNobodyWavers"},
	{mutant{"detector: the dead wait for the wavering", []change{{
		"core/membership/agree/machine.go",
		"len(dead.IDs) == 0", "true",
	}}}, "core/membership/agree.TestTheDeadWaitForNobodyWhoOnlyWavers"},
	{mutant{"detector: a doubt holds for ever", []change{{
		"core/membership/agree/machine.go",
		" && now < limit", "",
	}}}, "core/membership/agree.TestASharedDoubtHoldsUpACertaintyForFivePeriodsAtMost"},
	{mutant{"detector: one accuser makes unsteady", []change{{
		"core/membership/steady.go",
		"len(voices) < m.unsteadyVoices() || ", "",
	}}}, "core/membership.TestOneAccuserMakesNobodyUnsteady"},
	{mutant{"detector: the network is never at fault", []change{{
		"core/membership/steady.go",
		"return accused > ", "return false && accused > ",
	}}}, "core/membership.TestWhereManyAreAccusedNobodyIsUnsteady"},
	{mutant{"detector: unrest outlives a restart", []change{{
		"core/membership/steady.go",
		"u.instance != c.After.Instance", "false",
	}}}, "core/membership.TestARestartIsANewBeginning"},
	{mutant{"detector: unrest outlives a move", []change{{
		"core/membership/steady.go",
		"c.Before.Addr != c.After.Addr", "false",
	}}}, "core/membership.TestAMoveClearsTheAccusations"},
	{mutant{"detector: no probation", []change{{
		"core/membership/steady.go",
		"const probation = 5", "const probation = 0",
	}}}, "core/membership.TestAMemberThatKeepsDyingIsOnProbation"},
	{mutant{"detector: missed heartbeats are ignored", []change{{
		"core/membership/detect/swim/swim.go",
		"s.probeNow(now, e.ID)", "",
	}}}, "core/membership.TestAVoterIsSuspectedOnePeriodAfterItsHeartbeatsAreMissed"},
	{mutant{"detector: a deaf member takes every exchange of tables", []change{{
		"core/membership/reconcile.go",
		"next = m.reconcile.nextAcked", "",
	}}}, "core/membership.TestADeafMemberDoesNotTakeEveryExchangeOfTables"},
}
