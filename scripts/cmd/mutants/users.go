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
		"core/tasks/dispatch/kept.go",
		"(!others || now.Sub(first.since) < patience)",
		"(!others || now.Sub(first.since) < 100*patience)",
	}}}, "TestNothingStarvesBehindALongList"},
	{mutant{"a user takes the reserves of all", []change{{
		"core/consensus/ledger/reserve.go",
		"total <= t.ceiling(limit) && own <= share\n",
		"total <= t.ceiling(limit) && share >= 0\n",
	}}}, "core/consensus/ledger.TestAFullQueueHasReserves"},
}
