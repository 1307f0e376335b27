package call

import (
	"errors"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/api"
	"hb/core/client"
	"hb/netutil/nettest"
)

func TestTheDefaultTimeoutCountsOnlyTimeWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listener := nettest.ListenInMemory()
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			for i := 0; i < 60 && r.Header.Get(api.CopiedHeader) != ""; i++ {
				<-time.After(time.Second)
				w.Header().Set(api.CopiedHeader, "1/2")
				w.WriteHeader(http.StatusProcessing)
			}
			<-r.Context().Done()
		})}
		go func() { _ = server.Serve(listener) }() // until Close
		defer func() { _ = server.Close() }()
		cl := client.New()
		cl.Dial = listener.Dial
		ctx, cancel := whileCopying(t.Context(), RequestTimeout)
		defer cancel()
		began := time.Now()
		_, err := cl.SubmitSpec(ctx, api.Spec{Argv: []string{"true"}})
		if took := time.Since(began); took != 70*time.Second || !errors.Is(err, client.ErrTimeout) {
			t.Errorf("got %v after %v, want a timeout after 1m10s", err, took)
		}
	})
}
