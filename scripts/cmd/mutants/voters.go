package main

// voterRules switch off the rules by which the leader changes the voters.
var voterRules = []bug{
	{mutant{"without confirming new voters", []change{{
		"core/consensus/placement/controller.go",
		"len(ready) < p.next.majority() || ", "",
	}}}, "core/consensus/replog.TestNoChangeOfVotersDestroysAWorkingMajority"},
	{mutant{"without replacing dead voters", []change{{
		"core/consensus/placement/plan.go",
		"case from.failed, ", "case ",
	}}}, "core/consensus/replog.TestADeadVoterIsReplacedInOneChangeAndComesBackAsAMember"},
	{mutant{"without replacing wiped voters at once", []change{{
		"core/consensus/placement/plan.go",
		"from.wiped, ", "",
	}}}, "core/consensus/replog.TestAVoterThatHasLostItsLogIsReplacedAtOnce"},
	{mutant{"without an odd number of voters", []change{{
		"core/consensus/placement/plan.go",
		"size-(size+1)%2", "size",
	}}}, "core/consensus/replog.TestTheLeaderOfTwoMembersSurvivesTheOther"},
	{mutant{"without moving votes to a better set", []change{{
		"core/consensus/placement/plan.go",
		"if rested && ", "if false && ",
	}}}, "core/consensus/replog.TestTheLargerZoneSurvivesACutAfterItsReboots"},
	{mutant{"without a handover before a leader's removal", []change{{
		"core/consensus/placement/controller.go",
		"if !slices.ContainsFunc(p.next, isLeader) {", "if false {",
	}}}, "core/consensus/replog.TestRemovingTheLeaderCostsNoElectionTimeout"},
	{mutant{"without passing over a stuck learner", []change{{
		"core/consensus/placement/member.go",
		" && !c.stuck", "",
	}}}, "core/consensus/replog.TestARecruitThatCannotBeReachedGivesWayToAnother"},
	{mutant{"without ending a joint configuration", []change{{
		"core/consensus/replog/voters.go",
		"l.state.applied == l.tail.last() && ", "false && ",
	}}}, "core/consensus/replog.TestAJointConfigurationEndsAfterAFailedTransfer"},
}
