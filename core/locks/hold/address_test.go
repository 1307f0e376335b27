package hold

import (
	"testing"
	"time"

	"hb/core"
)

// holdAddress returns a machine that has just taken an address, with so much left of its lease.
func holdAddress(t *testing.T, lease, left time.Duration) *bench {
	b := newBench(t, Options{Address: "10.0.0.9", Lease: lease, Wait: true, Service: true})
	b.step(Renewed{Sent: b.now, Fence: 7, Left: left})
	b.step(Probed{})
	b.step(AddressSet{Usable: true})
	return b
}

func TestAnAddressLastsUntilItIsGivenUp(t *testing.T) {
	lifetime := func(left time.Duration) time.Duration { // as in netutil/address
		return (left - 300*time.Millisecond).Truncate(time.Second)
	}
	for _, lease := range []time.Duration{core.LeaseShortest, 2500 * time.Millisecond, 4 * time.Second, core.Lease} {
		for left := lease; left > max(lease/2, 1300*time.Millisecond); left -= 70 * time.Millisecond {
			m := holdAddress(t, lease, left).m
			expires := start.Add(lifetime(left))
			for m.phase == holding {
				now := m.Next()
				if now > expires {
					t.Fatalf("with %v left of %v, the address expires after %v, while it is held", left, lease, expires.Sub(start))
				}
				for _, f := range m.Step(now, Tick{}) {
					if set, ok := f.(SetAddress); ok {
						expires = now.Add(lifetime(set.Until.Sub(now)))
					}
				}
			}
			if expires > start.Add(left) {
				t.Fatalf("with %v left of %v, the address lasts for %v", left, lease, expires.Sub(start))
			}
		}
	}
}

func TestAnAddressIsAnnouncedForAsLongAsItIsHeld(t *testing.T) {
	b := holdAddress(t, core.Lease, core.Lease)
	b.keep(time.Minute)
	if got := b.m.address.announced; got != 10 {
		t.Errorf("%d announcements in a minute, want five at the start and five later", got)
	}
}

func TestOnlyAnExpiredLeaseIsReportedAsOne(t *testing.T) {
	for link, want := range map[string]bool{"": true, "no carrier": false} {
		b := holdAddress(t, core.LeaseShortest, core.LeaseShortest)
		b.link = link
		b.pass(core.LeaseShortest)
		if len(b.warnings) == 0 || b.expired != want {
			t.Errorf("with the link's problem %q, the warnings are %q", link, b.warnings)
		}
	}
}
