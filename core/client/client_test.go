package client

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/netutil/nettest"
)

// A node of an older version refuses the fields that it does not know.
func TestARequestLeavesOutWhatSaysNothing(t *testing.T) {
	for want, body := range map[string]any{
		`{}`: api.TransferBody{}, `null`: nil,
		`{"argv":["true",""],"escaped":true,"retries":2}`:         api.Spec{Argv: []string{"true", ""}, Retries: 2, Escaped: true},
		`{"name":"nightly","spec":{"argv":["true"],"once":true}}`: api.NewSchedule{Name: "nightly", Spec: api.Spec{Argv: []string{"true"}, Once: true}},
		`{"set":{"spare":""}}`:                                    api.TagsBody{Set: map[string]string{"spare": ""}},
		`{"session":"0a"}`:                                        api.NewLock{Session: "0a", Patient: true},
	} {
		if b, err := encode(body); err != nil || string(b) != want {
			t.Errorf("%+v is sent as %s, %v; want %s", body, b, err, want)
		}
	}
}

func TestWhoWaitsForANodeThatIsNotReadyIsToldOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := nettest.ListenInMemory()
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, fmt.Sprintf(`{"error":{"code":%d,"message":"the node waits for its clock"}}`, core.CodeNoNode), http.StatusServiceUnavailable)
		})}
		go func() { _ = server.Serve(l) }() // until Close
		defer func() { _ = server.Close() }()
		c := New()
		c.Dial = l.Dial
		told := 0
		c.Gone = func(error) { told++ }
		for range 3 {
			_, err := c.Members(t.Context())
			if !c.away(err) {
				t.Fatalf("a node that does not serve is not away: %v", err)
			}
			(&absence{client: c, since: time.Now().Add(-goneAfter)}).pause(t.Context(), err)
		}
		if told != 1 {
			t.Errorf("told %d times, want 1", told)
		}
	})
}
