// Package client gives Go programs what the hb command has: the members of a cluster, locks,
// leadership, tasks and shared values. It also replicates a program's own [StateMachine].
// The command line is built on it, and hb-library(7) is its guide.
//
// A Client talks to the node on this machine over a Unix socket, with the rights of the
// program's user. A program cannot embed a node, because a node runs tasks by starting its
// own executable again. For tests, package clienttest starts one.
//
//	c, err := client.Open()
//	err = c.WithLock(ctx, "backup", backup)
//	err = c.WhileLeader(ctx, serve)
//	task, err := c.Submit(ctx, client.Job{Argv: argv, Stdin: r})
//	for event, err := range task.Follow(ctx) { ... }
//	for value, err := range c.Watch(ctx, "config") { ... }
//	for members, err := range c.WatchMembers(ctx) { ... }
//	replica, err := c.Replicate(ctx, "counter", &counter)
//
// The other methods correspond to the routes in hb-api(7), and use the types of hb/core/api.
//
// Waits and streams continue when the node restarts. Compare errors with errors.Is to
// ErrNoNode, ErrNoQuorum and the other constants, not by their text. A deadline that passes
// gives ErrTimeout, which also matches context.DeadlineExceeded, and a cancelled context gives
// context.Canceled.
//
// An error that a callback returns ends its stream and comes back unchanged. Watches answer from
// the node's own copy even while it is cut off; see [Client.RequireLeader]. The package builds
// for macOS and Windows, but holds locks and downloads files only on Linux.
//
// A Client is safe for concurrent use. This package and hb/core/api keep their exported names
// in later releases; the other packages of the module do not.
package client
