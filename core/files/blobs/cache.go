package blobs

import (
	"os"
	"sync"
)

// maxBorders is how many pieces a cache keeps because a range has needed only a part of them.
const maxBorders = 512

// A pieceCache holds some pieces of one blob in the slots of a temporary file. A piece stays while a reader
// holds it, while it is among the latest borders, and for good if it is shared. Nothing is synced.
type pieceCache struct {
	store *Store
	sums  sums

	mu      sync.Mutex
	file    *os.File // nil before the first slot
	slots   int
	free    []int
	pieces  map[int]*cachedPiece
	borders []*cachedPiece // the oldest first
}

// A cachedPiece is a piece that has a slot.
type cachedPiece struct {
	piece, slot int
	done        chan struct{} // closed when it is stored or abandoned
	isStored    bool
	isShared    bool
	holds       int
}

// hold returns the pieces of the first cuts, as many as leave spare bytes of the disk free. The caller must
// release them all. It must also add or abandon those that are missing.
func (c *pieceCache) hold(cuts []cut, spare int64) (held, missing []*cachedPiece) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cut := range cuts {
		p := c.pieces[cut.piece]
		if p == nil {
			slot, ok := c.takeSlot(spare)
			if !ok {
				break
			}
			p = &cachedPiece{piece: cut.piece, slot: slot, done: make(chan struct{})}
			c.pieces[p.piece] = p
			missing = append(missing, p)
			if cut.to-cut.from < PieceSize {
				p.holds++
				c.borders = append(c.borders, p)
			}
		}
		p.holds++
		p.isShared = p.isShared || cut.shared
		held = append(held, p)
	}
	for len(c.borders) > maxBorders {
		c.dropBorder()
	}
	return held, missing
}

func (c *pieceCache) takeSlot(spare int64) (slot int, ok bool) {
	if len(c.free) == 0 && c.grow(spare) == nil {
		return c.slots - 1, true
	}
	for len(c.free) == 0 && len(c.borders) > 0 {
		c.dropBorder()
	}
	if len(c.free) == 0 {
		return 0, false
	}
	slot = c.free[0]
	c.free = c.free[1:]
	return slot, true
}

// grow adds a slot to the file.
func (c *pieceCache) grow(spare int64) (err error) {
	if err := c.store.Room(spare + PieceSize); err != nil {
		return err
	}
	if c.file == nil {
		c.file, err = c.store.create()
		if err != nil {
			return err
		}
	}
	takeBlocks(c.file, int64(c.slots)*PieceSize, PieceSize)
	c.slots++
	return nil
}

func (c *pieceCache) dropBorder() {
	c.releaseLocked(c.borders[0])
	c.borders = c.borders[1:]
}

func (c *pieceCache) release(p *cachedPiece) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.releaseLocked(p)
}

func (c *pieceCache) releaseLocked(p *cachedPiece) {
	p.holds--
	if p.holds == 0 && !p.isShared {
		c.forget(p)
		c.free = append(c.free, p.slot)
	}
}

// forget makes the next reader of a piece fetch it again.
func (c *pieceCache) forget(p *cachedPiece) {
	p.isShared = false
	if c.pieces[p.piece] == p {
		delete(c.pieces, p.piece)
	}
}

// add stores a missing piece that was checked.
func (c *pieceCache) add(piece int, b []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.pieces[piece]
	if err := c.store.disk.Write(c.file, b, int64(p.slot)*PieceSize); err != nil {
		return err
	}
	p.isStored = true
	close(p.done)
	return nil
}

// abandon ends the wait for those of the missing pieces that were not added.
func (c *pieceCache) abandon(missing []*cachedPiece) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range missing {
		if !p.isStored {
			c.forget(p)
			close(p.done)
		}
	}
}

// read reads and checks a piece that is done, and that the caller holds.
func (c *pieceCache) read(p *cachedPiece, buf []byte) (b []byte, ok bool) {
	if !p.isStored {
		return nil, false
	}
	b = buf[:c.sums.length(p.piece)]
	if _, err := c.file.ReadAt(b, int64(p.slot)*PieceSize); err == nil && c.sums.fits(p.piece, b) {
		return b, true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forget(p)
	return nil, false
}

// size returns the bytes that the cache takes on the disk.
func (c *pieceCache) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(c.slots) * PieceSize
}

// close deletes the file of a cache that has no readers.
func (c *pieceCache) close() {
	if c.file != nil {
		c.store.discard(c.file)
	}
}
