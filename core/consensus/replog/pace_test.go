package replog

import (
	"testing"
	"time"
)

// link is a line on which a page takes its length, and that of those which were given
// up before it and are still on their way.
type link struct {
	perSecond int
	busy      time.Duration // until when, from the beginning
}

func (k *link) page(now time.Duration, bytes int) time.Duration {
	k.busy = max(k.busy, now) + time.Duration(bytes)*time.Second/time.Duration(k.perSecond)
	return k.busy - now
}

func TestPagesFitTheLink(t *testing.T) {
	const entry = 1 << 20 // the longest
	for name, perSecond := range map[string]int{
		"2 Mbit/s":   2_000_000 / 8,
		"256 kbit/s": 256_000 / 8,
		"1 Gbit/s":   1_000_000_000 / 8,
	} {
		for _, longest := range []int{0, min(entry, 4*perSecond)} {
			k, p, now, came := link{perSecond: perSecond}, pace{}, time.Duration(0), 0
			for now < time.Minute {
				bytes := max(p.bytes(1<<20), longest)
				if took := k.page(now, bytes); took < p.timeout() {
					p.came(bytes, took)
					now, came = now+took, came+bytes
				} else { // another is asked for the same, for nothing, and then the late one comes
					k.page(now+p.timeout(), bytes)
					p.came(bytes, took)
					now, came = now+took, came+bytes
				}
			}
			if share := 100 * came / (60 * perSecond); share < 40 {
				t.Errorf("%s, entries of %d bytes: only %d%% of the link are used", name, longest, share)
			}
		}
	}
}
