package control

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/client"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/netutil/nettest"
)

// serveAtMost serves a limited number of connections in memory.
func serveAtMost(t *testing.T, most int, h http.Handler) *nettest.MemoryListener {
	l := nettest.ListenInMemory()
	s := &http.Server{Handler: h}
	limited := Limit(s, l, most, nil)
	go s.Serve(limited)
	t.Cleanup(func() { s.Close() })
	return l
}

// request opens a connection, says something, and gives the status line.
func request(t *testing.T, l *nettest.MemoryListener, text string) (net.Conn, *bufio.Reader) {
	t.Helper()
	conn, err := l.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	io.WriteString(conn, text)
	return conn, bufio.NewReader(conn)
}

func TestOneClientTooManyIsToldToTryAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const most = 3
		b := backend(func(r node.Request) []node.Reply {
			if _, is := r.(status.FollowEvents); is {
				return []node.Reply{{}} // begins a stream, and breaks it off at its end
			}
			if _, is := r.(tasks.Wait); is {
				return last(exampleTask())
			}
			return last(status.MembersView{})
		})
		hold := make(chan struct{})
		l := serveAtMost(t, most, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/hold" {
				fmt.Fprintln(w, "begun")
				http.NewResponseController(w).Flush()
				<-hold
				return
			}
			adminServer(b).ServeHTTP(w, r)
		}))
		var first net.Conn
		for range most {
			conn, in := request(t, l, "GET /hold HTTP/1.1\r\nHost: hb\r\n\r\n")
			if status, err := in.ReadString('\n'); err != nil || !strings.Contains(status, "200") {
				t.Fatalf("%q, %v", status, err)
			}
			if first == nil {
				first = conn
			}
		}
		c := client.New()
		c.Dial = l.Dial
		defer c.Close()
		if _, err := c.Members(t.Context()); err != nil {
			t.Fatalf("a short request to a full node: %v, want it served", err)
		}
		followed := make(chan error)
		go func() {
			_, err := c.WaitTaken(t.Context(), taskID(exampleTask().Id))
			followed <- err
		}()
		_, err := c.Keys(context.Background())
		var fault *core.Fault
		if !errors.As(err, &fault) || fault.Code != core.CodeBusy {
			t.Fatalf("the fourth client got %v", err)
		}
		synctest.Wait()
		close(hold)
		first.Close()
		if err := <-followed; err != nil {
			t.Fatalf("a client that follows a task: %v, want it only delayed", err)
		}
		synctest.Wait()
		if _, err := c.Members(t.Context()); err != nil {
			t.Fatalf("after the others had gone: %v", err)
		}
	})
}

func TestAFullNodeServesShortRequestsAndThenSaysThatItIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const most, short, beyond = 128, 128 / briefShare, 100
		l := serveAtMost(t, most, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-time.After(5 * time.Second) }))
		for range most {
			request(t, l, "GET /hold HTTP/1.1\r\nHost: hb\r\n\r\n")
		}
		statuses := make(chan string)
		for range short + beyond {
			go func() {
				_, in := request(t, l, "GET /v1/status HTTP/1.1\r\nHost: hb\r\n\r\n")
				answer, _ := io.ReadAll(in) // it is empty after a hang-up
				status, _, _ := strings.Cut(string(answer), "\r")
				statuses <- status
			}()
		}
		got := map[string]int{}
		for range short + beyond {
			got[<-statuses]++
		}
		if want := map[string]int{"HTTP/1.1 200 OK": short, "HTTP/1.1 429 Too Many Requests": beyond}; !maps.Equal(got, want) {
			t.Errorf("the answers are %v, want %v", got, want)
		}
	})
}

// named is a connection of somebody with a right.
type named struct {
	net.Conn
	caller Caller
}

func (named) Close() error                     { return nil }
func (named) Write(p []byte) (int, error)      { return len(p), nil }
func (named) SetWriteDeadline(time.Time) error { return nil }

// queueing are connections that wait to be accepted.
type queueing struct {
	net.Listener
	conns chan net.Conn
}

func (q queueing) Accept() (net.Conn, error) {
	if conn, more := <-q.conns; more {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// One user with a thousand idle connections must not keep the others out, and least
// of all root.
func TestNobodyTakesThePlacesOfAll(t *testing.T) {
	const most = 64
	q := queueing{conns: make(chan net.Conn, 10*most)}
	l := Limit(&http.Server{Handler: http.NotFoundHandler()}, q, most, func(conn net.Conn) Caller { return conn.(named).caller })
	come := func(who string, right Right, n int) (got []net.Conn) {
		for range n {
			q.conns <- named{caller: Caller{Right: right, Who: who}}
		}
		q.conns <- named{caller: Caller{Right: Admin, Who: "last"}} // so that Accept returns
		for {
			conn, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			if c := conn.(*limitedConn); c.caller.Who == "last" {
				if c.place == spare {
					t.Fatalf("after %s there is no place for root", who)
				}
				c.Close()
				return got
			} else if c.place != spare {
				got = append(got, c)
			}
		}
	}
	hog := come("user 1", Submit, 5*most)
	if len(hog) != most*3/4 {
		t.Errorf("one user has %d of %d places", len(hog), most)
	}
	if other := come("user 2", Read, 2*most); len(other) != most/8 {
		t.Errorf("another has %d", len(other))
	}
	if stranger := come("user 3", Nothing, most); len(stranger) != 0 {
		t.Errorf("who may nothing has %d", len(stranger))
	}
	for _, conn := range hog {
		conn.Close()
		conn.Close()
	}
	if again := come("user 2", Submit, most); len(again) != most*3/4-most/8 {
		t.Errorf("when the first has gone the other gets %d more", len(again))
	}
}

// deadlines notes those that a handler sets.
type deadlines struct {
	*httptest.ResponseRecorder
	read, write []time.Time
}

func (d *deadlines) SetReadDeadline(t time.Time) error  { d.read = append(d.read, t); return nil }
func (d *deadlines) SetWriteDeadline(t time.Time) error { d.write = append(d.write, t); return nil }

// A client that never sends its body, or never reads its answer, gives its place back. A
// stream may be followed for days.
func TestABodyAndItsAnswerAreHurriedAndStreamsAreNot(t *testing.T) {
	r, err := http.NewRequest("POST", "http://hb/v1/log", strings.NewReader("note"))
	if err != nil {
		t.Fatal(err)
	}
	w := &deadlines{ResponseRecorder: httptest.NewRecorder()}
	withDeadlines(whole(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if b, err := io.ReadAll(r.Body); err != nil || string(b) != "note" {
			t.Errorf("%q, %v", b, err)
		}
		if len(w.read) != 2 || w.read[0].IsZero() || !w.read[1].IsZero() || len(w.write) != 1 || !w.write[0].IsZero() {
			t.Errorf("when the handler begins the deadlines have been %v and %v", w.read, w.write)
		}
		answer(w, http.StatusOK, []byte("{}"))
	}))).ServeHTTP(w, r)
	if len(w.write) != 2 || w.write[1].IsZero() {
		t.Errorf("an answer has the deadlines %v", w.write)
	}
}

func TestAFullNodeServesWhatFindsOrCancelsATask(t *testing.T) {
	for request, want := range map[string]bool{
		"GET /v1/status": true, "GET /v1/schedules/nightly": true, "GET /v1/tasks?name=a": true, "GET /v1/tasks/t": true, "POST /v1/tasks/t/cancel": true,
		"GET /v1/tasks/t/wait": false, "GET /v1/events": false, "POST /v1/tasks": false, "POST /v1/schedules/nightly/run": false,
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := isShort(httptest.NewRequest(method, path, nil)); got != want {
			t.Errorf("%s: served %t, want %t", request, got, want)
		}
	}
}
