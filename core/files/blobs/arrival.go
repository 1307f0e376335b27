package blobs

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// pieceWait is how long another member may wait here for a piece that is arriving.
const pieceWait = 15 * time.Second

// arrival is a blob that is on its way here. What it has is given on meanwhile.
type arrival struct {
	sums sums
	out  pieceWriter
	done chan struct{} // closed at its end, however that was

	// interrupt ends a transfer that runs aside. It is nil for any other.
	interrupt   context.CancelCauseFunc
	isAwaited   atomic.Bool  // a second caller of Fetch waits for it
	isAbandoned bool         // see Store.abandon; Store.mu guards it
	partial     atomic.Int64 // the bytes that have come of the pieces under way

	mu      sync.Mutex
	file    *os.File // nil until it is open
	have    []bool   // pieces that are in the file
	missing int
	changed chan struct{} // closed at the next piece
}

// newArrival is one of which nothing is here yet.
func newArrival(all sums, disk Disk) *arrival {
	return &arrival{
		sums: all, out: pieceWriter{disk: disk}, done: make(chan struct{}), have: make([]bool, pieces(all.size)), missing: pieces(all.size), changed: make(chan struct{}),
	}
}

// open opens the file for what is to come, and finds the pieces that an earlier try has left
// in it.
func (a *arrival) open(ctx context.Context, s *Store, id ID) error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return diskFault(err)
	}
	file, err := os.OpenFile(s.Path(id)+partOf, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return diskFault(err)
	}
	a.mu.Lock()
	a.file = file
	a.mu.Unlock()
	if info, err := file.Stat(); err == nil && info.Size() > 0 {
		buf := make([]byte, PieceSize)
		for piece := range a.have {
			if err := ctx.Err(); err != nil {
				return err
			}
			if _, err := pieceOf(file, a.sums, piece, buf); err == nil {
				a.came(piece)
			}
		}
	}
	if err := s.allocate(file, a.sums.size, 1); err != nil {
		return err
	}
	if err := file.Truncate(a.sums.size); err != nil {
		return diskFault(err)
	}
	return nil
}

// lacks lists the pieces that are not here yet.
func (a *arrival) lacks() (all []int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for piece, here := range a.have {
		if !here {
			all = append(all, piece)
		}
	}
	return all
}

// add keeps a piece that was checked.
func (a *arrival) add(piece int, b []byte) error {
	if err := a.out.write(a.file, piece, b); err != nil {
		return err
	}
	a.came(piece)
	return nil
}

// came notes that a piece is in the file.
func (a *arrival) came(piece int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.have[piece] {
		a.have[piece], a.missing = true, a.missing-1
	}
	close(a.changed)
	a.changed = make(chan struct{})
}

// piece gives one to another member, as soon as it is here; not after so long a wait, or
// when gone is closed.
func (a *arrival) piece(piece int, buf []byte, wait time.Duration, gone <-chan struct{}) ([]byte, error) {
	if piece < 0 || piece >= len(a.have) {
		return nil, fs.ErrNotExist
	}
	late := time.NewTimer(wait)
	defer late.Stop()
	for {
		a.mu.Lock()
		here, changed := a.have[piece], a.changed
		a.mu.Unlock()
		if here { // it was checked just now
			return unchecked(a.file, a.sums, piece, buf)
		}
		select {
		case <-changed:
		case <-late.C:
			return nil, errNotYet
		case <-gone:
			return nil, errNotYet
		case <-a.done:
			return nil, errNotYet
		}
	}
}

var errNotYet = errors.New("this piece has not come yet")
