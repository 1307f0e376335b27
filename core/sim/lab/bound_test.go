package lab

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/membership"
	"hb/core/membership/detect/swim"
	"hb/core/membership/member"
)

// largeCluster returns a cluster on a local network whose members know their round trips.
func largeCluster(members int) *Lab {
	l := New(Options{Seed: 1, Members: members, Detector: swim.New, Network: Network{Delay: 250 * time.Microsecond}, Compact: true})
	l.Run(4 * time.Second)
	return l
}

// Few crashes are suspected as late as they can be, so the test adds that worst case to the time
// from the first suspicion to the last verdict.
func TestALargeClusterKnowsOfACrashInTime(t *testing.T) {
	skipIfShort(t)
	const (
		latestSuspicion = 2820 * time.Millisecond
		guarantee       = 5500 * time.Millisecond
	)
	for _, members := range []int{300, 2000} {
		l := largeCluster(members)
		for victim := range 3 {
			var suspected, lastVerdict time.Duration
			verdicts := 0
			l.OnClaim = func(_ int, e *member.Evidence) bool {
				if e.ID == ID(victim) && suspected == 0 {
					suspected = l.Now()
				}
				return true
			}
			l.OnChange = func(_ int, c *membership.Changed) {
				if c.After.ID == ID(victim) && c.After.Status == core.Dead {
					lastVerdict = l.Now()
					verdicts++
				}
			}
			l.Kill(victim)
			l.Run(guarantee)
			if want := members - victim - 1; verdicts != want {
				t.Fatalf("%d members: %d verdicts after %v, want %d", members, verdicts, guarantee, want)
			}
			if worst := latestSuspicion + lastVerdict - suspected; worst > guarantee {
				t.Errorf("%d members: dead after up to %v, want at most %v", members, worst, guarantee)
			}
		}
	}
}

func TestALargeClusterLetsAStoppedProcessRefute(t *testing.T) {
	skipIfShort(t)
	l := largeCluster(1000)
	suspicions := 0
	l.OnChange = func(at int, c *membership.Changed) {
		switch c.After.Status {
		case core.Suspect:
			suspicions++
		case core.Dead:
			t.Fatalf("member %d calls %s dead after a stop of 3 s", at, c.After.Name)
		}
	}
	for stopped := range 8 {
		l.Stop(stopped)
		l.Run(3 * time.Second)
		l.Unblock(stopped, 0)
		l.Run(3 * time.Second)
	}
	if suspicions == 0 {
		t.Error("no stopped member was suspected")
	}
}
