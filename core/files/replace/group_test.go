package replace

import (
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A fakeDisk knows which files a power cut would lose.
type fakeDisk struct {
	dirty   sync.Map // of *os.File
	syncs   atomic.Int64
	foreign int64    // unsynced bytes of other programs
	broken  *os.File // it cannot be written
	allErr  error
}

func (d *fakeDisk) syncAll(*os.File) error {
	d.syncs.Add(1)
	if d.allErr == nil {
		d.dirty.Clear()
	}
	<-time.After(20*time.Millisecond + time.Duration(d.foreign)*10) // 100 MB/s
	return d.allErr
}

func (d *fakeDisk) sync(f *os.File) error {
	d.syncs.Add(1)
	d.dirty.Delete(f)
	return d.writeError(f)
}

func (d *fakeDisk) writeError(f *os.File) error {
	if f == d.broken {
		return syscall.EIO
	}
	return nil
}

func TestAGroupReturnsOnlyWhatIsOnTheDisk(t *testing.T) {
	const files = 250
	for name, c := range map[string]struct {
		foreign  int64
		allErr   error
		broken   int
		maxSyncs int64
	}{
		"a quiet disk":            {broken: -1, maxSyncs: 6},
		"another program's data":  {foreign: 500 << 20, broken: -1, maxSyncs: files},
		"another program's error": {allErr: syscall.EIO, broken: -1, maxSyncs: files + 3},
		"the first file fails":    {broken: 0, maxSyncs: 105},
		"a later file fails":      {broken: 7, maxSyncs: 6},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := &fakeDisk{foreign: c.foreign, allErr: c.allErr, broken: new(os.File)}
			g := newGroup(100, disk{func() int64 { return d.foreign }, d.syncAll, d.sync, d.writeError})
			began := time.Now()
			var commits sync.WaitGroup
			for i := range files {
				f := new(os.File)
				if i == c.broken {
					f = d.broken
				}
				d.dirty.Store(f, true)
				commits.Go(func() {
					err := g.sync(f)
					if _, dirty := d.dirty.Load(f); dirty || (err != nil) != (f == d.broken) {
						t.Errorf("%s: file %d is dirty: %t, with error %v; want only file %d to fail", name, i, dirty, err, c.broken)
					}
				})
				<-time.After(time.Millisecond)
			}
			commits.Wait()
			if took := time.Since(began); d.syncs.Load() > c.maxSyncs || took > time.Second {
				t.Errorf("%s: %d syncs in %v, want at most %d in 1s", name, d.syncs.Load(), took, c.maxSyncs)
			}
		})
	}
}
