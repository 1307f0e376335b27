package daemon

import (
	"io"
	"sync"
	"time"

	"hb/core/control"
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

// KeepFor implements control.Reserves.
func (d *daemon) KeepFor(c control.Caller, r io.Reader, size int64) (blob *wire.Blob, err error) {
	share, announced := int64(userUploads), min(max(0, size), blobs.MaxSize)
	if c.Right >= control.Admin {
		share = adminUploads
	}
	// Counted beforehand, so that concurrent uploads do not each get the whole share.
	sent := d.callers.uploads.add(time.Now(), c.Who, announced)
	defer func() { d.callers.uploads.add(time.Now(), c.Who, int64(blob.GetSize())-announced) }()
	if size < 0 || sent > share || d.luggage.makeRoom(size) == nil {
		return d.Keep(r, size)
	}
	id, size, err := d.luggage.store.PutInReserve(r, size)
	if err != nil {
		return nil, err
	}
	d.luggage.bytes.Add(size)
	return &wire.Blob{Id: id[:], Size: uint64(size)}, nil
}
