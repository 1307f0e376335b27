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
		l.until(time.Second, "dead everywhere", func() bool { return l.agree(core.Dead, victim) })
	}
}

func TestAFirewallThatRejectsOneLinkIsBelievedOnce(t *testing.T) {
	for _, n := range []int{3, 5} {
		for seed := range uint64(10) {
			l := cluster(t, seed, n)
			a, b := l.nodes[1], l.nodes[2]
			began := l.now
			l.rejects = func(from, to *station) bool { return from == a && to == b || from == b && to == a }
			l.run(30 * time.Second)
			l.pause(a, 3*time.Second)
			l.run(10 * time.Second)
			for _, s := range []*station{a, b} {
				// Each other member may suspect it once for the firewall, and once for the pause.
				if got := l.everCalled(core.Suspect, s, began); len(got) > 2*(n-1) {
					t.Fatalf("n %d, seed %d: %s was suspected %d times", n, seed, s.id, len(got))
				}
				if got := l.everCalled(core.Dead, s, began); len(got) > 0 {
					t.Fatalf("n %d, seed %d: %s was called dead by %v", n, seed, s.id, got)
				}
			}

			l.rejects = nil
			l.run(20 * time.Second)
			l.kill(a)
			l.reportTo(a)
			l.until(100*time.Millisecond, "refusals count again", func() bool { return l.agree(core.Dead, a) })
		}
	}
}

func TestAMemberBehindARejectingFirewallIsStillFoundDead(t *testing.T) {
	for seed := range uint64(10) {
		l := cluster(t, seed, 3)
		victim := l.nodes[1]
		l.rejects = func(from, to *station) bool { return from == l.nodes[2] && to == victim }
		l.run(30 * time.Second)
		l.kill(victim)
		l.until(8*time.Second, "dead everywhere", func() bool { return l.agree(core.Dead, victim) })
	}
}

// What fell due during the isolation must not be taken for a pause, which would put off all probes by as long again.
func TestAMemberThatWasIsolatedJudgesAsSoonAsBefore(t *testing.T) {
	for seed := range uint64(12) {
		l := cluster(t, seed, 3)
		l.silent = true
		isolated, victim := l.nodes[0], l.nodes[1]
		l.cut = func(from, to *station) bool { return from == isolated || to == isolated }
		l.run(time.Minute)
		l.cut = func(_, _ *station) bool { return false }
		l.run(10 * time.Second)
		l.kill(victim)
		l.until(12*time.Second, "dead everywhere", func() bool { return l.agree(core.Dead, victim) })
	}
}
