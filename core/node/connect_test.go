package node

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// connectors is a member of a cluster whose members all know what KindConnect is.
func connectors(t *testing.T) *solo {
	s := crowded(t)
	s.n.ledger.Apply(s.n.ledger.Applied()+1, &wire.Entry{WallNanos: 2, Commands: []*wire.Command{
		{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesConnect)}}},
	}})
	return s
}

// hearConnect has a member ask for a stream.
func (s *solo) hearConnect(from core.NodeID) {
	s.t.Helper()
	row, known := s.n.membership.Table().Get(from)
	if !known {
		s.t.Fatal("no such member")
	}
	p := wire.Packet{Kind: wire.KindConnect, Cluster: s.n.self.Tag(), From: from, Instance: row.Instance}
	s.tell(Datagram{From: row.Addr, Data: wire.AppendPacket(nil, &p)})
}

// As where a firewall lets a member out, but nobody in.
func TestWhoCannotBeDialledIsAskedToDial(t *testing.T) {
	s := connectors(t)
	row, _ := s.n.paths.MemberAt(s.n.membership.Table().Rows()[1].Addr)
	asked := func(when string, want int) {
		t.Helper()
		count := 0
		for _, f := range s.n.Step(s.now, Undialled{To: row.Addr}) {
			if d, is := f.(SendDatagram); is && wire.Kind(d.Data[3]) == wire.KindConnect {
				count++
			}
		}
		if count != want {
			t.Errorf("%s it is asked %d times", when, count)
		}
	}
	asked("first", 1)
	asked("again at once", 0)
	s.now = s.now.Add(time.Second)
	asked("when the first datagram may be lost", 1)
	s.hearConnect(row.ID)
	s.now = s.now.Add(time.Second)
	asked("when it can dial nobody either", 0)
}

func TestWhoIsAskedToDialOpensAStream(t *testing.T) {
	s := connectors(t)
	s.frames = nil
	s.hearConnect(aMember)
	if got := sent[*wire.Envelope_Watch](s); len(got) == 0 || got[0].To != uint64(aMember) {
		t.Errorf("%v", got)
	}
}
