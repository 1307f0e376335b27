package streamcheck

import (
	"testing"
	"time"

	"hb/core"
)

func TestALeaderIsBlockedOnlyAfterAnUnansweredProbe(t *testing.T) {
	const ms = time.Millisecond
	locks := Look{Leading: true, LockRenewals: 375 * ms}
	for _, test := range []struct {
		name           string
		look           Look
		task, answered bool
		after          time.Duration
		probes         int
		blocked        bool
	}{
		{name: "no leases", look: Look{Leading: true}, after: time.Minute},
		{name: "a follower", look: Look{LockRenewals: 375 * ms}, after: time.Minute},
		{name: "a renewal is not yet due", look: locks, after: 400 * ms},
		{name: "the probe is under way", look: locks, after: 600 * ms, probes: 1},
		{name: "no answer", look: locks, after: 800 * ms, probes: 1, blocked: true},
		{name: "only the holder is silent", look: locks, answered: true, after: 1000 * ms, probes: 2},
		{name: "the lease of a task", look: Look{Leading: true}, task: true, after: 3000 * ms, probes: 1, blocked: true},
	} {
		var m Machine
		now := core.Instant(time.Hour)
		m.Answered(now)
		if test.task {
			m.TaskLeased(now)
		}
		probes := 0
		for end := now.Add(test.after); now < end; now = now.Add(10 * ms) {
			if !m.Step(now, test.look) {
				continue
			}
			probes++
			if test.answered {
				m.Answered(now)
			}
		}
		if probes != test.probes || m.Blocked(now) != test.blocked {
			t.Errorf("%s: %d probes, blocked %t; want %d and %t", test.name, probes, m.Blocked(now), test.probes, test.blocked)
		}
	}
}

func TestRenewalsThatGetNoAnswerBlockTheLeader(t *testing.T) {
	const interval = 375 * time.Millisecond
	for _, answered := range []bool{true, false} {
		var leader, holder Machine
		now := core.Instant(time.Hour)
		for range 2 {
			leader.Asked(now, holder.Ask(now, 0))
			leader.Step(now, Look{Leading: true, LockRenewals: interval})
			if answered {
				holder.Renewed()
			}
			now = now.Add(interval)
		}
		if leader.Blocked(now) == answered {
			t.Errorf("answered %t, and blocked %t", answered, leader.Blocked(now))
		}
	}
}
