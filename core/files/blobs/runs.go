package blobs

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"hb/core/machinekit/readahead"
)

const (
	// maxRun is the most pieces in one answer.
	maxRun = 32
	// tripsPerRun is how many round trips an answer should take, one of which is spent on asking.
	tripsPerRun = 10
	// nearTrip is the round-trip time below which requests for single pieces saturate a link. Single pieces also
	// spread fastest among members that fetch a blob together.
	nearTrip = 5 * time.Millisecond
)

// A run is a range of consecutive pieces to fetch from one member. Its wish names the first piece.
type run struct {
	wish
	count int
}

// A download fetches the pieces of one blob, in runs whose length suits the link.
type download struct {
	*Fetcher
	id     ID
	sums   sums
	add    func(piece int, b []byte) error // stores a piece that was checked
	givers *givers
	// partial, unless it is nil, counts the bytes that have come of the pieces under way.
	partial *atomic.Int64

	trip   atomic.Int64 // the shortest time until an answer has begun, in nanoseconds; 0 before the first
	length atomic.Int64 // of the next runs; 0 means 1
}

// runLength returns the length of the next runs. They shrink toward the end, so that all connections are
// busy until then.
func (d *download) runLength(missing int) int {
	return max(min(int(d.length.Load()), missing/fromOne), 1)
}

// isNear reports whether the round trip is known to be shorter than nearTrip.
func (d *download) isNear() bool {
	trip := time.Duration(d.trip.Load())
	return trip > 0 && trip < nearTrip
}

func (d *download) noteTrip(took time.Duration) {
	d.trip.Store(min(int64(took), cmp.Or(d.trip.Load(), int64(took))))
}

// planRuns finds sources for a prefix of the missing pieces, and sends their runs to out. It returns the
// remaining pieces.
func (d *download) planRuns(ctx context.Context, missing []int, out chan<- run) []int {
	length := d.runLength(len(missing))
	n := min(len(missing), max(abreast, fromOne*length))
	groups := slices.Collect(slices.Chunk(missing[:n], length))
	rand.Shuffle(len(groups), func(i, j int) { groups[i], groups[j] = groups[j], groups[i] })
	perPlan := asked
	if length > 1 {
		perPlan = len(groups)
	}
	for few := range slices.Chunk(groups, perPlan) {
		began := time.Now()
		wishes := d.plan(ctx, d.id, slices.Concat(few...), d.givers)
		d.noteTrip(time.Since(began))
		for _, r := range runsOf(wishes, length) {
			select {
			case out <- r:
			case <-ctx.Done():
			}
		}
	}
	return missing[n:]
}

// runsOf joins wishes into runs of at most length pieces.
func runsOf(wishes []wish, length int) (runs []run) {
	for len(wishes) > 0 {
		r := run{wishes[0], 1}
		for r.count < min(length, len(wishes)) && wishes[r.count] == (wish{piece: r.piece + r.count, from: r.from}) {
			r.count++
		}
		runs = append(runs, r)
		wishes = wishes[r.count:]
	}
	return runs
}

// fetchRun fetches and stores a run. The pieces that its answer lacks are asked for one by one, of
// any source.
func (d *download) fetchRun(ctx context.Context, r run, buf []byte) (err error) {
	var began time.Time // the wait for a free connection does not count
	called := time.Now()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:              func(httptrace.GotConnInfo) { began = cmp.Or(began, time.Now()) },
		GotFirstResponseByte: func() { d.noteTrip(time.Since(called)) },
	})
	rest := r
	if r.count > 1 {
		rest, err = d.fetchTogether(ctx, r, buf)
		if err != nil {
			return err
		}
	}
	for i := range rest.count {
		w := rest.wish
		w.piece += i
		b, err := d.piece(ctx, w, buf)
		if err != nil {
			return err
		}
		if err := d.add(w.piece, b); err != nil {
			return err
		}
	}
	length := 1
	if trip := time.Duration(d.trip.Load()); trip >= nearTrip {
		length = readahead.Size(r.count*PieceSize, time.Since(began), tripsPerRun*trip) / PieceSize
	}
	d.length.Store(int64(min(length, maxRun)))
	return nil
}

// fetchTogether asks for a run in one request, and returns the part that has not come. It fails only
// if a piece cannot be stored.
func (d *download) fetchTogether(ctx context.Context, r run, buf []byte) (rest run, err error) {
	giver := cmp.Or(r.from, d.givers.now()[0])
	answer, err := d.get(ctx, d.id, giver, fmt.Sprintf("/blobs/%v/%d?count=%d", d.id, r.piece, r.count), nil)
	if err != nil {
		return d.giveUp(r, giver), nil
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	for ; r.count > 0; r.count-- {
		b, err := d.readPiece(answer.Body, giver, r.piece, buf)
		if err != nil {
			return d.giveUp(r, giver), nil
		}
		if err := d.add(r.piece, b); err != nil {
			return r, err
		}
		r.piece++
	}
	readEnd(answer.Body)
	return r, nil
}

// giveUp marks the source of a run as failed and returns the run, so that the remaining pieces do not each
// wait for the same source.
func (d *download) giveUp(r run, giver netip.AddrPort) run {
	if r.from.IsValid() {
		r.failed = true
	} else {
		d.givers.failed(giver)
	}
	return r
}
