package discover

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"hb/core"
)

func TestAnOverloadedNodePassesDeadSeedsQuickly(t *testing.T) {
	const seeds, dialTimeout, slack = 60, 2 * time.Second, 5 * time.Second
	var j joins
	for i := range seeds {
		j.add(netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), 7117), seeds)
	}
	r := rand.New(rand.NewPCG(1, 1))
	now := core.Instant(time.Hour)
	for range 6 {
		for _, addr := range j.due(now, slack, r) {
			j.end(addr)
		}
		now = now.Add(dialTimeout)
	}
	if !j.idle() {
		t.Errorf("%d of %d seeds are untried after six dial timeouts", len(j.waiting), seeds)
	}
}
