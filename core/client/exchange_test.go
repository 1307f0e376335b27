package client

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"testing"
)

// A watchedConn reports when its user closes it.
type watchedConn struct {
	net.Conn
	onClose func()
}

func (c watchedConn) Close() error {
	c.onClose()
	return c.Conn.Close()
}

func TestAWriteIsSentOnceIfItsConnectionClosesJustBefore(t *testing.T) {
	var requests atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = fmt.Fprint(w, "{}") // the client reports a lost answer
	}))
	defer node.Close()
	closed := make(chan struct{})
	onClose := sync.OnceFunc(func() { close(closed) })
	c := New()
	c.NoReconnect = true
	c.Dial = func() (net.Conn, error) {
		conn, err := net.Dial("tcp", node.Listener.Addr().String())
		return watchedConn{conn, onClose}, err
	}
	if _, err := c.Append(t.Context(), []byte("first")); err != nil {
		t.Fatal(err)
	}

	hangUp := sync.OnceFunc(func() {
		node.CloseClientConnections()
		<-closed
	})
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { hangUp() }})
	if _, err := c.Append(ctx, []byte("second")); err != nil {
		t.Error(err)
	}
	if n := requests.Load(); n != 2 {
		t.Errorf("the node got %d requests, want 2", n)
	}
}
