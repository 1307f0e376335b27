package taskfiles

import (
	"io"
	"sync"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/control"
	"hb/core/delta"
	"hb/core/files/blobs"
	"hb/core/wire"
)

// When the disk has no more room for files, a user who has sent at most userUploads bytes in a
// day may still send, and an administrator up to adminUploads.
const (
	userUploads  = 16 << 20
	adminUploads = 256 << 20
)

// uploads counts the bytes of files that each user has sent to this node. The counts begin anew
// after blobs.Unused, when files that no task needs are gone.
type uploads struct {
	mu    sync.Mutex
	since time.Time
	bytes map[string]int64 // by Caller.Who
}

// add adds to a user's count, and returns the sum.
func (u *uploads) add(now time.Time, who string, bytes int64) int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	if now.Sub(u.since) >= blobs.Unused {
		u.since, u.bytes = now, map[string]int64{}
	}
	u.bytes[who] = max(0, u.bytes[who]+bytes)
	return u.bytes[who]
}

// Keep implements control.Files.
func (m *Manager) Keep(r io.Reader, size int64) (*wire.Blob, error) {
	if err := m.makeRoom(max(0, size)); err != nil {
		return nil, err
	}
	return m.stored(m.store.Put(r, size))
}

// KeepFor implements control.Reserves.
func (m *Manager) KeepFor(c control.Caller, r io.Reader, size int64) (blob *wire.Blob, err error) {
	share, announced := int64(userUploads), min(max(0, size), blobs.MaxSize)
	if c.Right >= control.Admin {
		share = adminUploads
	}
	// Counted beforehand, so that concurrent uploads do not each get the whole share.
	sent := m.uploads.add(time.Now(), c.Who, announced)
	defer func() { m.uploads.add(time.Now(), c.Who, int64(blob.GetSize())-announced) }()
	if size < 0 || sent > share || m.makeRoom(size) == nil {
		return m.Keep(r, size)
	}
	return m.stored(m.store.PutInReserve(r, size))
}

// stored counts a new blob until the next cleanup, and returns its reference.
func (m *Manager) stored(id blobs.ID, size int64, err error) (*wire.Blob, error) {
	if err != nil {
		return nil, err
	}
	m.bytes.Add(size)
	return &wire.Blob{Id: id[:], Size: uint64(size)}, nil
}

// Sent implements control.Deltas.
func (m *Manager) Sent(sender string, b *wire.Blob) { m.store.Sent(sender, blobs.ID(b.Id)) }

// Offer implements control.Deltas.
func (m *Manager) Offer(sender string, size int64) api.Offer {
	bases, chunks := m.store.Offer(sender, size)
	offer := api.Offer{Bases: []string{}, Chunks: delta.EncodeChunks(chunks)}
	for _, id := range bases {
		offer.Bases = append(offer.Bases, id.String())
	}
	return offer
}

// Patch implements control.Deltas.
func (m *Manager) Patch(sender string, bases []string, size int64, r io.Reader) (_ io.ReadCloser, err error) {
	ids := make([]blobs.ID, len(bases))
	for i, base := range bases {
		if ids[i], err = blobs.ParseID(base); err != nil {
			return nil, core.Faultf(core.CodeUsage, "%v", err)
		}
	}
	return m.store.Patch(sender, ids, size, r)
}
