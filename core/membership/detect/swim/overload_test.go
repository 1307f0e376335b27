package swim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/machinekit/overload"
	"hb/core/membership/detect"
	"hb/core/wire"
)

// overload gives the detector a slack of five seconds.
func (b *bench) overload() {
	b.d.load = new(overload.Gauge)
	b.d.load.ObserveQueue(b.now, 100)
}

func TestAProbeGetsTheSlackOfAnOverloadThatBeganLater(t *testing.T) {
	b := among(t, 10)
	ping := b.firstPing()
	b.overload()
	b.answering(5*time.Second, ping.To, ping.To%9+2)
	if got := b.status(ping.To); got != core.Alive {
		t.Errorf("within the slack the target is %s", got)
	}
	b.answering(2*time.Second, ping.To, ping.To%9+2)
	if got := b.status(ping.To); got != core.Suspect {
		t.Errorf("after the slack the target is %s", got)
	}
}

func TestSilenceOfManyStartsLittleWorkOnAnOverloadedNode(t *testing.T) {
	b := among(t, 20)
	b.overload()
	for id := core.NodeID(2); id < 10; id++ {
		b.tell(detect.Doubted{ID: id})
	}
	b.run(5 * time.Second)
	targets := map[core.NodeID]bool{}
	for _, req := range b.take(wire.KindPingReq) {
		targets[req.Packet.Target] = true
	}
	if len(targets) != 1 {
		t.Errorf("helpers were asked about %v, want one member", targets)
	}
	b.receive(20, wire.Packet{Kind: wire.KindPing, Nonce: 1, Target: 1}) // a node that hears nobody accuses nobody
	b.run(1500 * time.Millisecond)
	if len(b.d.suspicions) != maxAccused {
		t.Errorf("%d members are suspected, want %d", len(b.d.suspicions), maxAccused)
	}
}
