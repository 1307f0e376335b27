package control

import (
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"hb/netutil/nettest"
)

func TestAFullNodeStillRenewsItsLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const most, sessions = 8, 20
		socket := nettest.ListenInMemory()
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/locks" || r.URL.Path == "/v1/events" {
				_ = http.NewResponseController(w).Flush()
				<-r.Context().Done()
			}
		})}
		l := Limit(s, socket, most, func(net.Conn) Caller { return Caller{Right: Submit, Who: "user 1"} })
		l.Sessions = sessions
		go func() { _ = s.Serve(l) }()
		t.Cleanup(func() { _ = s.Close() })
		served := func(route string, times int) (n int) {
			for range times {
				_, in := request(t, socket, "POST "+route+" HTTP/1.1\r\nHost: hb\r\n\r\n")
				if answer, err := http.ReadResponse(in, nil); err == nil && answer.StatusCode == http.StatusOK && answer.Close == (route == "/v1/locks") {
					n++
				}
			}
			return n
		}
		const share, holders = most * 3 / 4, sessions + 2
		for _, step := range []struct {
			route       string
			times, want int
		}{
			{"/v1/locks", holders, holders}, // two of them as clients
			{"/v1/locks/renew", holders / 2, holders / 2},
			{"/v1/events", share, share - 2},
			{"/v1/locks", 1, 0},
		} {
			if got := served(step.route, step.times); got != step.want {
				t.Fatalf("%s: %d of %d were served, want %d", step.route, got, step.times, step.want)
			}
		}
		// The refused connections close in their own time. Until then a renewal is served, but may
		// have to connect again for the next.
		for n := range holders - holders/2 {
			_, in := request(t, socket, "POST /v1/locks/release HTTP/1.1\r\nHost: hb\r\n\r\n")
			if answer, err := http.ReadResponse(in, nil); err != nil || answer.StatusCode != http.StatusOK {
				t.Fatalf("release %d on a full node: %v, %v", n, answer, err)
			}
		}
	})
}
