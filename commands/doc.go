// Package commands is the command line of hb: one file a command.
//
// A file declares its command, with the flags and the text for the manual. Its action turns
// the flags into options, calls hb/core/client or a subpackage, and prints.
//
//	app.go      the list of commands, and Main
//	call.go     what one run of a command has: output, client, deadline
//	stream.go   --count, --for, --no-reconnect, and watching
//	help.go     help on the terminal; the man pages are made of the same words
//
// Subpackages that the commands share:
//
//	cmdline     parses and completes command lines
//	console     streams, progress bars, signals and exit codes
//	render      tables, JSON, and numbers as text
//	live        views that update themselves on a terminal
//	follow      the output and exit codes of tasks
//	chart       plots
//	sshrelay    the transport of --via
//
// The subpackages check, doctor, probe, schedule, simulate, top and web do the work of the
// commands with those names.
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
