package status

import (
	"slices"
	"testing"
	"time"

	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/text/hostlist"
)

// subjects returns the subjects of the events that a request has got.
func (f *fixture) subjects(id uint64) (list []string) {
	for _, r := range f.Replies[id] {
		if rec, ok := r.Body.(events.Record); ok {
			list = append(list, rec.Subject)
		}
	}
	return list
}

func TestFollowEventsSelectsPastAndFutureEvents(t *testing.T) {
	f := newFixture(t)
	f.part.Emit("member-alive", "old", "")
	past, all, future := f.ask(FollowEvents{}), f.ask(FollowEvents{Follow: true}), f.ask(FollowEvents{FromNow: true, Follow: true})
	f.part.Emit("member-alive", "new", "")
	since := f.ask(FollowEvents{Since: f.Replies[future][0].Body.(Position).Cursor})
	for id, want := range map[uint64][]string{past: {"old"}, all: {"old", "new"}, future: {"new"}, since: {"new"}} {
		if got := f.subjects(id); !slices.Equal(got, want) {
			t.Errorf("request %d got %q, want %q", id, got, want)
		}
	}
	if f.Clients.NeedsLog() {
		t.Error("a follower makes the node follow the log")
	}
}

func TestSimilarHeadlinesShareALineAndLaterOnesWait(t *testing.T) {
	f := newFixture(t)
	f.part.Emit("agreed-down", "b", ledger.Crash)
	f.part.Emit("member-suspect", "b", "")
	f.part.Emit("agreed-down", "c", ledger.Shutdown)
	f.part.Emit("agreed-down", "a", ledger.Crash)
	f.Pass(headlineDelay)
	f.part.Emit("agreed-up", "a", "")
	f.Pass(headlineInterval - time.Second)
	want := []string{"agreed-down " + hostlist.Some([]string{"a", "b"}) + ": crash", "agreed-down c: shutdown"}
	if !slices.Equal(f.Lines, want) {
		t.Errorf("logged %q, want %q", f.Lines, want)
	}
	f.Pass(time.Second)
	if !slices.Equal(f.Lines, append(want, "agreed-up a")) {
		t.Errorf("logged %q", f.Lines)
	}
}

func TestEntriesFromBeforeARestartYieldNoHeadlines(t *testing.T) {
	f := newFixture(t)
	f.Self.Instance++
	f.part.Record(events.Record{Index: 1, Kind: "agreed-up", Subject: "n2"})
	f.part.LeaderChanged(f.View.Leader())
	f.part.Flush()
	if !slices.Equal(f.Lines, []string{"leader n1: term 1"}) {
		t.Errorf("logged %q", f.Lines)
	}
}
