package stream

import (
	"net/netip"
	"testing"
	"time"

	"hb/netutil/nettest"
)

func TestExpectAckWatchesAStreamThatThePeerHasDialled(t *testing.T) {
	a := newAuthority(t)
	leader := a.talker(t, 1, testAnswers)
	holder := a.talker(t, 2, testAnswers)
	stalls := make(chan netip.AddrPort, 1)
	holder.pool.OnStall(func(at netip.AddrPort) { stalls <- at })
	leader.pool.Send(holder.at, []byte("entry"))
	nettest.Await(t, holder.got, "the entry")
	stream := holder.guard.latestReverse(leader.key(t), time.Now().Add(-idleLimit))
	deafen(t, socketOf(stream.tcp))
	// Writing to the stream directly leaves its stallWatch unarmed.
	stream.write(t.Context(), [][]byte{[]byte("renewal")})
	nettest.Eventually(t, "the renewal is retransmitted", func() bool { return stuck(socketOf(stream.tcp)) })

	holder.pool.ExpectAck(leader.at, leader.key(t))
	if got := nettest.Await(t, stalls, "a stall"); got != leader.at {
		t.Errorf("the stream to %v has stalled, want %v", got, leader.at)
	}
}
