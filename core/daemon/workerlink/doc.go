// Package workerlink has the connections between workers and members. A member has a [Hub], and a
// worker an [Uplink] in place of package transport.
//
// Only workers dial. After the TLS handshake for pki.ProtoWorker a worker sends nine bytes: what
// the connection is for, and a number, big-endian.
//
//	's'  frames in both directions
//	'o'  frames with output, from the worker
//	'b'  HTTP, with which the worker reads blobs and inputs, and hands over results
//	'c'  HTTP, with which the member reads a task's files; the number is that of its call
//	't'  a tunnel to the port of another member; the number is its ID
//
// # Ways to a member
//
// A member's address only names it. The Uplink races the ways that may lead there (ways.go,
// dial.go): the address itself, the seeds, the HTTP proxy, and other members. If another member
// answers, as behind a load balancer, the worker asks it for a tunnel, and begins TLS again inside
// that (tunnel.go). So the relay reads nothing, and the target sees an ordinary connection.
//
// # Shares
//
// A hub knows workers by ID and key, never by address, so several may share one. It asks the node
// for the pool of each new connection, and shares its connections, the node's queue and the slots
// for files among the pools (admit.go). A machine that the log does not have only reads its refusal.
//
// Goroutines: up to three for each connection, and an HTTP server. The loop calls Hub.Send,
// Hub.Pause, Hub.Disconnect, Uplink.SendFrame, Uplink.SetContacts and Uplink.AnswerCall.
package workerlink
