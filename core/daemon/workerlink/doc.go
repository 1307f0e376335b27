// Package workerlink has the connections between workers and members. A member has a [Hub], and a
// worker an [Uplink] in place of package transport.
//
// Only workers dial. After the TLS handshake for pki.ProtoWorker a worker sends nine bytes: what
// the connection is for, and a number, big-endian.
//
//	's'  frames in both directions
//	'o'  frames with output, from the worker
//	'b'  HTTP, with which the worker reads blobs
//	'c'  HTTP, with which the member reads a task's files; the number is that of its call
//
// A hub knows workers by ID and key, never by address, so several may share one. It asks the node
// for the pool of each new connection, and shares its connections, the node's queue and the slots
// for files among the pools (admit.go). A machine that the log does not have only reads its refusal.
//
// Goroutines: one or two for each connection, and an HTTP server. The loop calls Hub.Send,
// Hub.Pause, Hub.Disconnect, Uplink.SendFrame and Uplink.AnswerCall.
package workerlink
