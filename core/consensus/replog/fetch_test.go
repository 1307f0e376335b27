package replog

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"hb/core/wire"
)

// behind is a cluster of five voters of which one was away while the log went on
// and was compacted. Its snapshot takes many pieces.
func behind(t *testing.T, seed uint64) (w *world, away *site) {
	w = newWorld(t, seed)
	w.opt.Voters = 5
	w.opt.Limits = Limits{SnapshotEntries: 10, TailEntries: 5, MessageBytes: 100}
	w.cluster(5)
	for _, s := range w.sites {
		if s != w.leader() {
			away = s
		}
	}
	w.crash(away, true)
	w.run(2 * time.Second) // nobody keeps entries for who is down
	w.write("some words to fill a snapshot", 60)
	return w, away
}

func TestAVotersSnapshotComesInPiecesFromAnybody(t *testing.T) {
	var givers int
	for seed := range uint64(5) {
		w, away := behind(t, seed)
		pages := map[int]int{}
		for _, s := range w.sites {
			pages[s.n] = s.pages
		}
		before := away.snaps
		away.life += int(seed) // it draws other lots in each
		w.start(away)
		w.until("all level", 20*time.Second, w.level)
		if away.snaps == before || away.log.Role(away.raft) != "voter" {
			t.Errorf("%d snapshots, role %s", away.snaps, away.log.Role(away.raft))
		}
		if away.pulls < 5 {
			t.Errorf("a snapshot of many pieces came with %d pulls", away.pulls)
		}
		for _, s := range w.sites {
			if s.pages > pages[s.n] && s != w.leader() {
				givers++
			}
		}
		// The promise that came with it is on its disk.
		w.crash(away, true)
		w.start(away)
		w.until("all level", 10*time.Second, w.level)
	}
	if givers == 0 {
		t.Error("in five clusters only leaders gave snapshots")
	}
}

// The leader's heartbeats go on beside a transfer, and a new leader does not
// make it begin anew.
func TestAVotersSnapshotOutlivesItsLeader(t *testing.T) {
	for seed := range uint64(5) {
		w, away := behind(t, seed)
		w.start(away)
		w.until("a piece came", 10*time.Second, func() bool { return away.log.follow.piece != nil })
		w.crash(w.leader(), true)
		w.until("another leads", 10*time.Second, func() bool { return w.leader() != nil })
		w.write("b", 5)
		w.until("all level", 20*time.Second, w.level)
		if away.log.engine == nil {
			t.Error("it votes no more")
		}
	}
}

// While a snapshot is pulled, the log goes on and newer ones are made.
func TestABusyLogDoesNotStarveWhoPullsASnapshot(t *testing.T) {
	w, away := behind(t, 9)
	w.start(away)
	for i, before := 0, away.snaps; away.snaps == before; i++ {
		if i == 100 {
			t.Fatalf("no snapshot came while 500 entries were written\n%s", w.describe())
		}
		w.write(fmt.Sprint("more", i), 5)
	}
	w.until("all level", 20*time.Second, w.level)
}

// slowLink lets a site catch up with a log that goes on, over a link on which the
// snapshot takes as long as four or more new ones at the others. It must come only once.
func slowLink(t *testing.T, w *world, late *site) {
	t.Helper()
	w.slow = 300 * time.Millisecond // a page
	size := len(pack(w.leader().data))
	takes := time.Duration(size/w.opt.Limits.MessageBytes+1) * w.slow
	every := takes / time.Duration(4*w.opt.Limits.SnapshotEntries)
	w.start(late)
	begin, before := w.now, late.snaps
	for i := 0; late.at+5 < w.leader().at; i++ {
		if w.now.Sub(begin) > 3*takes {
			t.Fatalf("a snapshot that takes %v has come %d times in %v\n%s", takes, late.snaps-before, w.now.Sub(begin), w.describe())
		}
		w.propose(w.leader(), fmt.Sprint("busy-", i))
		w.run(every)
	}
	if late.snaps != before+1 {
		t.Errorf("%d snapshots were installed", late.snaps-before)
	}
}

func TestAVoterBehindASlowLinkGetsABusyLog(t *testing.T) {
	for seed := range uint64(5) {
		w, away := behind(t, seed)
		w.delay = 1 // a stream keeps its messages in order
		away.life += int(seed)
		slowLink(t, w, away)
		w.until("all level", 20*time.Second, w.level)
	}
}

func TestAJoinerBehindASlowLinkGetsABusyLog(t *testing.T) {
	for seed := range uint64(5) {
		w, away := behind(t, seed)
		w.start(away)
		w.until("all level", 20*time.Second, w.level)
		w.delay = 1
		late := w.add()
		late.life += int(seed)
		slowLink(t, w, late)
		if w.leader().log.Role(late.raft) != "member" {
			t.Errorf("it is a %s", w.leader().log.Role(late.raft))
		}
	}
}

// What is kept for one who has fallen silent, or is too slow for the log, is bounded.
func TestNothingIsKeptForEverForWhoPulls(t *testing.T) {
	w, _ := behind(t, 1)
	s := w.leader()
	s.log.Step(w.now, PullAsked{From: 99, Pull: &wire.Pull{From: 1, MaxBytes: 50}})
	next := s.log.SnapshotIndex() + 1
	w.write("a", 100)
	if s.log.FirstIndex() != next {
		t.Errorf("the log begins at %d, and %d is needed next", s.log.FirstIndex(), next)
	}
	w.run(lendFor + time.Second)
	if kept := s.log.SnapshotIndex() - s.log.FirstIndex(); kept > uint64(w.opt.Limits.TailEntries) {
		t.Errorf("%d entries are kept for one who has gone", kept)
	}
	// One who goes on too slowly.
	limits := &s.log.opt.Limits
	limits.TailBytes = 2000
	for i := range 100 {
		s.log.Step(w.now, PullAsked{From: 99, Pull: &wire.Pull{From: 1, MaxBytes: 1, SnapshotIndex: s.log.SnapshotIndex()}})
		w.write(fmt.Sprint("b", i), 10)
		if most := limits.TailBytes + int(s.log.tail.body.Size()) + 2*limits.SnapshotEntries*100; s.log.tail.bytes > most {
			t.Fatalf("%d bytes of the log are kept, more than %d", s.log.tail.bytes, most)
		}
	}
}

func TestASnapshotDamagedOnItsWayIsNotTaken(t *testing.T) {
	w, away := behind(t, 3)
	w.start(away)
	w.until("a piece came", 10*time.Second, func() bool { return away.log.follow.piece != nil })
	away.log.follow.piece.Data = bytes.ToUpper(away.log.follow.piece.Data)
	from, before := away.log.follow.pieceFrom, away.snaps
	w.until("the piece is dropped", 10*time.Second, func() bool {
		return away.log.follow.piece == nil || away.log.follow.pieceFrom != from
	})
	if away.snaps != before {
		t.Fatal("it was installed")
	}
	w.until("all level", 20*time.Second, w.level)
}

func TestASnapshotWhoseSourceHasDiedIsSoughtElsewhereAtOnce(t *testing.T) {
	for seed := range uint64(5) {
		w, away := behind(t, seed)
		w.start(away)
		follow := &away.log.follow
		w.until("a piece came", 10*time.Second, func() bool { return follow.piece != nil })
		source := follow.pieceFrom
		for _, s := range w.sites {
			if s.node == source {
				w.crash(s, false)
			}
		}
		w.run(3500 * time.Millisecond)
		w.step(away, Died{Node: source})
		w.until("a piece came from another", time.Second, func() bool { return follow.pieceFrom != source })
	}
}
