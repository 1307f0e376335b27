// Package proc finds and ends process trees: a process and everything that it has
// started, whatever its process group, session or cgroup is by now.
//
// A Tree describes such processes by their cgroup, where one can be had, and by
// their ancestry and environment, which works everywhere.
//
// Package program, below, finds the commands that such a tree begins with.
//
// # The watchdog
//
// A process cannot end a tree once it is itself killed or stopped. So it leaves that
// to a watchdog: this program once more, started with Word as its first argument, in
// a session of its own. The watchdog kills the tree when its owner dies or a
// deadline passes. A timer of the kernel wakes a watchdog that is stopped.
//
// Start runs a command as the child of a watchdog, which is the subreaper of all
// descendants. Guard sets a watchdog over processes that the caller starts itself.
//
// The command of a service may put itself in the background, as with Type=forking in
// systemd.service(5). The watchdog then treats its daemons as it did the command: they get
// the signals, and the rest of the tree ends when the last of them has.
//
// If the watchdog alone is killed, its owner ends the tree. If both are killed at
// once, the kernel kills the process groups of the command of Start and of the daemons
// that have taken its place, but other processes run on. A frozen or suspended machine
// runs no watchdog either.
// Work that is handed to another daemon, such as systemd or Docker, is not part of
// any tree.
package proc
