package control

import (
	"context"
	"net"
)

const (
	// buffered is how many connections of a user who is no administrator get full buffers.
	buffered = 16
	// frugalBuffer is the send buffer of the others. The kernel doubles it, and charges what
	// is in it to the node's control group, where the Go runtime's memory limit does not see it.
	frugalBuffer = 16 << 10
)

// Frugal reports whether a request came on one of so many connections of its user that the node
// prepares little of the answer before the client reads it.
func Frugal(ctx context.Context) bool { return callerOf(ctx).frugal }

// shrinkBuffer gives a connection a small send buffer.
func shrinkBuffer(conn net.Conn) {
	if c, ok := conn.(*net.UnixConn); ok {
		_ = c.SetWriteBuffer(frugalBuffer) // it fails only if the connection is closed
	}
}

// The sizes of the pages in which the server reads a list of tasks.
const (
	firstPage = 100
	nextPage  = 2000
)

// pageSize returns how many tasks of a list are held in memory at once.
func pageSize(ctx context.Context) int {
	if Frugal(ctx) {
		return firstPage
	}
	return nextPage
}
