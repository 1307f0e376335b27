package client

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"hb/core/api"
	"hb/netutil/nettest"
)

func TestWaitingElementsShareOneRequest(t *testing.T) {
	for _, c := range []struct {
		older       bool // the node lacks the route
		wantWaiting int32
	}{{false, 1}, {true, 32}} {
		synctest.Test(t, func(t *testing.T) {
			const elements = 300
			slotsFree := make(chan struct{})
			var waiting atomic.Int32
			node := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if c.older && path.Base(r.URL.Path) == "started" {
					http.NotFound(w, r)
					return
				}
				if r.URL.Path == "/v1/tasks/t/output" { // it only checks the caller's right, and a node answers it at once
					return
				}
				waiting.Add(1)
				<-slotsFree
				switch path.Base(r.URL.Path) {
				case "started": // the last one first
					asked := strings.Split(r.URL.Query().Get("elements"), ",")
					_, _ = fmt.Fprintf(w, `{"elements": [%s]}`, asked[len(asked)-1])
				case "output":
					_ = json.NewEncoder(w).Encode(api.Output{Task: &api.Task{Status: api.Succeeded}})
				default:
					_ = json.NewEncoder(w).Encode(api.Task{Status: api.Succeeded})
				}
			})}
			socket := nettest.ListenInMemory()
			go func() { _ = node.Serve(socket) }()
			defer node.Close()
			cl := New()
			cl.Dial = socket.Dial
			defer cl.Close()

			task := &api.Task{ID: "t"}
			for n := range uint32(elements) {
				task.Elements = append(task.Elements, api.Element{N: n + 1, Status: api.Queued})
			}
			go func() {
				synctest.Wait()
				if got := waiting.Load(); got != c.wantWaiting {
					t.Errorf("older node %t: %d requests wait, want %d", c.older, got, c.wantWaiting)
				}
				close(slotsFree)
			}()
			ends := map[uint32]int{}
			for e, err := range cl.Attach(task).FollowWith(t.Context(), FollowOptions{NoReasons: true}) {
				if err != nil {
					t.Fatal(err)
				}
				if e.Kind == ElementEnded {
					ends[e.Element]++
				}
			}
			for _, e := range task.Elements {
				if ends[e.N] != 1 {
					t.Errorf("older node %t: element %d has ended %d times, want once", c.older, e.N, ends[e.N])
				}
			}
		})
	}
}
