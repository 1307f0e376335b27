package paths

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/part/parttest"
)

// watched returns the members to which a watch frame was sent since the last call.
func (f *fixture) watched() (ids []core.NodeID) {
	for _, sent := range f.frames {
		if sent.GetWatch() != nil {
			ids = append(ids, sent.to)
		}
	}
	f.frames = nil
	return ids
}

func TestThreeWatchStreamsAreKeptOpenOnceTheLogIsRead(t *testing.T) {
	f := newFixture(8)
	f.awaitsLog = true
	f.part.AdvanceWatches()
	if got := f.watched(); got != nil {
		t.Errorf("watches %v before it has the log", got)
	}
	f.awaitsLog = false
	for range 2 {
		f.part.AdvanceWatches()
		f.part.AdvanceWatches()
		if got := f.watched(); len(got) != 3 || !slices.Equal(got, f.Table.Behind(3)) {
			t.Errorf("watches %v, want %v", got, f.Table.Behind(3))
		}
		f.Now = f.Now.Add(keepAliveInterval)
	}
}

func TestAChangingTableDelaysWatchStreamsForAtMostFivePeriods(t *testing.T) {
	f := newFixture(2)
	began := f.Now
	for ; f.Now.Sub(began) < time.Minute; f.Now = f.Now.Add(f.Self.Period / 2) {
		f.part.RowChanged(parttest.Row(2), parttest.Row(2))
		f.part.AdvanceWatches()
		if f.watched() != nil {
			break
		}
	}
	if got := f.Now.Sub(began); got != 5*f.Self.Period {
		t.Errorf("delayed for %v", got)
	}
}

func TestAWatchStreamIsReopenedOnceAPeriod(t *testing.T) {
	f := newFixture(2)
	f.part.AdvanceWatches()
	f.watched()
	for range 4 {
		f.part.StreamRefused(2)
		f.part.StreamRefused(9)
		f.Now = f.Now.Add(f.Self.Period / 2)
	}
	if got := f.watched(); !slices.Equal(got, []core.NodeID{2, 2}) {
		t.Errorf("reopened %v in two periods", got)
	}
}

func TestOverloadDefersWatchStreamsForAtMostAMinute(t *testing.T) {
	for slack, want := range map[time.Duration]time.Duration{0: 0, 300 * time.Millisecond: 3 * time.Second, 10 * time.Second: time.Minute} {
		var w watches
		now := core.Instant(time.Hour)
		for round := range 2 {
			began := now
			for w.deferred(now, slack) && now.Sub(began) < time.Hour {
				now = now.Add(time.Second)
			}
			if got := now.Sub(began); got != want {
				t.Errorf("slack %v, round %d: deferred for %v, want %v", slack, round, got, want)
			}
		}
	}
}
