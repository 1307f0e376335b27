package main

// execBugs break what hb promises for hb exec and --all.
var execBugs = []bug{
	{mutant{"exec: it starts after its permit has expired", []change{{
		"core/tasks/supervise/machine.go",
		"e.GetStartBy() != 0 &&",
		"false &&",
	}}}, "TestExecNeverStartsLate"},
	{mutant{"exec: an outage closes its grant", []change{{
		"core/tasks/dispatch/lease.go",
		"core.ExecOpenFor)",
		"returnGrace)",
	}}}, "TestExecOutlastsAnOutage"},
	{mutant{"exec: a stop of the node ends it", []change{{
		"core/tasks/runner/kill.go",
		"\tcase a.outlasts(why):\n",
		"",
	}}}, "TestExecOutlastsAnOutage"},
	{mutant{"all: a busy machine holds up its schedule", []change{{
		"core/consensus/ledger/busy.go",
		"v.whole || byHand ||",
		"true || byHand ||",
	}}}, "core/consensus/ledger.TestAScheduleSkipsOnlyTheBusyMachineAndStillBecomesOverdue"},
	{mutant{"all: a full disk holds up the task", []change{{
		"core/tasks/dispatch/machine.go",
		"\tm.leaveOutUnfit(now)\n",
		"",
	}}}, "TestAllLeavesOutAMemberThatTakesNoTasks"},
}
