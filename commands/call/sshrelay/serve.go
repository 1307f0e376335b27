package sshrelay

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"sync"

	"github.com/hashicorp/yamux"

	"hb/core"
	"hb/core/client"
)

// stdio is standard input and output as one stream.
type stdio struct {
	io.ReadCloser
	io.Writer
}

// pipe copies in both directions until both have ended, or ctx has. The peers see an error as
// the end of their connection.
func pipe(ctx context.Context, a, b net.Conn) {
	closeBoth := func() { _, _ = a.Close(), b.Close() }
	defer closeBoth()
	defer context.AfterFunc(ctx, closeBoth)()
	var ways sync.WaitGroup
	for _, way := range [][2]net.Conn{{a, b}, {b, a}} {
		ways.Go(func() {
			_, _ = io.Copy(way[0], way[1])
			_ = way[0].Close() // after a mere half-close, the node would go on serving a client that has gone
		})
	}
	ways.Wait()
}

// Serve is the remote end of a Tunnel. It connects each stream on the standard input and
// output to the node of cl, until the other end closes.
func Serve(ctx context.Context, cl *client.Client) error {
	first, err := cl.Connect() // whoever cannot be let in is told so at once
	if err != nil {
		return err
	}
	if err := first.Close(); err != nil {
		return err
	}
	if _, err := fmt.Fprintln(os.Stdout, relayGreeting); err != nil {
		return err
	}
	session, err := yamux.Server(stdio{os.Stdin, os.Stdout}, relayOptions())
	if err != nil {
		return core.Faultf(core.CodeInternal, "%v", err)
	}
	defer session.Close()
	for {
		stream, err := session.Accept()
		if err != nil {
			return nil // whoever asked has gone
		}
		go func() {
			conn, err := cl.Connect()
			if err != nil {
				_ = stream.Close() // as a node that goes away does
				return
			}
			pipe(ctx, stream, conn)
		}()
	}
}
