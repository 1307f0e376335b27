package control

import (
	"context"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/node"
)

// A heldStream is a node whose only answer is a stream that the test feeds.
type heldStream struct {
	replies chan node.Reply
	asked   chan context.Context
}

func (s heldStream) Ask(ctx context.Context, _ node.Request) <-chan node.Reply {
	s.asked <- ctx
	return s.replies
}

// askForEvents sends a request for a stream through a Unix socket.
func askForEvents(t *testing.T, version string) (heldStream, *net.UnixConn) {
	stream := heldStream{make(chan node.Reply, 2), make(chan context.Context, 1)}
	address := &net.UnixAddr{Net: "unix", Name: filepath.Join(t.TempDir(), "s")}
	l, err := net.ListenUnix("unix", address)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: NewServer(stream)}
	limited := Limit(server, l, 8, func(net.Conn) Caller { return Caller{Right: Admin} })
	go func() { _ = server.Serve(limited) }() // until Close
	t.Cleanup(func() { _ = server.Close() })
	conn, err := net.DialUnix("unix", nil, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if _, err := io.WriteString(conn, "GET /v1/events HTTP/"+version+"\r\nHost: hb\r\nConnection: close\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	return stream, conn
}

func TestAHalfClosedClientGetsTheWholeStreamUntilItHangsUp(t *testing.T) {
	stream, conn := askForEvents(t, "1.0")
	if err := conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	ctx := <-stream.asked
	select {
	case <-ctx.Done():
		t.Fatal("the half-close has ended the stream")
	case <-time.After(4 * hangUpPoll):
	}
	if err := conn.Close(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-ctx.Done():
	case <-time.After(lingerLimit / 2):
		t.Error("the stream outlives its client")
	}
}

func TestAStreamThatWasCutDoesNotEndLikeAWholeOne(t *testing.T) {
	for _, version := range []string{"1.0", "1.1"} {
		for _, cause := range []string{"none", "node", "client"} {
			stream, conn := askForEvents(t, version)
			ctx := <-stream.asked
			stream.replies <- node.Reply{Body: node.Record{Kind: "admin"}, Last: cause == "none"}
			switch cause {
			case "node":
				close(stream.replies)
			case "client":
				select { // only a half-close that comes this late counts as a hang-up
				case <-ctx.Done():
					t.Fatal("the stream has ended by itself")
				case <-time.After(promptHalfClose):
				}
				if err := conn.CloseWrite(); err != nil {
					t.Fatal(err)
				}
			}
			answer, err := io.ReadAll(conn)
			if err != nil {
				t.Fatal(err)
			}
			text := string(answer)
			looksWhole := !strings.Contains(text, `{"error":`) && (version == "1.0" || !strings.Contains(text, "chunked") || strings.HasSuffix(text, "\r\n0\r\n\r\n"))
			if want := cause == "none"; text != "" && looksWhole != want || want && !strings.Contains(text, "admin") {
				t.Errorf("HTTP/%s, cut by %s: the answer looks whole: %t\n%s", version, cause, looksWhole, text)
			}
		}
	}
}

func TestARequestThatOutlastsItsHalfClosedConnectionHasTimedOut(t *testing.T) {
	if got := faultOf(context.Canceled).Code; got != core.CodeTimeout {
		t.Errorf("got the code %d, want %d", got, core.CodeTimeout)
	}
}
