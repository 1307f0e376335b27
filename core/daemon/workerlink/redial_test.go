package workerlink

import (
	"net/netip"
	"testing"
	"time"

	"hb/core"
)

func TestOnlyTheAddressOfAWorkerThatRedialsIsDelayed(t *testing.T) {
	var r redials
	now, busy, fleet := core.Instant(time.Hour), netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	for i := range core.NodeID(2 * dialBurst) {
		r.count(now, 1, busy)
		r.count(now, 2+i, fleet)
	}
	got := [3]time.Duration{r.delay(now, busy), r.delay(now, fleet), r.delay(now.Add(time.Minute), busy)}
	if want := [3]time.Duration{dialDelay, 0, 0}; got != want {
		t.Errorf("the delays of that address, of a fleet behind another, and a minute later are %v, want %v", got, want)
	}
	r.count(now.Add(time.Hour), 1, busy)
	if len(r.buckets) != 1 || len(r.slowed) != 0 {
		t.Errorf("got %d buckets and %d addresses an hour later, want 1 and 0", len(r.buckets), len(r.slowed))
	}
}
