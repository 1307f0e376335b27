package main

// huntBugs test the hunt: it must find each without a scenario. Many only keep work from getting done.
var huntBugs = []bug{
	{mutant{"hunt: a failed member never goes down", []change{{
		"core/node/agree.go",
		"	n.agreement.flying++\n",
		"	if down := c.GetMemberDown(); down != nil && !cluster.Graceful(down.Reason) {\n		return\n	}\n	n.agreement.flying++\n",
	}}}, hunt},
	{mutant{"hunt: a lease never expires", []change{{
		"core/locks/lock/lease.go",
		"	if k.ending != 0 {\n",
		"	end = max(end, now.Add(time.Second))\n	if k.ending != 0 {\n",
	}}}, hunt},
	{mutant{"hunt: an inherited lease never expires", []change{{
		"core/locks/lock/lease.go",
		"return led.Since",
		"return led.Since.Add(24 * time.Hour)",
	}}}, hunt},
	{mutant{"hunt: an expired lease is renewed", []change{{
		"core/locks/lock/lease.go",
		"if !known || m.keeper.leases[session].ending != 0 || core.NodeID(x.Node) != node {",
		"if !known || core.NodeID(x.Node) != node {",
	}}}, hunt},
	{mutant{"hunt: an outage gives no allowance", []change{{
		"core/node/agree.go",
		"if n.leader().ID != 0 && !n.paths.LacksQuorum() {",
		"if false {",
	}}}, hunt},
	{mutant{"hunt: the votes do not date the leases", []change{{
		"core/consensus/replog/predecessor.go",
		"if !vote.GetReject() {",
		"if false {",
	}}}, hunt},
	{mutant{"hunt: each outage renews the allowance", []change{{
		"core/membership/repair/repair.go",
		"return t.sure[i].end > began",
		"return i == len(t.sure)-1",
	}}}, hunt},
	{mutant{"hunt: a challenge gets no answer", []change{{
		"core/node/commit/late.go",
		"	pr.challenge = challenge\n	pr.sent = 0\n	p.transmit(pr)\n",
		"",
	}}}, hunt},
	{mutant{"hunt: a write that was sent is called unwritten", []change{{
		"core/node/commit/propose.go",
		"	if !pr.mayBeLogged() {\n		return p.NothingWritten()",
		"	if p.view.Leader().ID == 0 || !pr.mayBeLogged() {\n		return p.NothingWritten()",
	}}}, hunt},
	// This also skips the comparison of digests, which would repeat the read until the node has caught up.
	{mutant{"hunt: a confirmed read does not wait for the log", []change{{
		"core/node/commit/read.go",
		"q.result = result\n",
		"q.result = result\nq.apply = false\n",
	}}}, hunt},
	{mutant{"hunt: a leader without TCP stays", []change{{
		"core/node/engine.go",
		" && n.paths.StreamsBlocked()",
		" && false",
	}}}, hunt},
	{mutant{"hunt: the next attempt is read from the old offset", []change{{
		"core/node/tasks/output.go",
		"	case c.Eof, c.Error != \"\" && r.wasClosed:\n",
		"	case c.Eof && !a.Result.Good():\n		r.attempt++\n	case c.Eof, c.Error != \"\" && r.wasClosed:\n",
	}}}, hunt},
	{mutant{"hunt: a suspected worker is down", []change{{
		"core/node/workers/session.go",
		"limit = downAfter",
		"limit = suspectAfter",
	}}}, hunt},
	{mutant{"hunt: an announced restart loses tasks", []change{{
		"core/tasks/dispatch/grants/down.go",
		"return gone.Add(RestartGrace)",
		"return 0",
	}}}, hunt},
	{mutant{"hunt: the leader forgets a task's renewal", []change{{
		"core/tasks/dispatch/grants/lease.go",
		"\tg.renewed = now\n",
		"",
	}}}, hunt},
	{mutant{"hunt: a second term fires no schedule", []change{{
		"core/tasks/timetable/machine.go",
		"m.leading, m.releasing = true,",
		"m.leading, m.releasing = m.overdue == nil,",
	}}}, hunt},
	{mutant{"hunt: a task waits for memory on one machine", []change{{
		"core/tasks/dispatch/fleet/memory.go",
		"\tswitch {\n\tcase h.memory.expires != 0:\n",
		"\tswitch {\n\tcase true:\n\tcase h.memory.expires != 0:\n",
	}, {
		"core/tasks/dispatch/grants/report.go",
		"if g.lacksMemory {\n\t\t\ttr.recall(g)",
		"if g.lacksMemory {\n\t\t\tg.excused = g.reported",
	}}}, hunt},
	{mutant{"hunt: a deaf member is never dead", []change{{
		"core/membership/detect/swim/suspicion.go",
		"s.periods(maxReprieve)",
		"s.periods(1000 * maxReprieve)",
	}}}, hunt},
	{mutant{"hunt: a read joins a round that has begun", []change{{
		"core/node/commit/read.go",
		"asked := r.asked\n",
		"asked := append(r.asked, r.waiting...)\nr.waiting = nil\n",
	}}}, hunt},
	{mutant{"hunt: an inherited standby stays ready", []change{{
		"core/locks/lock/ready.go",
		"!known && !listed",
		"!known",
	}}}, hunt},
	{mutant{"hunt: a lost kill is not repeated", []change{{
		"core/tasks/dispatch/grants/repeat.go",
		"if g.held && !kill {",
		"if g.held && (!kill || g.killed) {",
	}}}, hunt},
	{mutant{"hunt: each leader renews a worker's allowance", []change{{
		"core/node/workers/awaited.go",
		"range list.GetWorkers()",
		"range list.GetWorkers()[:0]",
	}}}, hunt},
	{mutant{"hunt: no run waits for a restart", []change{{
		"core/consensus/ledger/restarts.go",
		"isRestarting(m) && !spec.SkipDown",
		"false",
	}}}, hunt},
	{mutant{"hunt: an inherited exec counts as unstarted", []change{{
		"core/tasks/dispatch/grants/tracker.go",
		"permitted: inherited",
		"permitted: false",
	}}}, hunt},
	{mutant{"hunt: unused reserved memory counts as free", []change{{
		"core/tasks/runner/memory.go",
		"min(r.UsedBytes[i], a.reserved())",
		"max(r.UsedBytes[i], a.reserved())",
	}}}, hunt},
	{mutant{"hunt: a large append is never repeated whole", []change{{
		"core/consensus/replog/probe.go",
		" && l.progress()[to].State == tracker.StateProbe {",
		" {",
	}}}, hunt},
	{mutant{"hunt: a new leader forgets suspended attempts", []change{{
		"core/tasks/dispatch/backlog.go",
		"if len(t.Attempts) > 0 {",
		"if false {",
	}}}, hunt},
	{mutant{"hunt: a new leader drops the rest of a long queue", []change{{
		"core/tasks/dispatch/backlog.go",
		"if !b.incomplete() {",
		"if len(b.hosts) == 0 {",
	}}}, hunt},
	{mutant{"hunt: a closed connection releases a remote lock", []change{{
		"core/locks/lock/client.go",
		"c.pulse.remote && (c.told != 0 || c.returned)",
		"c.pulse.remote && c.returned",
	}}}, hunt},

	// The hunt has found these once, and a scene keeps each.
	{mutant{"scene: a suspicion ripens unheard", []change{{
		"core/membership/detect/swim/gates.go",
		"if c.isOnlyOf(s.self) && c.begun >= s.gates.reached {",
		"if false {",
	}}}, "core/membership/detect/swim.TestASuspicionCountsFromWhenItCouldReachTheAccused"},
	{mutant{"scene: the leader believes a stale verdict", []change{{
		"core/node/agree.go",
		"	return n.now >= sure\n",
		"	return true\n",
	}}}, "TestAnAccuserThatWasCutOffShortensNoSuspicion"},
	{mutant{"scene: a leader without streams gives verdicts", []change{{
		"core/node/agree.go",
		"{ return !n.paths.LacksQuorum() }",
		"{ return true }",
	}}}, "TestALeaderWithoutStreamsPutsNobodyDown"},
	{mutant{"scene: unsteady accusers count", []change{{
		"core/membership/steady.go",
		"m.Steadiness(now, c.After.Accuser) == Unsteady",
		"false",
	}}}, "TestUnsteadyMembersMakeNoOtherUnsteady"},
	{mutant{"scene: the leader's backlog counts against members", []change{{
		"core/tasks/dispatch/grants/delivery.go",
		"\t\t\tg.excused = now\n",
		"\t\t\tcontinue\n",
	}}}, "TestTheCancellationOfOneElementLeavesTheOthersInTheQueue"},
	{mutant{"scene: copies join the backlog", []change{{
		"netutil/backlog/backlog.go",
		"return !mayHaveArrived, slow",
		"return mayHaveArrived && false, slow",
	}}}, "TestTheCancellationOfOneElementLeavesTheOthersInTheQueue"},
	{mutant{"scene: a task's lease waits behind the grants", []change{{
		"core/node/priority.go",
		"len(given.Fences) > 0 && ",
		"false && ",
	}}}, "TestLeasedTasksRunOnceBehindTheLeadersBacklog"},
	{mutant{"scene: the log waits behind the grants", []change{{
		"core/node/priority.go",
		"f.Yields = !body.Grant.GetSpec().GetExec()",
		"f.Yields = false",
	}}}, "TestACancellationPassesAQueueOfGrants"},
	{mutant{"scene: the grants of cancelled tasks are sent", []change{{
		"core/node/priority.go",
		"f.Withdraws = grantID(body.Kill.GetFence())",
		"f.Withdraws = 0",
	}}}, "TestACancellationPassesAQueueOfGrants"},
	{mutant{"scene: the answer to a recall waits in the queue", []change{{
		"core/node/priority.go",
		"f.Urgent = attempts.AnswersRecall()",
		"f.Urgent = false",
	}}}, "TestAMemberWhoseReportsWaitInItsQueueKeepsItsTasks"},
	{mutant{"scene: a member without a leader reports to nobody", []change{{
		"core/node/work/runner.go",
		"p.view.Leader().ID, p.orders.sender)",
		"p.view.Leader().ID, 0)",
	}}}, "TestAReplacedVoterThatLagsKeepsItsTasks"},
	{mutant{"scene: a read waits for a voter that lags", []change{{
		"core/node/frames.go",
		"Commit: body.ReadIndexed.Index,",
		"Commit: 0,",
	}}}, "TestAHungDiskFailsNoReadOfAnotherMember"},
	{mutant{"scene: a voter whose disk hangs asks only its engine", []change{{
		"core/node/state.go",
		"(!n.fitness.DiskHungLately() || n.hint.ID == n.self.ID)",
		"true",
	}}}, "TestAReplacedVoterWhoseDiskHangsTakesWrites"},
	{mutant{"scene: only a leader's time without streams is an outage", []change{{
		"core/node/agree.go",
		" && !n.paths.LacksQuorum()",
		" && !(n.leading && n.paths.LacksQuorum())",
	}}}, "TestALeaderBlamesNobodyForItsOwnTimeWithoutTCP"},
	{mutant{"scene: a client overtakes its release", []change{{
		"core/locks/lock/client.go",
		"case c.released && (",
		"case false && (",
	}}}, "core/node/locks.TestAClientThatReturnsBehindItsReleaseGetsNoLease"},
	{mutant{"scene: the leader renews what it releases", []change{{
		"core/node/locks/leases.go",
		"if p.isEnding(id) || ",
		"if ",
	}}}, "core/node/locks.TestALeaderRenewsNoSessionWhoseReleaseItHasAccepted"},
	{mutant{"scene: an expiry follows a new request", []change{{
		"core/locks/lock/lease.go",
		"case m.opt.Requested(id):",
		"case false:",
	}}}, "core/node/locks.TestAnExpiryDoesNotFollowARequestThatBeginsTheSessionAgain"},
	{mutant{"scene: no ping after a short outage", []change{{
		"core/membership/detect/swim/gates.go",
		"if p.ask == core.Never && s.deafSince(p.sent) {",
		"if false {",
	}}}, "TestLeadersThatAreUnpluggedInTurnMakeNoOtherUnsteady"},
	{mutant{"scene: the end of a proxy frees a lock", []change{{
		"core/locks/lease/driver.go",
		"want.Direct = true",
		"want.Direct = false",
	}}}, "core/client.TestTheEndOfAProxyDoesNotFreeItsClientsLock"},
}
