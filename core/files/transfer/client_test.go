package transfer_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/files/transfer"
	"hb/netutil/nettest"
)

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// trickle sends a byte each second, for five minutes.
func trickle(w http.ResponseWriter, _ *http.Request) {
	for range 300 {
		<-time.After(time.Second)
		_, _ = w.Write([]byte{0})
		w.(http.Flusher).Flush()
	}
}

func TestOnlyASilentPeerIsGivenUp(t *testing.T) {
	const long = 5 * time.Minute
	for name, c := range map[string]struct {
		serve  http.HandlerFunc
		isDown bool
		pause  time.Duration // of the reader
		queued int           // further requests for the same connection
		want   error
		after  time.Duration
	}{
		"it hangs":              {serve: hang, want: transfer.ErrStalled, after: time.Minute},
		"it hangs with a queue": {serve: hang, queued: 3, want: transfer.ErrStalled, after: time.Minute},
		"it hangs and is down":  {serve: hang, isDown: true, queued: 3, want: transfer.ErrDown, after: 2 * time.Second},
		"it hangs in the body": {serve: func(w http.ResponseWriter, r *http.Request) {
			trickle(w, r)
			hang(w, r)
		}, want: transfer.ErrStalled, after: long + time.Minute},
		"it is slow, with a queue": {serve: trickle, queued: 2, after: 3 * long},
		"it sends while it stops":  {serve: trickle, isDown: true, after: long},
		"it hashes": {serve: func(w http.ResponseWriter, _ *http.Request) {
			for range 300 {
				<-time.After(time.Second)
				w.WriteHeader(http.StatusProcessing)
			}
		}, after: long},
		"the reader pauses": {serve: func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write(make([]byte, 1<<20))
		}, isDown: true, pause: long, after: long},
	} {
		synctest.Test(t, func(t *testing.T) {
			listener := nettest.ListenInMemory()
			server := &http.Server{Handler: c.serve}
			go func() { _ = server.Serve(listener) }() // until Close
			defer func() { _ = server.Close() }()
			client := transfer.NewClient(transfer.Network{
				Dial:   func(context.Context, string) (net.Conn, error) { return listener.Dial() },
				IsDown: func(string) bool { return c.isDown },
			}, 1)
			defer client.CloseIdleConnections()
			began := time.Now()
			var group sync.WaitGroup
			for range 1 + c.queued {
				group.Go(func() {
					if err := read(client, c.pause); !errors.Is(err, c.want) {
						t.Errorf("%s: got %v, want %v", name, err, c.want)
					}
				})
			}
			group.Wait()
			synctest.Wait()
			if took := time.Since(began); took < c.after || took > c.after+7*time.Second {
				t.Errorf("%s: it has ended after %v, want %v", name, took, c.after)
			}
		})
	}
}

func read(client *http.Client, pause time.Duration) error {
	response, err := client.Get("http://peer/")
	if err != nil {
		return err
	}
	<-time.After(pause)
	_, err = io.Copy(io.Discard, response.Body)
	return errors.Join(err, response.Body.Close())
}
