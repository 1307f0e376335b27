package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/client"
)

func TestAChangeAwaitsALeaderWhileThereIsTime(t *testing.T) {
	for _, test := range []struct {
		await   bool
		timeout time.Duration
		want    error
	}{{true, time.Minute, nil}, {true, 6 * time.Second, client.ErrNoQuorum}, {false, time.Minute, client.ErrNoQuorum}} {
		var requests atomic.Int32
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			body := "{}"
			if requests.Add(1) < 3 {
				w.WriteHeader(http.StatusServiceUnavailable)
				body = `{"error":{"code":106,"message":"no leader"}}`
			}
			_, _ = io.WriteString(w, body)
		}))
		c := client.New()
		c.AwaitLeader, c.Dial = test.await, func() (net.Conn, error) { return net.Dial("tcp", node.Listener.Addr().String()) }
		ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
		if _, err := c.SetValue(ctx, api.NewValue{Key: "k"}, false); !errors.Is(err, test.want) {
			t.Errorf("%+v: got %v", test, err)
		}
		cancel()
		node.Close()
	}
}
