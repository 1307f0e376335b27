// Package copies decides about the copies of files: how many are wanted, where they go, which are
// missing, what a member accepts, and when to try again. It is pure. The daemon and the simulator
// drive it, and only move bytes.
//
//	roster.go   the members, how many must have a file, and which
//	event.go    what a Machine is told, and what it asks for
//	machine.go  the Machine
//	scan.go     when it looks at all its files
//	round.go    one try to give a file its copies
//	peer.go     the requests to each member, and the pauses after failures
//	place.go    the first copies, for which a caller waits
//	rival.go    passing over a member that takes them slowly
//	release.go  passing files on before a drain or a leave
//	budget.go   what a member accepts, and what it deletes first
//	survey.go   who has which results now
//	audit.go    finding the results that no machine has any more
//
// # Kinds of files
//
// A node runs one Machine for the blobs that were sent with tasks, and one for results. A small blob
// goes to all voters, and sending it to a member that has it costs nothing. A result or a large blob
// counts on any member, also on this one, so the Machine first asks who has it. A worker counts as no
// copy: it is done when one member has taken a result.
//
// # Rounds
//
// Nobody keeps a list of the copies. Every machine that has a file works towards its quota in rounds.
// A round tries each member at most once. If it ends with too few copies, the next follows after a
// pause that doubles, until the file is deleted. Holders agree on the ranking, so they choose the
// same members without talking to each other.
//
// A Machine forgets a result that has its copies, so kept results cost neither memory nor time. It
// lists them again when the members change, and every hour.
//
// # Limits
//
// A Machine does not know which results a member that is down has. If one member departs while
// another reboots, the copies of both are replaced. Surplus copies stay until they expire.
package copies
