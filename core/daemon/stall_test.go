package daemon

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/control"
	"hb/core/daemon/accounts"
	"hb/core/node"
	"hb/core/node/locks"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/wire"
)

// A stallRig is a loop with a manual clock behind a real socket. Requests wait in the socket until serve.
type stallRig struct {
	*looping
	t        *testing.T
	listener net.Listener
	clock    atomic.Int64
	machine  *fake
	handled  chan struct{}
}

func newStallRig(t *testing.T, step func(node.Event) []node.Effect) *stallRig {
	listener, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	r := &stallRig{t: t, listener: listener, machine: newFake(step), handled: make(chan struct{}, 1)}
	r.clock.Store(int64(time.Hour))
	r.looping = startLoopWith(t, r.machine, func(l *loop) {
		l.now = func() core.Instant { return core.Instant(r.clock.Load()) }
	})
	r.run(0)
	return r
}

// run advances the clock, and waits until the loop has read it.
func (r *stallRig) run(d time.Duration) {
	done := make(chan struct{})
	r.clock.Add(int64(d))
	r.queue.put(input{ev: node.Tick{}, done: func() { close(done) }})
	<-done
}

func (r *stallRig) post(path, body string) *net.UnixConn {
	conn, err := net.Dial("unix", r.listener.Addr().String())
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = conn.Close() })
	_, _ = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: hb\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body)
	return conn.(*net.UnixConn)
}

func (r *stallRig) serve() {
	r.accounts = accounts.New(r.env(), accounts.Options{})
	routes := control.NewServer(r.daemon)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		routes.ServeHTTP(w, request)
		r.handled <- struct{}{}
	})}
	limited := control.Limit(server, r.listener, 8, func(net.Conn) control.Caller { return control.Caller{Right: control.Admin} })
	go func() { _ = server.Serve(limited) }()
	r.t.Cleanup(func() { _ = server.Close() })
}

// changed waits for the end of a request, and reports whether the machine was asked for a change.
func (r *stallRig) changed() bool {
	await(r.t, r.handled, "the end of the request")
	r.run(0)
	for len(r.machine.told) > 0 {
		asked, _ := (<-r.machine.told).(node.Asked)
		switch asked.Body.(type) {
		case values.Set, tasks.Submit, tasks.Cancel, locks.End:
			return true
		}
	}
	return false
}

// answerLookups answers what precedes a change, and the setting of a value. It refuses all else.
func answerLookups(ev node.Event) []node.Effect {
	asked, ok := ev.(node.Asked)
	if !ok {
		return nil
	}
	reply := node.Reply{ID: asked.ID, Last: true, Body: core.Faultf(core.CodeNo, "refused")}
	switch asked.Body.(type) {
	case values.Set:
		reply.Body = values.View{}
	case locks.List:
		reply.Body = locks.ListView{}
	case tasks.Get:
		reply.Body = &wire.Task{Id: make([]byte, 16), Spec: &wire.Spec{}}
	}
	return []node.Effect{reply}
}

const setBody = `{"key":"k"}`

func TestAStallDropsChanges(t *testing.T) {
	for _, test := range []struct {
		path, body string
		release    bool
	}{
		{"/v1/values", setBody, false},
		{"/v1/tasks", `{"argv":["true"]}`, false},
		{"/v1/tasks", `{"argv":["true"],"all":true,"exec":true}`, false},
		{"/v1/tasks/" + api.MintTask().String() + "/cancel", "", true},
		{"/v1/locks/release", `{"session":"0123456789abcdef0123456789abcdef"}`, true},
	} {
		for _, stall := range []time.Duration{0, time.Minute} {
			r := newStallRig(t, answerLookups)
			_ = r.post(test.path, test.body).Close()
			r.clock.Add(int64(stall))
			r.serve()
			want := stall == 0 || test.release
			if got := r.changed(); got != want {
				t.Errorf("%s %s after a stall of %v: carried out is %t, want %t", test.path, test.body, stall, got, want)
			}
			if logged := len(r.carried) > 0; logged == want {
				t.Errorf("%s %s after a stall of %v: logged is %t, want %t", test.path, test.body, stall, logged, !want)
			}
		}
	}
}

func TestAStallSparesHalfClosed(t *testing.T) {
	r := newStallRig(t, answerLookups)
	conn := r.post("/v1/values", setBody)
	if err := conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	r.run(time.Minute)
	r.serve()
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Errorf("got %v and %v, want success", answer, err)
	}
}

func TestAStallIsForgotten(t *testing.T) {
	r := newStallRig(t, answerLookups)
	r.run(time.Minute)
	for range 60 {
		r.run(time.Second)
	}
	_ = r.post("/v1/values", setBody).Close()
	r.serve()
	if !r.changed() {
		t.Error("a change is dropped a minute after the stall")
	}
}

// The machine would repeat an open proposal in its first step after the stall.
func TestAStallEndsOpenChanges(t *testing.T) {
	r := newStallRig(t, nil)
	conn := r.post("/v1/values", setBody)
	r.serve()
	asked := awaitEvent[node.Asked](t, r.machine.told)
	_ = conn.Close()
	r.run(time.Minute)
	if got, want := <-r.machine.told, (node.Gone{ID: asked.ID}); got != want {
		t.Errorf("the first event is %#v, want %#v", got, want)
	}
}
