package overload

import (
	"testing"
	"time"

	"hb/core"
)

// fire lets n timers fire late, a second apart, and returns the slack.
func fire(g *Gauge, now *core.Instant, n int, late time.Duration) time.Duration {
	for range n {
		*now = now.Add(time.Second + late)
		g.Observe(*now, now.Add(-late))
	}
	return g.Slack()
}

func TestSlackFollowsLastingDelayOnly(t *testing.T) {
	var g Gauge
	now := core.Instant(time.Hour)
	for _, step := range []struct {
		name       string
		n          int
		late, want time.Duration
	}{
		{"a busy machine", 20, 10 * time.Millisecond, 0},
		{"idle again", 5, 0, 0},
		{"one long pause", 1, time.Hour, 0},
		{"lasting delay", 5, 100 * time.Millisecond, time.Second},
		{"very long delay", 10, time.Minute, MaxSlack},
		{"recovery", 60, 0, 0},
	} {
		if got := fire(&g, &now, step.n, step.late); got != step.want {
			t.Errorf("%s: slack %v, want %v", step.name, got, step.want)
		}
	}
}

func TestALongRunQueueCountsAtOnce(t *testing.T) {
	for waiting, want := range map[int]time.Duration{0: 0, 3: 0, 20: time.Second, 1 << 20: MaxSlack} {
		var g Gauge
		g.ObserveQueue(core.Instant(time.Hour), waiting)
		if g.Slack() != want {
			t.Errorf("%d waiting: slack %v, want %v", waiting, g.Slack(), want)
		}
	}
	if slack := (*Gauge)(nil).Slack(); slack != 0 {
		t.Errorf("a nil gauge has slack %v", slack)
	}
}

func TestABacklogCountsIfItLasts(t *testing.T) {
	var g Gauge
	now := core.Instant(time.Hour)
	g.ObserveBacklog(now, 5*time.Second)
	if g.Slack() != 0 {
		t.Errorf("slack %v after one datagram, want none", g.Slack())
	}
	for range 10 {
		g.ObserveBacklog(now, 5*time.Second)
	}
	if g.Slack() != 20*time.Second {
		t.Errorf("slack %v, want 20s", g.Slack())
	}
}

func TestOnlyUnusualWaitingCounts(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name        string
		ran, waited time.Duration
		want        int
	}{
		{"asleep", 0, 0, 0},
		{"idle on a busy machine", 2 * ms, 40 * ms, 0},
		{"working on a busy machine", 400 * ms, 500 * ms, 1},
		{"one of 200 that start on two cores", 8 * ms, 610 * ms, 70},
	} {
		if got := WaitRatio(c.ran, c.waited, time.Second); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func TestTheSlackOfFewMachinesIsOnlyTheirDelay(t *testing.T) {
	for _, c := range []struct {
		machines   int
		late, want time.Duration
	}{
		{3, 80 * time.Millisecond, 0},
		{3, time.Second, time.Second},
		{30, time.Second, time.Second},
		{50, time.Second, 2500 * time.Millisecond},
		{200, time.Second, 10 * time.Second},
	} {
		var g Gauge
		g.SetMachines(c.machines)
		now := core.Instant(time.Hour)
		if got := fire(&g, &now, 10, c.late); got != c.want || g.Delay() != c.late {
			t.Errorf("%d machines, %v late: slack %v and delay %v, want a slack of %v", c.machines, c.late, got, g.Delay(), c.want)
		}
	}
}
