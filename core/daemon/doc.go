// Package daemon runs one node on a real machine, as a loop with services. The protocols are
// in core/node. The services decide what depends on the machine, such as who a caller is. The
// simulator does not run them, so they have tests and planted bugs of their own.
//
//	             +-----------+ <-> transport <-> other members
//	(clients)    |   loop    | <-> disk, results <-> data directory
//	   |         |           | <-> executor, policy <-> runner process
//	access <---> | core/node | <-> identity
//	             +-----------+ <-- resources
//
// # Services
//
//	access      the local socket, and who may call it
//	identity    certificates, their renewal, and requests to join
//	transport   sockets, relays, and the advertised address
//	workerlink  the connections of workers, on both sides
//	disk        when a write is confirmed: group commit, audit and repair
//	results     records and outputs of ended tasks
//	retention   deleting those when they expire, or when the disk is full
//	taskfiles   the files that were sent with tasks, and their copies
//	handover    the copies of results that outlive their machine
//	inputs      the results that an attempt takes with --from
//	executor    attempts, and the runner process
//	policy      what may run here, and as whom
//	accounts    whether any member has the account of a submitter
//	resources   the machine's size and load
//	service     what they share, and their rules
//
// services.go connects them. start.go has the order in which they open; daemon.go has the order
// in which they run and end, and passes each effect to its service. member.go holds, pauses and
// rejoins a node. role.go has what differs on a worker.
//
// # One loop
//
// The loop takes one event at a time, hands it to the node with the time, and
// carries out what the node wants, in that order. It never waits for anything
// but the next event or a processor: sockets are written without blocking, once for the output
// of several events (stream.Pool.Flush); everything slower
// goes through a mailbox to a goroutine of its own. So nothing that the node
// owns is behind a lock, and a stuck disk, peer, client or log holds up only
// itself.
//
// Events come over one bounded queue. When it is full, whoever can be held up
// is (streams, clients, the disk's own reports), and datagrams are dropped, as
// an overloaded network would. Each sender of datagrams has a share of the queue
// (datagrams.go). What it sends beyond that may wait behind other events and ticks.
//
// A tick comes at Node.Next. Mail that was there before it is read first: a
// process that was paused, or whose machine was, must not judge others by the
// silence of its own ears. Go's timers stand still during a suspend while the
// node's clock goes on (CLOCK_BOOTTIME); no sleep is longer than five seconds.
//
// # The data directory
//
// The package on the right describes the entry.
//
//	id, instance, checkpoint, lock   the node's identity and starts      core/consensus/store
//	wal/, snap/, journal/            log, snapshots, journal of tasks    core/consensus/store
//	aside-N/, before-N/              from before a leave or a recovery   core/consensus/store
//	history.db, history.mark         ended tasks, and events             core/consensus/history
//	history.db.damaged               the history before a repair         core/consensus/history
//	pki/, aside-pki-N/               keys and certificates; old ones     core/trust/pki
//	joining/                         a join that is not complete         core/enroll
//	blobs/                           files sent with tasks               core/files/blobs
//	deletions                        those that workers have missed      core/daemon/taskfiles
//	results/                         copies of other machines' results   core/daemon/handover
//	spool/                           the output of attempts              core/tasks/spool
//	work/                            the directories of attempts         core/tasks/workdir
//	work/*synced, work/.mount        which of them are on the disk       core/tasks/synced
//	work/spares/                     sent files for the next element     core/files/spares
//	scripts/                         scripts of running attempts         core/tasks/runnerd
//	tasks.sock, tasks.lock           of the runner process               core/tasks/runnerlink
//	address                          where members reached the node      core/daemon/transport
//	damage                           the last damage found               core/daemon/disk
//	strength                         the speed of a core                 core/daemon/resources
//	ended                            why the node last failed            commands/doctor
//	pause.lock                       held by hb join and hb init         commands/host/join_local.go
//	hb.sock                          the socket of a --dev node          core/daemon/access
//	*.part                           a file that is being written
//
// # Stopping
//
// A graceful shutdown ends the tasks, and then the runner process, and syncs their files. After ErrRestart or a
// fault, both are left to the next start. A panic while the node applies a log entry becomes
// such a fault (node.Node.Abort).
package daemon
