package notice

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

const start = core.Instant(time.Minute)

func TestLeaderSendsRoundsAndUrgentNotices(t *testing.T) {
	var s Schedule
	s.Event("task-done")
	s.Committed(start, 1)
	first := start.Add(roundDelay)
	if s.Step(first-1, 1) || !s.Step(first, 1) || s.Next() != core.Never {
		t.Fatalf("%+v: want one notice, %v after the first entry", s, roundDelay)
	}
	s.Committed(first, maxChanges+1)
	if got := s.Next().Sub(first); got != roundInterval {
		t.Errorf("next round after %v, want %v", got, roundInterval)
	}
	s.Event("drained")
	if !s.Step(first, 3) {
		t.Error("a drain waits for the next round")
	}
}

func TestBusyRoundIsSkipped(t *testing.T) {
	var s Schedule
	s.Committed(start, maxChanges+1)
	if s.Step(s.Next(), 1) || s.Next() != core.Never {
		t.Error("a busy round was not skipped")
	}
	s.Committed(start.Add(time.Second), 1)
	if !s.Step(s.Next(), 2) {
		t.Error("rounds do not resume")
	}
}

func TestNoticeIsForwardedOnceAfterThePull(t *testing.T) {
	var s Schedule
	s.Received(7)
	if s.Step(start, 6) || !s.Step(start, 7) {
		t.Error("want the notice forwarded when the member has entry 7")
	}
	s.Received(7)
	if s.Step(start, 7) {
		t.Error("the notice was forwarded twice")
	}
}

func TestEachNonVoterHasOneParent(t *testing.T) {
	const size, voter, down = 200, 1, 2
	members := func() (all []*wire.Agreed) {
		for id := uint64(1); id <= size; id++ {
			all = append(all, &wire.Agreed{State: "up", SinceNanos: int64(id % 7), Row: &wire.Row{Id: id, Raft: id}})
		}
		all[down-1].State = "down"
		return all
	}
	seen := map[core.NodeID]bool{voter: true, down: true}
	for queue := []core.NodeID{voter}; len(queue) > 0; queue = queue[1:] {
		for _, child := range Children(members(), []core.RaftID{voter}, queue[0], queue[0] == voter) {
			id := core.NodeID(child.Row.Id)
			if seen[id] {
				t.Fatalf("%v gets a needless notice from %v", id, queue[0])
			}
			seen[id], queue = true, append(queue, id)
		}
	}
	if len(seen) != size {
		t.Errorf("%d members get no notice", size-len(seen))
	}
}
