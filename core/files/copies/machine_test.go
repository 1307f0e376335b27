package copies

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
)

// A harness drives the Machine of member 1, or of a worker, in a cluster whose first three members vote.
type harness struct {
	*Machine
	now     core.Instant
	members []Member
	files   []File
	holders map[Key][]core.NodeID
	// outcomes says how members answer a Send. Those in silent answer nothing.
	outcomes map[core.NodeID]Outcome
	silent   map[core.NodeID]bool

	sends   []core.Instant
	answers []Effect
}

func newHarness(members int, worker bool) *harness {
	h := &harness{
		Machine: New(Options{Kind: Results, Worker: worker}), now: core.Instant(time.Hour),
		holders: map[Key][]core.NodeID{}, outcomes: map[core.NodeID]Outcome{}, silent: map[core.NodeID]bool{},
	}
	for i := range members {
		h.members = append(h.members, Member{ID: core.NodeID(i + 1), Up: true, Voter: i < 3})
	}
	h.announce(false)
	h.pass(time.Minute)
	return h
}

func (h *harness) announce(leaderless bool) {
	r := Roster{Self: 1, Members: slices.Clone(h.members), Leaderless: leaderless}
	if h.opt.Worker {
		r.Self = 99
	}
	h.step(r)
}

// add puts a result on this machine and on some others.
func (h *harness) add(holders ...core.NodeID) File {
	f := File{Key: ResultKey(core.Fence(len(h.files) + 1))}
	h.files, h.holders[f.Key] = append(h.files, f), holders
	return f
}

func (h *harness) step(ev Event) {
	for effects := h.Step(h.now, ev); len(effects) > 0; effects = effects[1:] {
		if answer := h.perform(effects[0]); answer != nil {
			effects = append(effects, h.Step(h.now, answer)...)
		}
	}
}

func (h *harness) perform(e Effect) Event {
	switch e := e.(type) {
	case List:
		return Listed{Files: slices.Clone(h.files)}
	case Ask:
		answer := Answered{ID: e.ID}
		for _, key := range e.Keys {
			answer.Has = append(answer.Has, slices.Contains(h.holders[key], e.To))
		}
		if h.silent[e.To] {
			answer.Has = nil
		}
		return answer
	case Send:
		h.sends = append(h.sends, h.now)
		if h.silent[e.To] {
			return nil
		}
		if h.outcomes[e.To] == Stored {
			h.holders[e.Key] = append(h.holders[e.Key], e.To)
		}
		return Sent{ID: e.ID, Outcome: h.outcomes[e.To], Copies: 2, Why: "no room"}
	}
	h.answers = append(h.answers, e)
	return nil
}

func (h *harness) pass(d time.Duration) {
	end := h.now.Add(d)
	for h.Next() <= end {
		h.now = max(h.now, h.Next())
		h.step(Tick{})
	}
	h.now = end
}

func TestARebootMovesNothingAndADepartureDoesAtOnce(t *testing.T) {
	h := newHarness(4, false)
	f := h.add(2)
	h.members[1].Up = false
	h.announce(false)
	h.pass(10*time.Minute - time.Second)
	if len(h.sends) != 0 {
		t.Fatalf("got %d transfers within ten minutes, want none", len(h.sends))
	}
	h.pass(time.Second)
	if len(h.sends) != 1 {
		t.Fatalf("got %d transfers after ten minutes, want 1", len(h.sends))
	}
	h.members = slices.DeleteFunc(h.members, func(m Member) bool { return m.ID == h.holders[f.Key][1] })
	h.announce(false)
	if len(h.sends) != 2 {
		t.Errorf("got %d transfers after a departure, want 2", len(h.sends))
	}
}

func TestASilentMemberStopsNoRepair(t *testing.T) {
	h := newHarness(5, false)
	for range 5000 {
		h.add()
	}
	h.silent[4], h.members = true, h.members[:4]
	h.announce(false)
	if len(h.sends) != 5000 || len(h.items) != 0 || h.Next().Sub(h.now) != time.Hour {
		t.Errorf("got %d transfers, %d open results and a tick in %v; want 5000, none and 1h", len(h.sends), len(h.items), h.Next().Sub(h.now))
	}
}

func TestARefusedHandOverEndsTheWaitAndGoesOnWithGrowingPauses(t *testing.T) {
	h := newHarness(1, true)
	f := h.add()
	h.outcomes[1] = Refused
	h.step(Place{Ticket: 7, File: f, HandOver: true})
	if want := []Effect{Placed{7, 0, "no room"}}; !slices.Equal(h.answers, want) {
		t.Fatalf("got %v, want %v", h.answers, want)
	}
	h.pass(24 * time.Hour)
	for i, want := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second} {
		if got := h.sends[i+1].Sub(h.sends[i]); got != want {
			t.Errorf("pause %d: got %v, want %v", i, got, want)
		}
	}
	h.outcomes[1] = Stored
	h.pass(2 * time.Minute)
	if len(h.holders[f.Key]) != 1 || len(h.sends) > 1500 {
		t.Errorf("after a day: got the holders %v and %d tries, want one, and a try a minute", h.holders[f.Key], len(h.sends))
	}
}

func TestAHandOverStallsAfterAMinuteWithALeader(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		h := newHarness(1, true)
		h.outcomes[1], h.silent[1] = Failed, hangs
		h.announce(true)
		h.step(Place{File: h.add(), HandOver: true})
		h.pass(time.Hour)
		h.announce(false)
		h.pass(59 * time.Second)
		early := len(h.answers)
		h.pass(time.Second)
		if early != 0 || !strings.Contains(fmt.Sprint(h.answers), "made no progress for 1m") {
			t.Errorf("hangs %t: got %v, %d of them early; want a stall after a minute", hangs, h.answers, early)
		}
	}
}

func TestAFullMemberIsNotOfferedEveryResultAgainAndAgain(t *testing.T) {
	h := newHarness(3, false)
	for range 2000 {
		h.add()
	}
	h.outcomes[2], h.members = Refused, h.members[:2]
	h.announce(false)
	h.pass(time.Minute)
	early := h.Shortage(h.now)
	h.pass(9 * time.Minute)
	if s := h.Shortage(h.now); early.Files != 0 || s.Files != 2000 || !strings.Contains(s.Why, "no room") || len(h.sends) > 1000 {
		t.Errorf("got %+v, then %+v, and %d tries; want a shortage only later, and few tries", early, s, len(h.sends))
	}
	h.outcomes[2] = Stored
	h.pass(3 * time.Minute)
	if s := h.Shortage(h.now); s.Files != 0 {
		t.Errorf("with room: got %+v, want no shortage", s)
	}
}

func TestADrainMovesOnlyWhatNoUndrainedMemberHas(t *testing.T) {
	h := newHarness(3, false)
	h.members[1].Drained = true
	h.announce(false)
	h.add(3)
	atRisk := h.add(2)
	h.step(Release{})
	if got := h.holders[atRisk.Key]; len(h.sends) != 1 || !slices.Contains(got, 3) || h.answers[0].(Released).Why != "" {
		t.Errorf("got %d transfers, the holders %v and %v; want one transfer to member 3", len(h.sends), got, h.answers)
	}
}

func TestEveryLaterPoolFindsRoomAndNoneCausesADeletion(t *testing.T) {
	b := Budget{Free: 100 << 30, Reserve: 4 << 30}
	var others int64
	for pool := range 12 {
		share := b.Share(0, others)
		b.Free, others = b.Free-share, others+share
		if share < 100<<20 || b.Lack(0, true) != 0 {
			t.Errorf("pool %d gets %d MiB, and then %d bytes are lacking; want 100 at least, and none", pool, share>>20, b.Lack(0, true))
		}
	}
}

func TestACopyIsNoSpareBecauseOfADrainedMember(t *testing.T) {
	r := Roster{Self: 1, Members: []Member{{ID: 1}, {ID: 2, Drained: true}}}
	if got := WorthOf(ResultKey(1), r, []core.NodeID{1, 2}); got != Shared {
		t.Errorf("got the worth %d, want %d", got, Shared)
	}
}
