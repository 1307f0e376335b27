package copies

import (
	"testing"
	"time"

	"hb/core"
)

// A node that has started cannot know whether a machine was lost just before.
func TestALeaderAuditsSoonAfterItsStart(t *testing.T) {
	for _, c := range []struct{ rebooting, want time.Duration }{
		{rebooting: 0, want: time.Minute},
		{rebooting: 3 * time.Minute, want: 3 * time.Minute},
		{rebooting: time.Hour, want: 10 * time.Minute},
	} {
		var auditor Auditor
		var audits []time.Duration
		for age := time.Duration(0); age < 2*time.Hour; age += 5 * time.Second {
			now := core.Instant(time.Hour + age)
			view := AuditView{Leading: true, Members: []core.NodeID{1, 2, 3}, Rebooting: age < c.rebooting}
			if auditor.Step(now, view) {
				audits = append(audits, age)
				auditor.Done(now, time.Millisecond, true)
			}
		}
		if len(audits) != 1 || audits[0] != c.want {
			t.Errorf("a member reboots for %v: got audits after %v, want one after %v", c.rebooting, audits, c.want)
		}
	}
}
