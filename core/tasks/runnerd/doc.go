// Package runnerd is the runner process: the one process that forks all tasks of
// a node, keeps their output, and learns how they end. It outlives the daemon.
//
//	runner.go   the one goroutine that owns the supervisor
//	fork.go     a process, from its fork to its end
//	command.go  what is forked: the command, its environment, its directory, its user
//	lookup.go   finds its program without hanging on a dead mount
//	fuse.go     the same on a user's own FUSE mount
//	script.go   the file of a task with --script
//	oom.go      its OOM score, and kills for memory
//	limits.go   what it may use
//	attempt.go  the life of one process
//	wait.go     how long its other processes may outlive it
//	usage.go    the processor time and memory of them all
//	outlet.go   what it writes
//	family.go   everything that belongs to an attempt, however it hides
//	targets.go  which of them a cancellation or a time limit ends
//	keyring.go  its session keyring
//	guard.go    the watchdog of an attempt that has a lease
//	elder.go    an earlier runner process that still has tasks
//	hungdisk.go the other writes that hb exec does not wait for
//	read.go     how the daemon reads output
//	login.go    the home directory, limits and leftover processes of hb exec
//	work.go     what happens to the directory of an attempt at its end
//	runaway.go  stops an attempt that fills the disk
//	proc.go     processes by /proc
//
// It is a program, and exports only Main. What a daemon needs to start it and talk to it is in
// core/tasks/runnerlink. What both read or write is in core/tasks/spool, workdir and confine.
//
// What must be decided, core/tasks/supervise decides; this package carries out, for
// the daemon and for the supervisor.
//
// # One for each data directory
//
// The process holds a lock on tasks.lock in the data directory for as long as
// it lives, and listens on tasks.sock beside it. A daemon that starts connects;
// if nobody listens, it starts one. The newest daemon is the one that counts.
// If a process with another version or other Settings has attempts, the new one takes both files
// over, and relays for that one until its attempts have ended.
// Where systemd runs the daemon, the process gets a transient scope beside the service,
// for systemd removes the empty cgroups below a service that ends, and lets nothing be
// limited below one that a daemon is in.
// Unless it takes over, it first ends everything that an earlier one may have left in its
// cgroups.
//
// # Processes
//
// An attempt is a process with its own session and group, a clean environment
// and /dev/null to read. Its two pipes are read into the spool in the order in
// which output is seen; of one that ends within watchAfter, first all of stdout.
//
// It ends when all its processes have. After SIGTERM each has the whole grace time. If the
// leader exits by itself, or after a signal that went to it alone, the others get SIGTERM after
// 200 ms, filters such as a logger after proc.FilterTime, and SIGKILL when the grace time is
// over. The result counts them. If the leader has exited by itself, a time limit or a wish to
// end the attempt only sets a time for SIGKILL, and does not change the result.
// Until then the leader is not reaped, so that its group's number cannot become
// another's, and a signal never hits a stranger. Nor does its cgroup become another's
// while a signal may be on its way.
//
// Where the order says keep_children, what is left behind goes on, and outlives this
// process, unless the attempt did not end by itself. Its cgroup is apart from the
// others, so its limits still bind, and nobody clears it.
//
// The result of an attempt that did not become a process says so (Unstarted), and the ledger
// may try it on another member.
//
// No attempt gains privileges by what it executes (no_new_privs), unless its order says
// allow_setuid. Whom it runs as
// and what it may use, the daemon says (RunnerExec). Memory, processor time and
// processes are limited by its cgroup. Where that has no controller for one of them,
// the limit does not bind, and the result says so; processes are then counted by their
// user. The number of files cannot be given to a process that another program makes, so
// such an attempt begins as this program, which limits itself and then executes the
// command: about two milliseconds more.
//
// To find what a task has left behind there are three ways. Where cgroup v2 can
// be written, every attempt is born in a cgroup of its own, which only a privileged process
// can leave. Everywhere, this process is the subreaper: what loses its parent
// becomes its child, and is told apart by its session, or by its HB_FENCE; what
// has neither is ended when all attempts are over that ran when it came.
//
// If this process itself is killed, the kernel kills the leaders with it (their
// parent-death signal); the next one ends the rest by its cgroups, by process
// ID, start time and boot ID, or by HB_FENCE and HB_NODE_ID in the environment.
// All of these tell a reused number from the real one. An attempt with a lease cannot
// wait for that: a watchdog of core/linux/proc ends it when this process is killed or stopped.
package runnerd
