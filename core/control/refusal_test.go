package control

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/node"
	"hb/netutil/nettest"
)

// serveStuckNode serves a node that never answers, with room for one client.
func serveStuckNode(t *testing.T, caller Caller) *nettest.MemoryListener {
	l := nettest.ListenInMemory()
	s := &http.Server{Handler: NewServer(backend(func(node.Request) []node.Reply { return nil }))}
	first := true
	limited := Limit(s, l, 1, func(net.Conn) Caller {
		if first {
			first = false
			return Caller{Right: Admin}
		}
		return caller
	})
	go func() { _ = s.Serve(limited) }() // until Close
	t.Cleanup(func() { _ = s.Close() })
	return l
}

// statusLine returns the first line of an answer, or the error that came instead.
func statusLine(in *bufio.Reader) string {
	line, err := in.ReadString('\n')
	if err != nil {
		return err.Error()
	}
	_, _ = in.Discard(in.Buffered()) // it cannot fail
	return strings.TrimSpace(line)
}

func TestEveryRouteChecksTheRightBeforeItWaits(t *testing.T) {
	for pattern, route := range (server{}).routes() {
		for _, scene := range []string{"a full node", "a body that does not come", "a task that the node cannot look up"} {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { <-time.After(time.Second) }) // net/http lingers after a body that it has not read
				caller := Caller{Right: route.right - 1, Who: "user 1000", Name: goesBy("bob")}
				var wantWait time.Duration
				head := strings.NewReplacer("{id}", taskID(exampleTask().Id), "{name}", "x").Replace(pattern) + " HTTP/1.1\r\nHost: hb\r\n"
				switch scene {
				case "a body that does not come":
					head += "Content-Length: 100\r\n"
				case "a task that the node cannot look up":
					wantWait = titleWait
					caller.TaskOf = func() string {
						<-t.Context().Done()
						return ""
					}
				}
				l := serveStuckNode(t, caller)
				admin, _ := request(t, l, "GET /v1/keys HTTP/1.1\r\nHost: hb\r\n\r\n")
				if scene != "a full node" {
					_ = admin.Close() // a pipe closes without an error
				}
				synctest.Wait()
				start := time.Now()
				_, in := request(t, l, head+"\r\n")
				got := statusLine(in)
				if waited := time.Since(start); got != "HTTP/1.1 403 Forbidden" || waited > wantWait {
					t.Errorf("%s, with %s: %q after %v, want 403 within %v", pattern, scene, got, waited, wantWait)
				}
			})
		}
	}
}

func TestARefusedClientCanSendItsBodyAndThenLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := serveStuckNode(t, Caller{Right: Submit})
		request(t, l, "GET /v1/keys HTTP/1.1\r\nHost: hb\r\n\r\n")
		for _, path := range []string{"/v1/forget", "/v1/tasks"} { // denied, and busy
			conn, in := request(t, l, fmt.Sprintf("POST %s HTTP/1.1\r\nHost: hb\r\nContent-Length: %d\r\n\r\n", path, maxBody))
			statusLine(in)
			if _, err := conn.Write(make([]byte, maxBody-1)); err != nil {
				t.Errorf("%s: sending the body: %v, want it taken", path, err)
			}
			if _, err := io.ReadAll(in); err != nil {
				t.Errorf("%s: without the body's last byte: %v, want the connection closed", path, err)
			}
		}
	})
}
