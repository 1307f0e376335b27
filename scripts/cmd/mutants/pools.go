package main

// poolBugs let the workers of one pool take more than their share, or keep it when they are gone.
var poolBugs = []bug{
	{mutant{"pool: a snapshot with dense records does not load", []change{{
		"core/consensus/ledger/codec.go",
		"err = wire.UnmarshalLong(head, &l)",
		"err = wire.Unmarshal(head, &l)",
	}}}, "core/consensus/ledger.TestEveryStateThatWorkersReachDecodesToItself"},
	{mutant{"pool: a snapshot changes what it holds", []change{{
		"core/consensus/ledger/past.go",
		"\t\tt.Spec = nil\n",
		"\t\tt.Spec, t.Origin = nil, \"\"\n",
	}}}, "core/consensus/ledger.TestEveryStateThatWorkersReachDecodesToItself"},
	{mutant{"pool: it takes the whole queue", []change{{
		"core/consensus/ledger/reserve.go",
		"if (Pools{s}).hasRoom(cmp.Or(origin, spec.Pool), t, own, elements+1) {",
		"if (Pools{s}).hasRoom(cmp.Or(origin, spec.Pool), t, own, MaxOpen) {",
	}}}, "core/consensus/ledger.TestPoolThatFillsTheQueueLeavesSharesToOthers"},
	{mutant{"pool: its events count against the members", []change{{
		"core/consensus/ledger/events.go",
		"o.origin = origins[ev.Subject]",
		"o.origin = origins[\"\"]",
	}}}, "core/consensus/ledger.TestTasksOfAWorkersEventsCountAgainstItsPool"},
	{mutant{"pool: it exceeds its budget for records", []change{{
		"core/consensus/ledger/trim.go",
		"overBudget := added.excess[pool] > 0 && p.overBudget(pool)",
		"overBudget := false",
	}}}, "core/consensus/ledger.TestWhatAWorkerAddsIsBoundedAndFreed"},
	{mutant{"pool: one record grows without bound", []change{{
		"core/consensus/ledger/trim.go",
		" || added.bytes > maxAddedBytes {",
		" {",
	}}}, "TestWorkersBesideALiar"},
	{mutant{"pool: a forgotten worker keeps its bytes", []change{{
		"core/consensus/ledger/trim.go",
		"if !body.Forget.GetLapsed() {",
		"if body.Forget.GetLapsed() {",
	}}}, "core/consensus/ledger.TestWhatAWorkerAddsIsBoundedAndFreed"},
	{mutant{"pool: it takes the places of all workers", []change{{
		"core/consensus/ledger/pools.go",
		" || p.enforced() && counts[pool] < limit/divisor(counts, pool)",
		" || counts[pool] < 0",
	}}}, "core/consensus/ledger.TestPoolWithAllWorkersLeavesSharesToOthers"},
	{mutant{"pool: its rolling run holds up the members", []change{{
		"core/tasks/rolling/machine.go",
		"current := currentOf[t.Spec.Pool]",
		"current := currentOf[runs[0].Spec.Pool]",
	}}}, "core/tasks/rolling.TestRunOfAPoolHoldsUpOnlyThatPool"},
	{mutant{"pool: it holds the only reservation", []change{{
		"core/tasks/dispatch/reserve.go",
		"\t\tif len(hosts[pool]) > 0 {\n",
		"\t\tif pools := p.fleet.Pools(); len(hosts[pool]) > 0 && len(p.chooser.Reservations(pools[len(pools)-1])) == 0 {\n",
	}}}, "core/tasks/dispatch.TestPoolThatKeepsItsReservationLeavesTheMembersTheirs"},
	{mutant{"pool: each invented attempt gets an order", []change{{
		"core/tasks/dispatch/grants/report.go",
		"if kills == MaxStrayKills && ",
		"if kills < 0 && ",
	}}}, "core/tasks/dispatch.TestInventedAttemptsGetFewOrdersAndAllInTurn"},
	{mutant{"pool: the dispatcher keeps workers that left", []change{{
		"core/tasks/dispatch/machine.go",
		"\t\t\tm.dropUnlisted()\n",
		"",
	}}}, "core/tasks/dispatch.TestWorkersThatLeftAreDropped"},
}
