package blobs

import (
	"bytes"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// A garbler spoils the second piece of an answer.
type garbler struct {
	http.ResponseWriter
	pieces int
}

func (g *garbler) Write(b []byte) (int, error) {
	g.pieces++
	if g.pieces == 2 {
		b = bytes.Repeat([]byte{1}, len(b))
	}
	return g.ResponseWriter.Write(b)
}

func TestAFarSourceIsAskedInFewRoundTrips(t *testing.T) {
	const trip = 100 * time.Millisecond
	want := someBytes(1, 120*PieceSize+5)
	// With two pieces for each plan, this would take 60 round trips.
	for source, maxTrips := range map[string]time.Duration{"current": 25, "older": 65, "faulty": 65} {
		synctest.Test(t, func(t *testing.T) {
			l := newLab(t, 2)
			id := mustPut(t, l.members[0].store, want)
			near := l.members[0].Handler()
			far := l.serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				<-time.After(trip)
				switch {
				case !r.URL.Query().Has("count"):
				case source == "older":
					r.URL.RawQuery = ""
				case source == "faulty":
					w = &garbler{ResponseWriter: w}
				}
				near.ServeHTTP(w, r)
			}))
			began := time.Now()
			if err := l.members[1].Fetch(t.Context(), id, []netip.AddrPort{far}); err != nil {
				t.Fatalf("%s: %v", source, err)
			}
			trips := time.Since(began) / trip
			if err := holds(l.members[1].store, id, want); err != nil || trips > maxTrips {
				t.Errorf("%s: %d round trips, %v; want the blob in at most %d", source, trips, err, maxTrips)
			}
		})
	}
}
