package main

// resultBugs break the hand-over of results, or the return of a machine to its attempts.
var resultBugs = []bug{
	{mutant{"output: an attempt is continued by one that differs", []change{{
		"core/client/follow_attempts.go",
		"o.differs = sumsDiffer || ",
		"o.differs = sumsDiffer && ",
	}}}, "core/client.TestResumedOutputIsWholeOnlyIfItIsThatOfTheLastAttempt"},
	{mutant{"output: the memory drops what a reader lacks", []change{{
		"core/tasks/spool/overflow.go",
		"if s.audience.lacks(place) && len",
		"if false && len",
	}}}, "core/tasks/spool.TestAReaderGetsAllOutputWithoutADisk"},
	{mutant{"results: an attempt ends before its hand-over", []change{{
		"core/tasks/runner/attempt.go",
		"\tcase a.mustSend(r):\n\t\tm.beginSending(now, a, r)\n",
		"",
	}}}, "TestWorkersBesideALiar"},
	{mutant{"results: a restart skips the hand-over", []change{{
		"core/tasks/runner/handover.go",
		"\tintent.Replicate = true\n",
		"",
	}}}, "TestAHandOverOutlastsTheWorkersRestart"},
	{mutant{"results: one member keeps the only copy", []change{{
		"core/files/copies/roster.go",
		"return quota{copies: Wanted(members, voters)}",
		"return quota{copies: 1}",
	}}}, "core/daemon/handover.TestEveryMemberGivesTheFilesThatFetchNamed"},
	{mutant{"results: a damaged copy is read", []change{{
		"core/daemon/handover/archive/file.go",
		" || binary.BigEndian.Uint32(stored[length:]) != blockSum(f.fence, block, data) {",
		" {",
	}}}, "core/daemon/handover.TestAReaderGoesOnWithAnotherCopyAndRepairReplacesTheDamagedOne"},
	{mutant{"results: a worker uploads those of another", []change{{
		"core/node/workers/calls.go",
		" && core.NodeID(a.Node) == q.Worker && a.Result == nil",
		" && a.Result == nil",
	}}}, "core/node/workers.TestAWorkerHandsOverOnlyTheResultsOfItsOpenAttempts"},
	{mutant{"results: one pool takes the whole disk", []change{{
		"core/files/copies/budget.go",
		"return room / 2",
		"return room",
	}}}, "core/daemon/handover.TestOnePoolLeavesRoomForTheOthers"},
	{mutant{"return: the machine's attempts are killed", []change{{
		"core/tasks/dispatch/grants/report.go",
		"tr.killStrays(h, tr.resumeHeld(now, h, report))",
		"tr.killStrays(h, report.Fences)",
	}}}, "TestAnOutageCostsNoWork"},
	{mutant{"return: a late result never counts", []change{{
		"core/consensus/ledger/resume.go",
		"return r.Good() || m.State == directory.Up && m.Row.Instance == a.Instance",
		"return m == nil",
	}}}, "TestAnOutageCostsNoWork"},
	{mutant{"return: the machine gets its task anew", []change{{
		"core/tasks/dispatch/grants/resume.go",
		"\th.Returning = true\n\ttr.returns.waits = append(tr.returns.waits, returnWaiter{h, now.Add(ReturnWait)})\n",
		"",
	}}}, "TestAnOutageCostsNoWork"},
	{mutant{"return: an attempt under a key comes back", []change{{
		"core/consensus/ledger/resume.go",
		" && t.Spec.Repeatable() && !inTurns(t)",
		" && !inTurns(t)",
	}}}, "TestWhatRulesOutAReturn"},
	{mutant{"return: an eviction is forgotten", []change{{
		"core/consensus/ledger/members.go",
		"return a.Node == m.Row.Id })",
		"return false })",
	}}}, "TestWhatRulesOutAReturn"},
	{mutant{"return: a late result overrules a newer grant", []change{{
		"core/consensus/ledger/resume.go",
		"if a == nil || a.Fence != fence || r.Lost || r.Cancelled || r.Unstarted {",
		"if a == nil || r.Lost || r.Cancelled || r.Unstarted {",
	}}}, "core/consensus/ledger.TestOnlyTheLastAttemptOfAQueuedTaskComesBack"},
	{mutant{"return: an attempt comes back after a restore", []change{{
		"core/consensus/ledger/state.go",
		"\ts.voidSuspended(func(*wire.Attempt) bool { return true })\n",
		"",
	}}}, "core/consensus/ledger.TestWhatVoidsASuspendedAttempt"},
}
