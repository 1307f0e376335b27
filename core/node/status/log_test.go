package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/core"
)

// indexes returns the indexes of the LogRecords that a request has got.
func (f *fixture) indexes(id uint64) (list []uint64) {
	for _, r := range f.Replies[id] {
		if rec, ok := r.Body.(LogRecord); ok {
			list = append(list, rec.Index)
		}
	}
	return list
}

func TestOnlyAFollowerOfTheLogGetsLaterEntries(t *testing.T) {
	f := newFixture(t)
	f.log.first, f.log.last = 3, 4
	once, follower := f.ask(FollowLog{}), f.ask(FollowLog{From: 4, Follow: true})
	f.log.last++
	f.Settle()
	if got := f.indexes(once); !slices.Equal(got, []uint64{3, 4}) || f.Clients.IsOpen(once) {
		t.Errorf("the reader got %v", got)
	}
	if got := f.indexes(follower); !slices.Equal(got, []uint64{4, 5}) || !f.Clients.IsOpen(follower) {
		t.Errorf("the follower got %v", got)
	}
}

func TestAPacedReaderIsHeldBackAndToldOfCompaction(t *testing.T) {
	const window = maxUnread / recordWeight
	f := newFixture(t)
	f.log.last = 1000
	id := f.ask(FollowLog{Paced: true})
	f.part.LogTaken(id, 2*recordWeight)
	f.Settle()
	if len(f.indexes(id)) != window+2 {
		t.Errorf("got %d records, want %d", len(f.indexes(id)), window+2)
	}
	f.log.first = 500
	f.Settle()
	if fault := answer[*core.Fault](t, f, id); !strings.HasSuffix(fault.Message, fmt.Sprint("entry ", window+3)) {
		t.Errorf("fault %v", fault)
	}
}

func TestAReaderIsToldOfAGapThatNoEntryFollows(t *testing.T) {
	f := newFixture(t)
	f.log.first, f.log.last = 101, 100
	for from, want := range map[uint64][]uint64{0: nil, 5: {100}, 100: {100}, 101: nil} {
		id := f.ask(FollowLog{From: from, Follow: true})
		f.Settle()
		if !slices.Equal(f.indexes(id), want) {
			t.Errorf("from %d: got %v, want %v", from, f.indexes(id), want)
		}
	}
}
