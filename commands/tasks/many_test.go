package tasks_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"hb/core/api"
	"hb/core/client"
	"hb/core/client/clienttest"
)

// serveProxy returns a stand-in for n that forwards to it, and counts its connections.
func serveProxy(t *testing.T, n *clienttest.Node, connections *atomic.Int32) *clienttest.Node {
	socket := filepath.Join(filepath.Dir(n.Socket), "proxy")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return n.Client.Connect() }
	server := &http.Server{
		Handler: &httputil.ReverseProxy{
			Transport: &http.Transport{DialContext: dial},
			Rewrite: func(r *httputil.ProxyRequest) {
				r.Out.URL.Scheme = "http"
				r.Out.URL.Host = "hb"
			},
		},
		ConnState: func(_ net.Conn, state http.ConnState) {
			if state == http.StateNew {
				connections.Add(1)
			}
		},
	}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return &clienttest.Node{Socket: socket}
}

func TestManyIDsShareTheirConnections(t *testing.T) {
	n := startNode(t)
	gate := strings.TrimSpace(mustHB(t, n, "", "submit", "--in", "1h", "--", "true"))
	var ids []string
	for range 50 {
		made, err := n.Client.Submit(t.Context(), client.Job{Argv: []string{"true"}, Spec: api.Spec{After: []string{gate}}})
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, made.ID)
	}
	var connections atomic.Int32
	proxy := serveProxy(t, n, &connections)
	mustHB(t, proxy, "", append([]string{"task", "cancel"}, ids...)...)
	_, stderr, _ := tryHB(proxy, "", append([]string{"task", "wait"}, ids...)...)
	if got := strings.Count(stderr, "cancelled"); got < len(ids) {
		t.Errorf("%d tasks were reported as cancelled, want %d:\n%s", got, len(ids), stderr)
	}
	if got := int(connections.Load()); got >= len(ids)/2 {
		t.Errorf("got %d connections for %d IDs, want few", got, len(ids))
	}
}
