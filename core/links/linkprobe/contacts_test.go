package linkprobe

import (
	"testing"
	"time"

	"hb/core"
)

func TestTheRoundTripTimeFollowsTheLink(t *testing.T) {
	var c Contacts
	at := func(ms int) core.Instant { return core.Instant(time.Duration(ms) * time.Millisecond) }
	want := func(ms int, rtt time.Duration, why string) {
		t.Helper()
		if got, watched := c.RTT(at(ms), 0, peer); got != rtt || !watched {
			t.Errorf("%s: %v, want %v", why, got, rtt)
		}
	}
	c.Pinged(at(1000), peer, 1)
	c.Acked(at(1001), peer, 1)
	want(1500, time.Millisecond, "one ping, one ack")

	c.Pinged(at(2000), peer, 2)
	c.Pinged(at(2250), peer, 2)
	c.Acked(at(2251), peer, 2)
	want(2500, time.Millisecond, "the first ping was lost")

	c.Pinged(at(3000), peer, 3)
	c.Pinged(at(3010), peer, 3)
	c.Acked(at(3600), peer, 3)
	c.Acked(at(3610), peer, 3)
	want(3700, 600*time.Millisecond, "the link got slow")

	for i := range 8 {
		c.Pinged(at(4000+500*i), peer, uint64(4+i))
	}
	want(7600, -1, "nothing is answered")
	if _, watched := c.RTT(at(9000), at(8000), peer); watched {
		t.Error("a peer is watched without pings")
	}
}

func TestOneUnansweredPingEndsTheRoundTripTime(t *testing.T) {
	var c Contacts
	c.Pinged(1, peer, 1)
	c.Acked(2, peer, 1)
	c.Pinged(3, peer, 2)
	if rtt, _ := c.RTT(core.Instant(3).Add(ackTime), 0, peer); rtt >= 0 {
		t.Errorf("still %v", rtt)
	}
}

func TestSilentPeersAreForgottenInTheEnd(t *testing.T) {
	var c Contacts
	for day := range 1000 {
		c.Heard(core.Instant(1).Add(time.Duration(day)*24*time.Hour), core.NodeID(day+1))
	}
	if _, heard := c.Last(995); !heard || len(c.peers) > 20 {
		t.Errorf("%d peers; a recent one is among them: %v", len(c.peers), heard)
	}
}
