package handover

import (
	"bytes"
	"errors"
	"hash/crc32"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/daemon/service/servicetest"
	"hb/core/node"
)

// writeImage writes a file that ends in zeros, with the same time at each call. It has a hole from holeAt on.
func (f *fixture) writeImage(path string, size, holeAt int64) {
	f.writeFile(path, append([]byte("boot"), make([]byte, holeAt-4)...))
	if err := errors.Join(os.Truncate(path, size), os.Chtimes(path, time.Time{}, time.Unix(1, 0))); err != nil {
		f.Fatal(err)
	}
}

func TestAnOriginalStaysWholeWhenItsHolesMove(t *testing.T) {
	const size = 1 << 20
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		origin := f.members[0]
		holder := f.members[1]
		f.setDown(true, f.members[2])
		origin.free.Store(0)
		g, path := f.replicated(origin)
		f.writeImage(path, size, size/2)
		origin.Send(g)
		servicetest.AwaitEvent[node.ResultsSent](t, origin.events)
		for _, holeAt := range []int64{4, size} {
			f.writeImage(path, size, holeAt)
			if sole := f.drain(holder, holder); sole.Count != 0 {
				t.Errorf("with a hole from %d on: got %+v, want the original to count", holeAt, sole)
			}
		}
		f.writeImage(path, size-1, size-1)
		if _, err := origin.listResults(origin.originals.plan(1)); err == nil {
			t.Error("an original that has lost a byte would be copied")
		}
	})
}

func TestThePlanOfTheLastReleaseStillDescribesItsOriginal(t *testing.T) {
	const size = 1 << 20
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		origin := f.members[0]
		holder := f.members[1]
		f.setDown(true, f.members[2])
		origin.free.Store(0)
		g, path := f.replicated(origin)
		f.writeImage(path, size, size/2)
		origin.Send(g)
		servicetest.AwaitEvent[node.ResultsSent](t, origin.events)

		old := &plan{Fence: 1, Task: g.Task, Paths: []string{"a"}}
		var archive bytes.Buffer
		list, err := origin.listResults(old)
		if err := errors.Join(err, origin.pack(&archive, list)); err != nil {
			t.Fatal(err)
		}
		old.Size = int64(archive.Len())
		old.Sum = crc32.ChecksumIEEE(archive.Bytes())
		origin.mark(1, old)
		if sole := f.drain(holder, holder); sole.Count != 0 {
			t.Errorf("got %+v, want the original to count", sole)
		}
		f.writeImage(path, size, 4)
		if _, err := origin.listResults(old); err != nil {
			t.Errorf("with a larger hole: got %v, want the original to be copied", err)
		}
		f.writeImage(path, size/4, 4)
		if _, err := origin.listResults(old); err == nil {
			t.Error("an original that was cut short would be copied")
		}
	})
}
