package client_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"hb/core/api"
	"hb/core/client"
)

func TestAStoredEventDoesNotHideTheReplayOfEarlierTasks(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		const event, start = `{"cursor": "%d", "index": "%d", "kind": %q}` + "\n", uint64(1) << api.CursorInstanceBits
		_, _ = fmt.Fprintf(w, event, start, 9, "agreed-down")
		_, _ = fmt.Fprintf(w, event, 2*start, 3, "task-queued")
		_, _ = fmt.Fprintf(w, event, 2*start+1, 7, "task-done")
		_, _ = fmt.Fprintf(w, event, 2*start+2, 9, "agreed-down")
	}))
	defer node.Close()
	c, got := client.New(), ""
	c.Dial = func() (net.Conn, error) { return net.Dial("tcp", node.Listener.Addr().String()) }
	err := c.Events(t.Context(), client.EventQuery{Since: "5", After: client.Place{Index: 3, Seen: 1}}, func(e *api.Event, _ client.Place) error {
		got += e.Kind + " "
		return nil
	})
	if err != nil || got != "agreed-down task-done " {
		t.Errorf("got %q, %v", got, err)
	}
}
