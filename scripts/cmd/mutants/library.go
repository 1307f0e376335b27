package main

// libraryBugs break what the Go library promises.
var libraryBugs = []bug{
	{mutant{"a function outlives its lease", []change{{
		"core/client/with_lock.go",
		"		h.cancel(ErrLockLost)\n",
		"		_ = ErrLockLost\n",
	}}}, "core/client.TestTheContextEndsBeforeTheLeaseWhenTheNodeHangs"},
	{mutant{"a state machine stores a batch twice", []change{{
		"core/consensus/fsm/apply.go",
		"b.Number <= m.Writers[i].Number:",
		"b.Number < m.Writers[i].Number:",
	}}}, "core/sim.TestReplicasApplyEachCommandOnceThroughFaults"},
	{mutant{"an older checkpoint replaces a newer", []change{{
		"core/consensus/fsm/apply.go",
		"	case !known || part.Position == m.Checkpoint.GetPosition() && !part.Rewrite:\n",
		"	case !known && false:\n",
	}}}, "core/consensus/fsm.TestOnlyACompleteNewerCheckpointOfTheSameHistoryCounts"},
	{mutant{"Read leaves an outcome open", []change{{
		"core/client/replica_queue.go",
		"r.queues.unknown.Add(1)",
		"r.queues.unknown.Add(0)",
	}}}, "core/client.TestACommandThatArrivesAfterAReadIsNotApplied"},
	{mutant{"an old program's checkpoint erases newer commands", []change{{
		"core/consensus/fsm/apply.go",
		"part.Version < replaced.Version():",
		"false:",
	}}}, "core/consensus/fsm.TestNoCheckpointReplacesANewerVersion"},
	{mutant{"a node that lags resets a replica", []change{{
		"core/node/replicas/replicas.go",
		"env.Commit.ReadFor(w.ID, func() { env.Clients.Reply(w.ID, w.page()) })",
		"env.Clients.Reply(w.ID, page)",
	}}}, "core/sim.TestReplicasApplyEachCommandOnceThroughFaults"},
}
