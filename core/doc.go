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
//	          text/cron        when a cron line is due
//	          metric      figures, in the text format of Prometheus
//	          agenda      what happens in virtual time, and when
//	          wire        every message, log command and disk record, to bytes and back
//	          text/textfile    files as people save them
//	          bundle      files and directories as one stream, and back
//	          delta       such a stream as its difference from earlier ones
//	          files/replace     replaces a file: whole, synced, with its ACL and attributes
//	          fetch       where the results of a task go on the user's machine, and how
//	          files/space       the blocks and inodes of a disk, and the log's reserve
//	          items       what the elements of a task are for: a line each
//	          text/hostlist    lists of machines as people write them: web[01-20],db1
//	          wire/alloctest   what decoders may allocate, for their tests
//	          links/quorum      whether voters have a majority over broken links
//	floor 1   membership/member      the membership table: which evidence overrides which
//	          membership/detect      the contract of failure detectors; detect/swim and others fulfil it
//	          membership/agree       which silent members the log shall call down, and when
//	          membership/spread      which news rides on which packet, and how often
//	          membership  table, detector and spreading composed: the weak view as one machine
//	          links/linkprobe   round-trip time, loss and packet sizes of the link to a member
//	          membership/discover    beacons, seeds, joining
//	          trust/seal        datagrams that only members read, and only members made
//	          links/route       which path a stream takes: direct, dialled back, or through a relay
//	          links/health      whether a member can work; how many voters may fail
//	          consensus/replog      election and log: the raft engine as one machine; voters; catch-up
//	          consensus/ledger      what the log means: directory, tasks; snapshots
//	          tasks/dispatch    which member gets which task
//	          tasks/timetable   which schedules are due
//	          consensus/events      what a node has seen happen, and where some of it is missing
//	          links/clocks      whose wall clock disagrees with most voters
//	          locks/lock        the leases of locks, at the clients' end and at the leader's
//	          locks/hold        when the work under a lock starts and stops
//	          tasks/rolling     whose turn is next, of the members that a task goes over
//	          tasks/runner      the life of the tasks on this machine
//	          tasks/supervise   how long their processes may run, with or without a daemon
//	floor 2   node        all of them as one machine; Event, Effect, Request
//	floor 3   consensus/store       write-ahead log and snapshots on a small file system interface
//	          consensus/recovery    what is left of a log whose majority is gone; snapshots taken away
//	          consensus/history     the records of ended tasks, and events, on disk
//	          api         the JSON types of the local HTTP API
//	          locks/lease       the requests with which a holder takes, renews and releases a lock
//	          client      the Go library for that API; the command line uses it too
//	          control     the server of that API
//	          config      TOML to a checked Config
//	          trust/pki         who may be in: the cluster's authority, nodes' credentials, join tokens
//	          enroll      how a machine gets credentials: founding, and being let in
//	          files/blobs       the files of tasks, by their contents, on members' disks
//	          proc        finds and ends process trees; the watchdog
//	          tasks/runnerd     the runner process: forks tasks, keeps their output, outlives the daemon
//	floor 4   daemon      the driver for real machines
//	          commands/holdd       the driver of hold, for real processes and addresses
//	          sim         the driver for virtual ones, and what must always hold; sim/lab
//	                      drives the weak view alone, to measure detectors, sim/balance
//	                      the dispatcher and its ledger, to measure the choice
//	above     commands    one file a subcommand; its doc.go lists the subpackages
//	          netutil     sockets and interfaces; knows nothing of core
//
// Sideways imports that are allowed, and why:
//
//	text/cron         → core    its complaints are Faults
//	bundle       → core      its complaints are Faults
//	delta        → core      its errors are Faults
//	files/replace      → core      its complaints are Faults
//	fetch        → core, bundle, items, files/replace    it writes what bundles bring, for each line
//	links/quorum       → core      voters are NodeIDs
//	wire         → core      datagrams carry its IDs, statuses and load
//	membership/detect       → membership/member    evidence is about rows of the table
//	membership/detect/swim  → membership/detect, membership/detect/relay, membership/member    it fulfils the contract on the table
//	membership/detect/relay → membership/detect, membership/member    what every detector answers, whatever its kind
//	membership/detect/heartbeat   → membership/detect, membership/detect/relay, membership/member    the machine behind the next four
//	membership/detect/central     → membership/detect, membership/detect/heartbeat    a scheme for it, as the others are
//	membership/detect/ring        → membership/detect, membership/detect/heartbeat    likewise
//	membership/detect/alltoall    → membership/detect, membership/detect/heartbeat    likewise
//	membership/detect/gossip      → membership/detect, membership/detect/heartbeat    likewise
//	membership/detect/kinds → membership/detect, membership/detect/swim, membership/detect/central, membership/detect/ring, membership/detect/alltoall, membership/detect/gossip    it lists them
//	membership/detect/detecttest  → membership/detect, membership/member    the laboratory that all kinds are tried in
//	membership/spread       → membership/member    news is rows
//	membership   → membership/member, membership/detect, membership/spread    the weak view runs alone in experiments, so
//	               it is composed below node; its tests run it with detect/swim
//	tasks/dispatch     → consensus/ledger    it reads the tasks and proposes what to do next
//	tasks/timetable    → consensus/ledger    it reads the schedules and proposes what to do next
//	consensus/events       → consensus/ledger    it keeps what administrators did for as long as the ledger does
//	locks/lock         → consensus/ledger    it reads who has a lock, and proposes the end of who fell silent
//	tasks/rolling      → consensus/ledger    it reads the tasks in turns, and proposes whose is next
//	tasks/runnerd      → proc      it ends what tasks have started
//	consensus/recovery     → consensus/store, consensus/history    it works on the data directories of nodes that do not run
//	enroll       → trust/pki, consensus/store, config    what is founded or let in is kept on disk, under a
//	               name that hb.toml would take
//	locks/lease        → api       it sends and receives those types
//	client       → api, locks/lease, config/paths    likewise; it holds locks, and finds the socket
//	client/clienttest  → client    it returns one for each node
//	control      → api, client    it serves those types, and keeps aliases for older importers
//	control      → node, consensus/ledger    its JSON is made from the node's answers, and it
//	               names the elements of tasks
//	commands/console   → commands/render    it prints tables
//	commands/cmdline   → commands/render    it quotes command lines
//	commands/sshrelay  → commands/render    likewise
//	commands/live      → commands/console, commands/render    it prints
//	commands/follow    → commands/console, commands/render, commands/holdd    it prints, and asks for the terminal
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
// wire/datagram.go. Where a suspicion is refuted: membership/detect/refute.go. What a
// log command means: consensus/ledger/apply.go. What is on disk: consensus/store/doc.go. What the
// process that runs the tasks is told, and answers: ToRunner in wire/hb.proto.
package core
