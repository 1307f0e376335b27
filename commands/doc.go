// Package commands is the command line of hb. It has the list of commands (app.go), the help and
// the completion. Its tests run the scripts in testdata/commands. Other tests
// of a command are in its subject.
//
// The commands are in subjects, one file a command. A file declares the flags and the text of the
// manual. Its action turns the flags into options, calls hb/core/client, and prints. The subjects
// follow the groups of hb help:
//
//	host       Start a cluster: init, join, token, node
//	demo       Start a cluster: demo
//	tasks      Run tasks: run, submit, tasks, logs, fetch, copy, schedule
//	cluster    See what happens: members, leader, status, top, web, events, wait
//	locks      Coordinate programs: lock
//	values     Coordinate programs: set, get, unset
//	maintain   Maintain members: drain, resume, tag, leave, forget, voters, keys
//	inspect    Find and fix problems: check, doctor, probe, report, log
//
// The commands snapshot and recover are in host, because only that subject may change a node's
// data directory and keys. Of the rarely needed commands, config is in host, simulate is in demo,
// and the others are in this package.
//
// The subjects share these packages:
//
//	call      one invocation of a command: arguments, output, client, timeouts
//	cmdline   parses and completes command lines
//	console   streams, progress bars, live views, signals and exit codes
//	render    tables, JSON, and numbers as text
//	doctor    examines this machine and its network
//	guide     finds a guide of the manual, and renders it as text
//	manual    generates the pages of the manual, in its tests
//
// Only package main imports this one:
//
//	entry   starts hb, or says that it needs Linux
//
// Only tests import these:
//
//	fakenode   a node without a cluster, which gives any answer that a test needs
//	apptest    runs hb as a process, with pipes or on a terminal
//
// # The library's traps
//
// urfave/cli stops reading flags at the first argument, prints usage errors on
// stdout, and exits oddly on unknown commands. So the command line is taken
// apart in cmdline, by the flags that are declared to the library, and put
// together again in the one order that the library reads well: flags, "--",
// arguments. The library then sets the flags and finds the command.
//
// Arguments behind the user's own "--" (the words of a task) keep theirs, so
// that a command can tell them from its own.
package commands
