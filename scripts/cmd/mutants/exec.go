package main

// execBugs break what hb promises for hb exec, --all, and the processes of tasks.
var execBugs = []bug{
	{mutant{"a process in another cgroup outlives its task", []change{{
		"core/tasks/runnerd/targets.go",
		"	if t.ending == nil {\n",
		"	if true {\n",
	}}}, "core/tasks/runnerd.TestCancellationReachesProcessesInOtherCgroups"},
	{mutant{"tasks share a keyring", []change{{
		"core/tasks/runnerd/keyring.go",
		"	if os.Geteuid() != 0 {\n",
		"	if os.Geteuid() >= 0 {\n",
	}}}, "core/tasks/runnerd.TestEachTaskHasItsOwnSessionKeyring"},
	{mutant{"exec: it starts after its permit has expired", []change{{
		"core/tasks/supervise/machine.go",
		"e.GetStartBy() != 0 &&",
		"false &&",
	}}}, "TestExecNeverStartsLate"},
	{mutant{"exec: an outage closes its grant", []change{{
		"core/tasks/dispatch/grants/down.go",
		"h, core.ExecOpenFor)",
		"h, ReturnGrace)",
	}}}, "TestExecOutlastsAnOutage"},
	{mutant{"exec: a stop of the node ends it", []change{{
		"core/tasks/runner/kill.go",
		"\tcase a.outlasts(why):\n",
		"",
	}}}, "TestExecOutlastsAnOutage"},
	{mutant{"rollout: a second one does not wait", []change{{
		"core/consensus/ledger/exec_key.go",
		"len(s.silentMachines(e)) == e.out {",
		"true {",
	}}}, "TestARolloutWaitsUntilTheCommandOfACancelledOneHasEnded"},
	{mutant{"rollout: a failing check frees its place", []change{{
		"core/consensus/ledger/turns_undrained.go",
		"\t\t\ttaken++\n",
		"\t\t\tcontinue\n",
	}}}, "TestRolloutsAmidFaults"},
	{mutant{"rollout: a check does not wait for its command", []change{{
		"core/consensus/ledger/turns_undrained.go",
		"if s.stepBefore(t).status() != Succeeded {",
		"if s.stepBefore(t).status() == Queued {",
	}}}, "TestRolloutsAmidFaults"},
	{mutant{"rollout: files excuse a start after an outage", []change{{
		"core/tasks/runner/lease.go",
		"\tm.giveBackLateExecs(now)\n",
		"",
	}}}, "TestExecWithFilesDoesNotStartAfterAnOutage"},
	{mutant{"all: a busy machine holds up its schedule", []change{{
		"core/consensus/ledger/busy.go",
		"v.whole || refusesUser ||",
		"true || refusesUser ||",
	}}}, "core/consensus/ledger.TestAScheduleSkipsOnlyTheBusyMachineAndStillBecomesOverdue"},
	{mutant{"all: a full disk holds up the task", []change{{
		"core/tasks/dispatch/machine.go",
		"\tm.leaveOutUnable(now)\n",
		"",
	}}}, "TestAllLeavesOutAMemberThatTakesNoTasks"},
}
