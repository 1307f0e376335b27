// Package fetch brings what tasks have left in their directories to the user's machine.
//
//	plan.go        where each result goes; pure
//	catalog.go     what another task takes of them with --from; pure
//	decide.go      whether it may replace the file that is there; pure
//	moved.go       whether that file has come there with a directory or link
//	session.go     one run of a command that fetches: asks for results, and tells the user
//	transfer.go    one bundle, on its way into the file system
//	arrival.go     one file of it
//	repetition.go  the removal of what an earlier run of the line has left; journal/ lists that
//	shared.go      how a result that was there already is kept from that removal
//	group.go       which files are synced together
//	opendir.go     the directory of that file
//	sender.go      what a task or a worker must not decide
//	scope.go       whether a symbolic link stays within the targets
//
// A Plan is what --fetch and --exclude say. It is stored with the task, so that a later fetch,
// or that of a retry, finds the same places.
//
// Each file replaces the old one by package replace. Symbolic links are followed in the
// destination that the user has typed, and never below it. A link from a task is created only if
// it stays within the targets of that task, so no sequence of fetches writes outside their targets.
// A file that cannot be had or written does not keep the others from arriving.
package fetch
