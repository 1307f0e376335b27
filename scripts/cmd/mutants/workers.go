package main

// workerBugs break the boundary between workers and members, or what a worker survives.
var workerBugs = []bug{
	{mutant{"worker: its unknown fields reach the log", []change{{
		"core/node/workers/clean.go",
		"\tm.SetUnknown(nil)\n",
		"",
	}}}, "TestWorkersBesideALiar"},
	{mutant{"worker: it learns the tasks of others", []change{{
		"core/node/workers/frames.go",
		"if !p.holds(id, body.Kill.Fence) {",
		"if false {",
	}}}, "TestWorkersBesideALiar"},
	{mutant{"worker: it reads every value", []change{{
		"core/node/workers/ask.go",
		"if !allowed(key) {",
		"if false {",
	}}}, "core/node/workers.TestSecretsAndValuesFollowTheToken"},
	{mutant{"worker: it gets the cluster key", []change{{
		"core/consensus/ledger/authority/credentials.go",
		"{ return c.Worker == nil })",
		"{ return true })",
	}}}, "core/consensus/ledger.TestWorkersAreNoMembers"},
	{mutant{"worker: it gets tasks for members", []change{{
		"core/consensus/ledger/workers.go",
		" && !spec.GetAll() && spec.GetPlace() == nil",
		"",
	}}}, "core/consensus/ledger.TestWorkersGetOnlyTheTasksThatTheirTokenAllows"},
	{mutant{"worker: it may send any frame", []change{{
		"core/node/workers/frames.go",
		"\tdefault:\n\t\treturn errNotAllowed\n",
		"\tdefault:\n\t\tp.host.HandleTaskFrame(id, e)\n",
	}}}, "core/node/workers.TestEveryFrameFromAWorkerIsRefusedUnlessListed"},
	{mutant{"worker: its certificate passes for a member", []change{{
		"core/daemon/identity/credentials.go",
		"case id.Role != role:",
		"case false:",
	}}}, "core/daemon.TestRolesPassOnlyTheirOwnProtocols"},
	{mutant{"worker: it reads every blob", []change{{
		"core/node/workers/calls.go",
		"if bytes.Equal(blob, q.Blob) {",
		"if bytes.Equal(blob, blob) {",
	}}}, "core/node/workers.TestAWorkerReadsOnlyTheBlobsOfItsGrants"},
	{mutant{"worker: it drains another machine", []change{{
		"core/node/workers/ask.go",
		"Node: uint64(s.id), On",
		"Node: q.Drain.Node, On",
	}}}, "core/node/workers.FuzzFrames"},
	{mutant{"worker: it fills the log", []change{{
		"core/node/workers/session.go",
		" || !s.entries.take(p.view.Now(), entryRate) {",
		" {",
	}}}, "core/node/workers.TestAWorkerCausesFewEntries"},
	{mutant{"worker: it joins again as a member", []change{{
		"core/consensus/ledger/workers.go",
		"known && was != pool {",
		"known && was != pool && pool != \"\" {",
	}}}, "core/consensus/ledger.TestWorkersNeverChangeTheirRoleOrDisplaceOthers"},
	{mutant{"worker: it stays connected when forgotten", []change{{
		"core/node/workers/admit.go",
		"\tp.host.Disconnect(to.ID, to.Key)\n",
		"",
	}}}, "core/node/workers.TestAForgottenWorkerIsDisconnectedAtOnce"},
	{mutant{"worker: its tunnel leads to a machine that is no member", []change{{
		"core/daemon/workerlink/tunnel.go",
		` && m.Pool == "" && m.Status != core.Left`,
		"",
	}}}, "core/daemon.TestTunnelsLeadOnlyToMembers"},
	{mutant{"worker: it opens any number of tunnels", []change{{
		"core/daemon/workerlink/tunnel.go",
		"if w.tunnels >= maxTunnels {",
		"if false {",
	}}}, "core/daemon.TestTunnelsAreBoundedAndEndWithTheirWorker"},
	{mutant{"worker: it believes whoever is at the end of a tunnel", []change{{
		"core/daemon/workerlink/dial.go",
		"if err == nil && inner.Key != t.key {",
		"if false {",
	}}}, "core/daemon.TestAWorkerTalksOnlyToTheMemberThatItWants"},
	{mutant{"worker: a new leader calls it down", []change{{
		"core/node/workers/session.go",
		"findLeader = 30 * time.Second",
		"findLeader = 0 * time.Second",
	}}}, "TestAWorkerHasTimeToFindANewLeader"},
	{mutant{"worker: each heartbeat lists the members", []change{{
		"core/node/workers/roster.go",
		"if st.Roster == has {",
		"if false {",
	}}}, "TestWorkersIdleTrafficIgnoresTheTasksOfOthers"},
	{mutant{"worker: its files land beside their target", []change{{
		"core/fetch/transfer.go",
		"if x.isFile {",
		"if false {",
	}}}, "core/fetch.FuzzASenderStaysInsideTheTarget"},
	{mutant{"worker: its link leads out of the targets", []change{{
		"core/fetch/scope.go",
		"if !s.contains(resolved) {",
		"if false {",
	}}}, "core/fetch.TestNoSequenceOfFetchesWritesOutsideItsTargets"},
	{mutant{"worker: its link leads on through a link of the user", []change{{
		"core/fetch/scope.go",
		"			if !s.contains(next) {\n				return fmt.Errorf(\"it leads to the link",
		"			if false {\n				return fmt.Errorf(\"it leads to the link",
	}}}, "core/fetch.TestNoSequenceOfFetchesWritesOutsideItsTargets"},
}
