package main

// userBugs break what hb promises to several users of one cluster.
var userBugs = []bug{
	{mutant{"a user's hard link leads out of an archive", []change{{
		"core/bundle/unpack.go",
		"		if LeadsOut(name, target) {\n",
		"		if false {\n",
	}}}, "core/bundle.FuzzUnpackStaysInside"},
	{mutant{"a user's command runs as the shared user", []change{{
		"core/daemon/policy/policy.go",
		"		case p.submitters != nil:\n",
		"		case false:\n",
	}}}, "core/daemon/policy.TestCommandsRunAsTheirSubmitter"},
	{mutant{"a user releases another's lock", []change{{
		"core/control/owned.go",
		"	case res.kind == kindLock:\n",
		"	case false:\n",
	}}}, "core/control.TestEveryRouteForEveryRoleAndOwner"},
	{mutant{"a user's list goes before later tasks", []change{{
		"core/tasks/dispatch/queue/contest.go",
		"order < 0 || order == 0 && earlier(l, next) {\n",
		"order < 2 && earlier(l, next) {\n",
	}}}, "TestNothingStarvesBehindALongList"},
	{mutant{"a user's wide task gets no member kept", []change{{
		"core/tasks/dispatch/reserve.go",
		"p.now.Sub(first.Since) < queue.PatienceOf(first.Spec)\n",
		"p.now.Sub(first.Since) < 100*queue.PatienceOf(first.Spec)\n",
	}}}, "TestNothingStarvesBehindALongList"},
	{mutant{"a user with more slots never gets a key", []change{{
		"core/tasks/dispatch/queue/aging.go",
		"l.age.overtaken < MaxOvertaken ||",
		"l.age.overtaken < 100*MaxOvertaken ||",
	}}}, "core/tasks/dispatch.TestWaitingIsBoundedWhateverATaskWaitsFor"},
	{mutant{"a cancelled task starts after a pause", []change{{
		"core/node/work/agent.go",
		" || a.host.Now() < a.staleUntil {",
		" {",
	}}}, "TestAMemberThatHungDoesNotStartACancelledTask"},
	{mutant{"a user takes the reserves of all", []change{{
		"core/consensus/ledger/reserve.go",
		"total <= t.ceiling(limit) && own <= share\n",
		"total <= t.ceiling(limit) && share >= 0\n",
	}}}, "core/consensus/ledger.TestAFullQueueHasReserves"},
	{mutant{"an administrator's alert misses a user's failure", []change{{
		"core/consensus/ledger/audience.go",
		"return oversees || !a.apart(sc.Spec, job)",
		"return oversees && false || !a.apart(sc.Spec, job)",
	}}}, "core/sim/combine.TestSchedulesHearWhomTheyMay"},
	{mutant{"a user's success starts an administrator's chain", []change{{
		"core/consensus/ledger/audience.go",
		" && HearsAllUsers(sc.Event)\n",
		"\n",
	}}}, "core/sim/combine.TestSchedulesHearWhomTheyMay"},
	{mutant{"a program poses as the schedule of its name", []change{{
		"core/consensus/ledger/audience.go",
		"case !ev.nameGiven && hasDerivedName(ev.spec):",
		"case false:",
	}}}, "core/sim/combine.TestSchedulesHearWhomTheyMay"},
	{mutant{"one user's success is the recovery of another's job", []change{{
		"core/consensus/ledger/alerts.go",
		"\tif ev.owner != \"\" {\n",
		"\tif false {\n",
	}}}, "core/consensus/ledger.TestTheNamedTasksOfTwoUsersAreTwoJobs"},
	{mutant{"a variable lets a task read another user's output", []change{{
		"core/consensus/ledger/trigger.go",
		"\t\tcase EnvSchedule:\n\t\t\treturn kind, subject\n",
		"\t\tcase EnvSchedule:\n\t\t\tif kind != \"\" {\n\t\t\t\treturn kind, subject\n\t\t\t}\n",
	}}}, "core/consensus/ledger.TestAnAlertMayReadOnlyTheTaskThatFiredIt"},
}
