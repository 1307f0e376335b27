package membership_test

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/membership"
	"hb/core/wire"
)

func TestAMissedKillIsRecheckedWithTheLeader(t *testing.T) {
	for _, c := range []struct {
		name    string
		lossFor time.Duration // how long the cut outlasts the log's entry
		upAgain bool
		want    bool // that the victim is dead within a second
	}{
		{"the first question arrives", 0, false, true},
		{"two questions are lost", 500 * time.Millisecond, false, true},
		{"the log has the member up again", 0, true, false},
	} {
		l := cluster(t, 1, 5)
		leader, victim, away := l.nodes[0], l.nodes[1], l.nodes[2]
		for _, s := range l.nodes {
			s.m.SetLog(wire.LogHint{Leader: leader.id, Term: 1})
		}
		l.run(5 * time.Second)
		isolated := true
		l.cut = func(a, b *station) bool {
			return (a == away || b == away) && (isolated || a == victim || b == victim)
		}
		l.kill(victim)
		l.step(leader, membership.Refused{Addr: victim.addr})
		l.run(time.Second)
		if leader.status(victim) != core.Dead || away.status(victim) == core.Dead {
			t.Fatalf("%s: the kill was not missed:\n%s", c.name, l.views())
		}

		l.step(away, membership.Logged{ID: victim.id, Crashed: true})
		if c.upAgain {
			l.step(away, membership.Logged{ID: victim.id})
		}
		l.run(c.lossFor)
		isolated = false
		l.run(time.Second - c.lossFor)
		if dead := away.status(victim) == core.Dead; dead != c.want {
			t.Errorf("%s: dead is %v, want %v", c.name, dead, c.want)
		}
	}
}

func TestAMemberThatIsBackHearsTheLeaderAtOnce(t *testing.T) {
	for seed := range uint64(20) {
		l := cluster(t, seed, 20)
		leader, away := l.nodes[0], l.nodes[1]
		for _, s := range l.nodes {
			s.m.SetLog(wire.LogHint{Leader: leader.id, Term: 1})
		}
		l.impair(away, 1, 1, 7*time.Second)
		back := l.now
		l.until(time.Minute, "it has refuted its death", func() bool { return away.m.Table().Self().Incarnation > 0 })
		l.run(10 * time.Millisecond)
		if heard, _ := away.m.Heard(leader.id); heard < back {
			t.Errorf("seed %d: it has not heard the leader in the %v since its return", seed, l.now.Sub(back))
		}
	}
}
