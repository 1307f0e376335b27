package control

import (
	"net"
	"net/http"
	"testing"
)

func TestOnlyTheManyConnectionsOfAUserAreFrugal(t *testing.T) {
	q := queueing{conns: make(chan net.Conn, 1)}
	l := Limit(&http.Server{Handler: http.NotFoundHandler()}, q, 1024, func(conn net.Conn) Caller { return conn.(named).caller })
	for _, c := range []Caller{{Who: "sam", Right: Submit}, {Who: "rita", Right: Read}, {Who: "root", Right: Admin}} {
		for n := range 2 * buffered {
			q.conns <- named{caller: c}
			conn, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			if got, want := conn.(*limitedConn).caller.frugal, n >= buffered && c.Right < Admin; got != want {
				t.Errorf("connection %d of %s: frugal = %v, want %v", n+1, c.Who, got, want)
			}
		}
	}
}
