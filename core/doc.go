// Package core is the vocabulary that all of hb shares: IDs, Instant, Status, Load
// and Fault. This comment is the map of the source.
//
// hb turns Linux machines into one cluster. Each of its protocols is a pure state machine
//
//	Step(now core.Instant, event) []effect
//
// without goroutines, sockets, files, clocks or global randomness. Two drivers run the
// same machines: daemon on real sockets and disks, sim on virtual ones, from a seed.
//
// # Subjects
//
// The comment of each folder lists its packages.
//
//	membership   who is there, and who is alive?
//	links        who reaches whom, and who can work?
//	consensus    who leads, and what was agreed?
//	tasks        what runs where, and when?
//	locks        who holds what?
//	files        where are a task's files?
//	trust        who may speak?
//	text         formats that people write and read
//
//	node                  all protocols as one machine, made of parts
//	worker                the machine of a node that only runs tasks
//	daemon, sim           their two drivers; sim/combine draws all options together
//	problems              what is wrong with the cluster, for all commands that show it
//	taskfiles             the files of tasks on a real member
//	api, client, control  the local HTTP API: its types, its Go library, its server
//	fetch, items, bundle, delta, metric   formats that the API's users share
//	wire, config, enroll, proc            messages, hb.toml, joining, processes
//	agenda, overload                      virtual time; slowing down when short of CPU
//	mark                                  rare branches that the simulator must reach
//	linux                                 clocks, users, control groups and systemd
//	platform                              what the Go library needs of Linux
//	retention                             deleting the results of tasks
//
// # The way of a task
//
//  1. hb submit (commands/tasks/submit.go) calls client, which speaks to control.
//  2. node/tasks checks the request, and node/commit sends it to the leader.
//  3. The leader adds the grant of tasks/dispatch, and consensus/replog commits both.
//  4. consensus/ledger applies them on every member.
//  5. The chosen member's tasks/runner records its intent; tasks/runnerd starts the process.
//  6. The result returns to the leader and into the log, and later moves to consensus/history.
//
// One hb run -- true thus takes two requests on one connection, two commits with a sync on each voter,
// and a pull of the output beside them. The runner's journal adds two syncs if the task must not run
// twice, or lasts over 20 ms. TestCostOfCommitsAndTasks in sim bounds the syncs and messages.
//
// # Where to look
//
// Which bytes are a ping: wire/datagram.go. Where a suspicion is refuted:
// membership/detect/refute.go. What a log command means: consensus/ledger/apply.go.
// What is in the data directory: daemon/doc.go. Who may import whom: scripts/tidy/layout_test.go.
package core
