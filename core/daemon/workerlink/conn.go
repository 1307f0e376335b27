package workerlink

import (
	"context"
	"io"
	"log"
	"net/http"
	"time"

	"hb/core/daemon/service"
	"hb/core/files/transfer"
	"hb/core/node"
	"hb/netutil/stream"
)

// What a connection is for.
const (
	forSession = 's'
	forOutput  = 'o'
	forBlobs   = 'b'
	forCall    = 'c'
	forTunnel  = 't'
)

const (
	// openTimeout is how long a worker may take to say what it wants.
	openTimeout = 10 * time.Second
	// idleTimeout is after how long a worker closes a connection that it does not use. A member
	// waits three times as long.
	idleTimeout = 20 * time.Second
	// writeTimeout ends a connection whose other side does not read.
	writeTimeout = time.Minute
)

// Deliver passes an event to the node, and calls done once that has handled it. It returns false
// if the node has ended.
type Deliver func(ev node.Event, done func()) bool

// serveHTTP serves calls until the node ends.
func serveHTTP(env service.Env, calls *stream.Calls, h http.Handler, writeTimeout time.Duration) {
	server := &http.Server{
		Handler: h, ConnContext: stream.WithCaller, MaxHeaderBytes: 256 << 10,
		ReadHeaderTimeout: idleTimeout, IdleTimeout: idleTimeout, WriteTimeout: writeTimeout,
		ErrorLog: log.New(io.Discard, "", 0), // the caller reports errors
	}
	transfer.Compress(server)
	env.Go(func() {
		defer context.AfterFunc(env.Context, func() { _ = server.Close() })()
		_ = server.Serve(calls)
	})
}
