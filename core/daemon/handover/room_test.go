package handover

import (
	"bytes"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/files/copies"
)

func TestAnArchiveThatCannotFitIsNotSent(t *testing.T) {
	for roomy := range 2 { // with one roomy member, it is the relay and the repair that are refused
		synctest.Test(t, func(t *testing.T) {
			const size = 3 << 20
			f := newFixture(t)
			for _, m := range f.members[roomy:] {
				m.free.Store(104 << 20)
			}
			f.handOver(f.leave(1, map[string][]byte{"a": randomBytes(size)}, "a"))
			<-time.After(10 * time.Minute)
			if wasted := f.sent.Load() - int64(roomy*size); wasted > 50_000 {
				t.Errorf("%d members have room: %d bytes were sent in vain, want only headers", roomy, wasted)
			}
			f.setFree(diskSize)
			<-time.After(2 * time.Minute)
			if with, _ := f.holders(1); len(with) != 2 {
				t.Errorf("got %d copies once there is room, want 2", len(with))
			}
		})
	}
}

func TestAnArchiveIsAsLongAsAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.writeFile(f.spoolPath(1), record(1, randomBytes(3000)))
		f.leave(1, map[string][]byte{"out/a": randomBytes(300_000), "out/b.o": {1}, "x.csv": nil})
		list, err := f.worker.listResults(&plan{Fence: 1, Paths: []string{"out", "*.csv", "missing"}, Exclude: []string{"*.o"}})
		var packed bytes.Buffer
		if err := errors.Join(err, f.worker.pack(&packed, list)); err != nil {
			t.Fatal(err)
		}
		if got := f.worker.measure(list).archive; got != int64(packed.Len()) {
			t.Errorf("measured %d bytes, packed %d", got, packed.Len())
		}
	})
}

func TestTwoUploadsAreNotPromisedTheSameRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFixture(t).members[0]
		m.free.Store(110 << 20)
		a := arrival{fence: 1, pool: "spot", announced: 3 << 20}
		first, err := m.store.create(a)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.store.create(a); !errors.Is(err, errNoRoom) {
			t.Errorf("beside the first upload: got %v, want no room", err)
		}
		first.close()
		if err := m.store.put(a, archiveOf(t, 3<<20)); err != nil {
			t.Errorf("after the first has broken off: %v", err)
		}
	})
}

func TestEitherHolderMayGiveUpItsCopyButNotBoth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.handOver(f.leave(1, map[string][]byte{"a": nil}, "a"))
		with, _ := f.holders(1)
		for _, m := range with {
			worth, done := m.Worth([]uint64{1})
			done()
			if worth[0] != copies.Spare {
				t.Errorf("m%d alone is short of room: got the worth %d, want a spare copy", m.id, worth[0])
			}
		}
		var group sync.WaitGroup
		for _, m := range with {
			group.Go(func() {
				worth, done := m.Worth([]uint64{1})
				defer done()
				<-time.After(time.Second)
				if worth[0] != copies.Spare {
					return
				}
				if err := m.Drop(1); err != nil {
					t.Error(err)
				}
			})
		}
		group.Wait()
		if left, _ := f.holders(1); len(left) != 1 {
			t.Errorf("both are short of room: %d copies are left, want 1", len(left))
		}
	})
}
