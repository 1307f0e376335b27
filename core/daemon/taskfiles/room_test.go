package taskfiles

import (
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/files/space"
)

func TestTheRoomIsWhatCanBeFreedBeyondTheReserve(t *testing.T) {
	total := space.Amount{Bytes: 2000, Inodes: 200} // the reserve is 100 bytes and 10 inodes
	for _, test := range []struct {
		free, without space.Amount
		want          uint64
	}{
		{space.Amount{Bytes: 500, Inodes: 50}, space.Amount{}, 400},
		{space.Amount{Bytes: 50, Inodes: 50}, space.Amount{}, 0},
		{space.Amount{Bytes: 50, Inodes: 50}, space.Amount{Bytes: 300}, 250},
		{space.Amount{Bytes: 500, Inodes: 50}, space.Amount{Bytes: 9000}, 1900},
		{space.Amount{Bytes: 500, Inodes: 10}, space.Amount{}, 0},
		{space.Amount{Bytes: 500, Inodes: 10}, space.Amount{Inodes: 5}, 400},
	} {
		if got := roomOf(space.Usage{Total: total, Free: test.free}, test.without); got != test.want {
			t.Errorf("with %v free, and without %v: %d bytes, want %d", test.free, test.without, got, test.want)
		}
	}
}

func TestTheFilesOfAnEndedAttemptCountForAWhile(t *testing.T) {
	var f footprint
	now := time.Unix(1000, 0)
	f.bytes(now)
	f.add(1, 100)
	f.add(2, 20)
	f.add(3, 3)
	f.remove(1, true)
	f.remove(2, false)
	for minute, want := range []int64{103, 103, 3} {
		if got := f.bytes(now.Add(time.Duration(minute) * uncountedFor)); got != want {
			t.Errorf("after %d minutes, %d bytes count, want %d", minute, got, want)
		}
	}
}

func TestNewResultsCountAsRoomAtTheNextMeasurement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		usage := space.Usage{Total: space.Amount{Bytes: 2000}, Free: space.Amount{Bytes: 1000}}
		var results space.Amount
		counts := 0
		g := &RoomGauge{footprint: &footprint{}}
		g.usage = func() (space.Usage, error) { return usage, nil }
		g.countResults = func() (space.Amount, bool) {
			counts++
			return results, true
		}
		want := func(when string, room uint64, wantCounts int) {
			t.Helper()
			if got, _, err := g.Measure(); got != room || err != nil || counts != wantCounts {
				t.Errorf("%s: %d bytes (%v) after %d counts, want %d after %d", when, got, err, counts, room, wantCounts)
			}
		}
		want("at first", 900, 1)
		want("without a change", 900, 1)
		usage.Free.Bytes = 400
		want("while a task writes", 300, 2)
		results.Bytes = 600
		g.footprint.remove(1, true)
		want("when that task has ended", 900, 3)
		usage.Free.Bytes = 200
		results.Bytes = 800
		want("when a copy has arrived", 900, 4)
	})
}

func TestFilesThatATaskHasRemovedAreNoRoomToCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		usage := space.Usage{Total: space.Amount{Bytes: 2000}, Free: space.Amount{Bytes: 1000}}
		var kept int64
		g := &RoomGauge{footprint: &footprint{}}
		g.usage = func() (space.Usage, error) { return usage, nil }
		g.countResults = func() (space.Amount, bool) { return space.Amount{}, true }
		g.dirBytes = func(core.Fence) (int64, error) { return kept, nil }
		want := func(when string, wantTotal, wantRemoved uint64) {
			t.Helper()
			synctest.Sleep(lookEvery)
			if total, removed, err := g.Measure(); total != wantTotal || removed != wantRemoved || err != nil {
				t.Errorf("%s: got %d and %d (%v), want %d and %d", when, total, removed, err, wantTotal, wantRemoved)
			}
		}
		g.footprint.add(1, 400)
		want("while the files arrive", 1300, 0)
		g.footprint.complete(1)
		kept = 400
		usage.Free.Bytes = 600
		want("when they are there", 900, 0)
		kept = 100
		usage.Free.Bytes = 900
		want("when the task has removed most", 1200, 300)
		g.footprint.remove(1, true)
		want("when it has ended", 900, 0)
	})
}
