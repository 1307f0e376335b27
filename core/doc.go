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
//	enroll       how does a machine join?
//	problems     what is wrong with the cluster?
//
// These put the subjects together:
//
//	node     all protocols of a member as one machine; node/worker is that of a worker
//	daemon   the driver on a real machine, and its services
//	sim      the driver on virtual machines; sim/combine draws all options together,
//	         and sim/replay compares the ledger with those of the releases
//
// These are what programs and the commands use:
//
//	api, client, control                  the local HTTP API: its types, its Go library, its server
//	fetch, items, bundle, delta, metric   formats that the API's users share
//
// And these serve all others:
//
//	wire         the messages between nodes, and on disk
//	config       hb.toml
//	text         formats that people write and read
//	linux        clocks, users and processes
//	machinekit   small helpers for state machines
//
// # The way of a task
//
// On the machine where it is submitted:
//
//  1. commands/tasks/taskopt turns flags into an api.Spec, alike for all commands that make tasks.
//  2. client sends that to the local socket, and repeats it under the same ID if the node restarts.
//  3. daemon/access asks the kernel who calls, because a request could claim anything.
//  4. control checks the caller's right, and turns the JSON into a wire.Spec that names the submitter.
//  5. daemon passes the request to its loop, the only goroutine that may touch the node.
//  6. node/tasks refuses what no member may run, or what a member of the last release would misread.
//  7. node/commit sends it to the leader, also to the next one, and waits for the verdict.
//
// On the leader, and then on every member:
//
//  8. node/work runs tasks/dispatch, which chooses a machine and adds a grant to the same entry.
//  9. consensus/replog commits the entry, once daemon/disk has synced it to consensus/store on a majority.
//  10. consensus/ledger applies it. It alone judges, so that all members come to the same state.
//  11. node/workers sends the grant on if it is for a worker, which has no log. There node/worker takes it.
//
// On the machine that runs it:
//
//  12. node/work/agent.go connects the runner to the leader, alike on members and workers.
//  13. tasks/runner records its intent on disk, so that a crash cannot start a --once task twice.
//  14. daemon/taskfiles brings the task's files, which are too large for the log, and daemon/inputs those of --from.
//  15. daemon/executor/exec.go builds the wire.RunnerExec, with the secrets that the protocols never see.
//  16. daemon/policy/policy.go chooses the command and the user for it, by this machine's hb.toml.
//  17. tasks/runnerd starts the process. It is a process of its own, so that tasks outlive an upgrade.
//  18. tasks/supervise decides there when a limit or a lease ends the task, even without a daemon.
//
// And back:
//
//  19. The result returns through 17, 15, 13 and 12 to the leader. If it comes from a worker, which may
//     lie, node/workers/frames.go checks it first, like each of that worker's frames. Before a worker
//     reports, daemon/handover copies the output and files to members, because the worker may go.
//  20. consensus/ledger/attempts.go ends the task. A late result, whose grant is closed, is only noted.
//  21. daemon/results later moves the record from memory to consensus/history.
//
// One hb run -- true thus takes two requests on one connection, two commits with a sync on each voter,
// and a pull of the output beside them. The runner's journal adds two syncs if the task must not run
// twice, or lasts over 20 ms. TestCostOfCommitsAndTasks in sim bounds the syncs and messages.
//
// # Where to look
//
// Which bytes are a ping: wire/datagram.go. Where a suspicion is refuted:
// membership/detect/refute.go. What a log command means: consensus/ledger/apply.go.
// What can change a member, a credential, a lock or a value: the packages below consensus/ledger.
// What is in the data directory: daemon/doc.go. Who may import whom: scripts/tidy/layout_test.go.
package core
