// Package core is the vocabulary that all of hb shares, and this comment is
// the map of the house.
//
// hb turns a number of Linux machines into one cluster. Every protocol in it
// is a pure state machine
//
//	Step(now core.Instant, event) []effect
//
// without goroutine, socket, file, clock, global random source, logger or lock
// inside, and none of its effects depends on the order of a map. Time comes as
// an argument, randomness as a seeded generator at construction, a log line is
// an effect. What promises something leaves only after what it promises is on
// disk. Two drivers run the same machines: core/daemon on real sockets and
// disks, core/sim on virtual ones, from a seed.
//
// # Floors
//
// Imports point down, never up, and never sideways but where the table says so.
//
//	floor 0   core        IDs, Instant, Status, Load, Fault
//	          cron        when a cron line is due
//	          metric      figures, in the text format of Prometheus
//	          agenda      what happens in virtual time, and when
//	          wire        every message, log command and disk record, to bytes and back
//	          textfile    files as people save them
//	          bundle      files and directories as one stream, and back
//	          delta       such a stream as its difference from earlier ones
//	          replace     replaces a file: whole, synced, with its ACL and attributes
//	          fetch       where the results of a task go on the user's machine, and how
//	          space       the blocks and inodes of a disk, and the log's reserve
//	          items       what the elements of a task are for: a line each
//	          hostlist    lists of machines as people write them: web[01-20],db1
//	          alloctest   what decoders may allocate, for their tests
//	          quorum      whether voters have a majority over broken links
//	floor 1   member      the membership table: which evidence overrides which
//	          detect      the contract of failure detectors; detect/swim and others fulfil it
//	          agree       which silent members the log shall call down, and when
//	          spread      which news rides on which packet, and how often
//	          membership  table, detector and spreading composed: the weak view as one machine
//	          linkprobe   round-trip time, loss and packet sizes of the link to a member
//	          discover    beacons, seeds, joining
//	          seal        datagrams that only members read, and only members made
//	          route       which path a stream takes: direct, dialled back, or through a relay
//	          health      whether a member can work; how many voters may fail
//	          replog      election and log: the raft engine as one machine; voters; catch-up
//	          ledger      what the log means: directory, tasks; snapshots
//	          dispatch    which member gets which task
//	          timetable   which schedules are due
//	          events      what a node has seen happen, and where some of it is missing
//	          clocks      whose wall clock disagrees with most voters
//	          lock        the leases of locks, at the clients' end and at the leader's
//	          hold        when the work under a lock starts and stops
//	          rolling     whose turn is next, of the members that a task goes over
//	          runner      the life of the tasks on this machine
//	          supervise   how long their processes may run, with or without a daemon
//	floor 2   node        all of them as one machine; Event, Effect, Request
//	floor 3   store       write-ahead log and snapshots on a small file system interface
//	          recovery    what is left of a log whose majority is gone; snapshots taken away
//	          history     the records of ended tasks, and events, on disk
//	          api         the JSON types of the local HTTP API
//	          lease       the requests with which a holder takes, renews and releases a lock
//	          client      the Go library for that API; the command line uses it too
//	          control     the server of that API
//	          config      TOML to a checked Config
//	          pki         who may be in: the cluster's authority, nodes' credentials, join tokens
//	          enroll      how a machine gets credentials: founding, and being let in
//	          blobs       the files of tasks, by their contents, on members' disks
//	          proc        finds and ends process trees; the watchdog
//	          runnerd     the runner process: forks tasks, keeps their output, outlives the daemon
//	floor 4   daemon      the driver for real machines
//	          holdd       the driver of hold, for real processes and addresses
//	          sim         the driver for virtual ones, and what must always hold; sim/lab
//	                      drives the weak view alone, to measure detectors, sim/balance
//	                      the dispatcher and its ledger, to measure the choice
//	above     commands    one file a subcommand; its doc.go lists the subpackages
//	          netutil     sockets and interfaces; knows nothing of core
//
// Sideways imports that are allowed, and why:
//
//	cron         → core    its complaints are Faults
//	bundle       → core      its complaints are Faults
//	delta        → core      its errors are Faults
//	replace      → core      its complaints are Faults
//	fetch        → core, bundle, items, replace    it writes what bundles bring, for each line
//	quorum       → core      voters are NodeIDs
//	wire         → core      datagrams carry its IDs, statuses and load
//	detect       → member    evidence is about rows of the table
//	detect/swim  → detect, detect/relay, member    it fulfils the contract on the table
//	detect/relay → detect, member    what every detector answers, whatever its kind
//	detect/heartbeat   → detect, detect/relay, member    the machine behind the next four
//	detect/central     → detect, detect/heartbeat    a scheme for it, as the others are
//	detect/ring        → detect, detect/heartbeat    likewise
//	detect/alltoall    → detect, detect/heartbeat    likewise
//	detect/gossip      → detect, detect/heartbeat    likewise
//	detect/kinds → detect, detect/swim, detect/central, detect/ring, detect/alltoall, detect/gossip    it lists them
//	detect/detecttest  → detect, member    the laboratory that all kinds are tried in
//	spread       → member    news is rows
//	membership   → member, detect, spread    the weak view runs alone in experiments, so
//	               it is composed below node; its tests run it with detect/swim
//	dispatch     → ledger    it reads the tasks and proposes what to do next
//	timetable    → ledger    it reads the schedules and proposes what to do next
//	events       → ledger    it keeps what administrators did for as long as the ledger does
//	lock         → ledger    it reads who has a lock, and proposes the end of who fell silent
//	rolling      → ledger    it reads the tasks in turns, and proposes whose is next
//	runnerd      → proc      it ends what tasks have started
//	recovery     → store, history    it works on the data directories of nodes that do not run
//	enroll       → pki, store, config    what is founded or let in is kept on disk, under a
//	               name that hb.toml would take
//	lease        → api       it sends and receives those types
//	client       → api, lease, config/paths    likewise; it holds locks, and finds the socket
//	client/clienttest  → client    it returns one for each node
//	control      → api, client    it serves those types, and keeps aliases for older importers
//	control      → node, ledger    its JSON is made from the node's answers, and it
//	               names the elements of tasks
//	commands/console   → commands/render    it prints tables
//	commands/cmdline   → commands/render    it quotes command lines
//	commands/sshrelay  → commands/render    likewise
//	commands/live      → commands/console, commands/render    it prints
//	commands/follow    → commands/console, commands/render    it prints
//	commands/simulate  → commands/console, commands/render, commands/chart    it prints and plots
//	commands/check     → commands/render, commands/doctor/judge    it shares limits with hb doctor
//	commands/probe     → commands/console, commands/render, commands/doctor    it samples members as that does
//	commands/top       → commands/console, commands/render, commands/live, commands/doctor/judge    it is a live view
//	commands/web       → commands/render, commands/check, commands/probe, commands/doctor/judge    it shows their findings
//
// # Where to look
//
// `hb X` is commands/x.go; it calls client; control turns the request into
// a node.Request; node answers with a node.Reply. Which bytes are a ping:
// wire/datagram.go. Where a suspicion is refuted: detect/refute.go. What a
// log command means: ledger/apply.go. What is on disk: store/doc.go. What the
// process that runs the tasks is told, and answers: ToRunner in wire/hb.proto.
package core
