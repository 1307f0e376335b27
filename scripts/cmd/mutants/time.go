package main

// timeMutants are the planted bugs about wrong clocks and state that jumps back.
var timeMutants = []mutant{
	{"a leader goes by its own wrong clock", []change{{
		"core/links/clocks/clocks.go",
		"	j.Offset = median.offset\n",
		"	j.Offset = m.own.offset\n",
	}}},
	{"a new leader does not wait for the voters' clocks", []change{{
		"core/links/clocks/clocks.go",
		"	case m.awaitsAnswers(now, voters):\n",
		"	case false:\n",
	}}},
	{"a restore starts --once tasks again", []change{{
		"core/consensus/ledger/restore.go",
		"	doubtful := s.MayHaveRun(now)\n",
		"	doubtful := s.MayHaveRun(now)[:0]\n",
	}}},
	{"a restore takes no fences from the clock", []change{{
		"core/consensus/recovery/fence.go",
		"	return last + uint64(min(elapsed, mostElapsed)/perEntry)\n",
		"	return last\n",
	}}},
	{"a disk that was put back vouches for its journal", []change{{
		"core/node/rollback.go",
		"	return from.Instance\n",
		"	return n.self.journalSince\n",
	}}},
	{"a watcher takes older values", []change{{
		"core/watermark.go",
		"	if index < w.keys[key] {\n",
		"	if false {\n",
	}}},
}

// scriptedBugs are those that show only when a majority's clocks are wrong, or Raft has lost
// what it had committed.
var scriptedBugs = []bug{
	{mutant{"an only voter deletes by its own clock", []change{{
		"core/node/cluster/view.go",
		"v.ClusterWall()-int64(v.Clock().Doubt(v.Now()))",
		"v.ClusterWall()",
	}}}, "TestAnOnlyVotersWrongClockDeletesNothing"},
	{mutant{"a restore does not wait for leases", []change{{
		"core/consensus/ledger/state.go",
		"	s.locks.Begin(s.context(&Outcome{Fence: core.NewFence(index, 0)}), epoch, leader)\n",
		"",
	}}}, "TestANewEpochWaitsForTheLeasesOfTheOldOne"},
	// Seeds do not show this one: after a crash, a grant that the journal lacks counts as begun.
	{mutant{"a task that must not run twice starts before its intent is synced", []change{{
		"core/tasks/runner/attempt.go",
		"			if !a.early || m.diskStuck(now) && !a.isExec() {\n",
		"			if m.diskStuck(now) && !a.isExec() {\n",
	}}}, "core/tasks/runner.TestNothingStartsBeforeItsIntentIsOnDisk"},
	{mutant{"a voter overlooks that its leader contradicts it", []change{{
		"core/consensus/replog/diverged.go",
		"	if m.GetType() != raftpb.MsgApp || m.GetTerm() < l.Term() {\n",
		"	if true {\n",
	}}}, "core/consensus/replog.TestAnAppendThatContradictsACommitIsReported"},
	{mutant{"a member overlooks another digest", []change{{
		"core/node/commit/history.go",
		" && ours != theirs.Sum\n",
		" && ours != theirs.Sum && false\n",
	}}}, "TestMembersWithAnotherHistoryStop"},
	{mutant{"a node shows values while it copies the log", []change{{
		"core/node/cluster/view.go",
		"	return known && core.RaftID(m.Row.Raft) == v.Self().Raft\n",
		"	return known && m != nil\n",
	}}}, "TestANodeThatJoinsAgainShowsNoOldValues"},
	{mutant{"a schedule in the future is not rewound", []change{{
		"core/tasks/timetable/machine.go",
		"		if m.mustRewind(now, sc) {\n",
		"		if false {\n",
	}}}, "TestAScheduleWhoseLastRunLiesInTheFutureRecovers"},
	{mutant{"a second rewind makes a schedule forget the first", []change{{
		"core/consensus/ledger/rewind.go",
		"		if s.features >= core.FeaturesRewindAgain {\n",
		"		if false {\n",
	}}}, "core/tasks/timetable.TestNoTimeRunsTwiceHoweverOftenTheClockWasWrong"},
}
