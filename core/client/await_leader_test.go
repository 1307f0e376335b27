package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/api"
	"hb/core/client"
	"hb/netutil/nettest"
)

func TestAChangeAwaitsALeaderWhileThereIsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			await   bool
			timeout time.Duration
			want    error
		}{{true, time.Minute, nil}, {true, 6 * time.Second, client.ErrNoQuorum}, {false, time.Minute, client.ErrNoQuorum}} {
			var requests atomic.Int32
			node := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				body := "{}"
				if requests.Add(1) < 3 {
					w.WriteHeader(http.StatusServiceUnavailable)
					body = `{"error":{"code":106,"message":"no leader"}}`
				}
				_, _ = io.WriteString(w, body)
			})}
			l := nettest.ListenInMemory()
			go func() { _ = node.Serve(l) }() // until Close
			c := client.New()
			c.AwaitLeader, c.Dial = test.await, l.Dial
			ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
			if _, err := c.SetValue(ctx, api.NewValue{Key: "k"}, false); !errors.Is(err, test.want) {
				t.Errorf("%+v: got %v", test, err)
			}
			cancel()
			_ = node.Close()
		}
	})
}
