package membership_test

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/machinekit/overload"
	"hb/core/membership"
)

// reportTo makes the other members send their load to s, as they do to a leader.
func (l *lab) reportTo(s *station) {
	for _, other := range l.nodes {
		if other != s {
			l.step(other, membership.Report{ID: s.id, To: s.addr})
		}
	}
}

// Overload delays bulletins but not pings, so the first packets after an accusation may all go to the accused.
func TestOverloadedMembersHearEachOthersAccusationOfAKilledLeader(t *testing.T) {
	for seed := range uint64(20) {
		l := newLab(t, seed)
		l.overload = new(overload.Gauge)
		l.found(3)
		l.overload.ObserveQueue(l.now, 20) // a slack of one second
		for _, s := range l.nodes {
			l.step(s, membership.Retag{Tags: map[string]string{"rack": "1"}}) // the next bulletin must wait
		}
		l.run(100 * time.Millisecond)
		leader := l.nodes[0]
		l.kill(leader)
		for range 10 {
			l.reportTo(leader)
			l.run(20 * time.Millisecond)
		}
		l.until(2*time.Second, "dead everywhere", func() bool { return l.agree(core.Dead, leader) })
	}
}

func TestAccusationsThatWereLostAreRepeated(t *testing.T) {
	for seed := range uint64(20) {
		l := cluster(t, seed, 3)
		victim := l.nodes[0]
		l.kill(victim)
		l.cut = func(_, to *station) bool { return to != victim }
		l.reportTo(victim)
		l.run(500 * time.Millisecond)
		for _, s := range l.nodes[1:] {
			if got := s.m.Witnesses(victim.id); s.status(victim) != core.Suspect || len(got) != 1 {
				t.Fatalf("seed %d: at %s the victim is %s, accused by %v", seed, s.id, s.status(victim), got)
			}
		}
		l.cut = func(_, _ *station) bool { return false }
		// A suspicion that nobody confirms lasts 15 s.
		l.until(16*time.Second, "dead everywhere", func() bool { return l.agree(core.Dead, victim) })
	}
}
