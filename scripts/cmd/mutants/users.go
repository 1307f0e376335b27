package main

// userBugs break what hb promises to several users of one cluster.
var userBugs = []bug{
	{mutant{"a user's hard link leads out of an archive", []change{{
		"core/bundle/unpack.go",
		"		if LeadsOut(name, target) {\n",
		"		if false {\n",
	}}}, "core/bundle.FuzzUnpackStaysInside"},
	{mutant{"a user releases another's lock", []change{{
		"core/control/owned.go",
		"	case res.kind == kindLock:\n",
		"	case false:\n",
	}}}, "core/control.TestEveryRouteForEveryRoleAndOwner"},
	{mutant{"a user's list goes before later tasks", []change{{
		"core/tasks/dispatch/fair.go",
		"order < 0 || order == 0 && earlier(l, next) {\n",
		"order < 2 && earlier(l, next) {\n",
	}}}, "TestNothingStarvesBehindALongList"},
	{mutant{"a user's wide task gets no member kept", []change{{
		"core/tasks/dispatch/reserve.go",
		"now.Sub(first.since) < patienceOf(first.spec)\n",
		"now.Sub(first.since) < 100*patienceOf(first.spec)\n",
	}}}, "TestNothingStarvesBehindALongList"},
	{mutant{"a user with more slots never gets a key", []change{{
		"core/tasks/dispatch/aging.go",
		"l.age.overtaken < maxOvertaken ||",
		"l.age.overtaken < 100*maxOvertaken ||",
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
}
