package probe_test

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/membership"
	"hb/core/membership/member"
	"hb/core/node/part/parttest"
	"hb/core/node/probe"
	"hb/core/wire"
)

// hop is how long the network takes to deliver anything.
const hop = 10 * time.Millisecond

// A network connects the parts of several members.
type network struct {
	t        *testing.T
	nodes    []*node
	inFlight []func()
	// dropDatagram and dropFrame report whether something is lost on the way.
	dropDatagram, dropFrame func(from, to core.NodeID) bool
}

// A node is the part of one member, and its Host.
type node struct {
	*parttest.Cluster
	net     *network
	part    *probe.Part
	packets []*wire.Packet // all that it has sent
	reach   membership.Reach
	routed  int // how many of Frames the network has taken
}

func never(_, _ core.NodeID) bool { return false }

// newNetwork returns n members that reach each other, and the first of them.
func newNetwork(t *testing.T, n int) (*network, *node) {
	net := &network{t: t, dropDatagram: never, dropFrame: never}
	for i := range n {
		m, row := &node{Cluster: parttest.New(n, nil), net: net}, parttest.Row(core.NodeID(i+1))
		m.Self.ID, m.Self.Name, m.Self.Addr, m.Leader = row.ID, row.Name, row.Addr, 0
		m.part = probe.New(m.Env, m, false)
		m.OnAdvance = m.part.Advance
		net.nodes = append(net.nodes, m)
	}
	return net, net.nodes[0]
}

// send calls deliver with the node at an address after one hop, unless drop objects.
func (m *node) send(to netip.AddrPort, drop func(from, to core.NodeID) bool, deliver func(*probe.Part)) {
	for _, peer := range m.net.nodes {
		if peer.Self.Addr == to && !drop(m.Self.ID, peer.Self.ID) {
			m.net.inFlight = append(m.net.inFlight, func() { deliver(peer.part) })
		}
	}
}

func (m *node) SendDatagram(to netip.AddrPort, _ core.NodeID, data []byte) {
	packet := &wire.Packet{}
	if err := wire.DecodePacket(packet, data); err != nil {
		m.net.t.Fatal(err)
	}
	m.packets = append(m.packets, packet)
	m.send(to, m.net.dropDatagram, func(p *probe.Part) { p.HandlePacket(packet) })
}

func (m *node) SendEcho(to netip.AddrPort, e *wire.Envelope) {
	e.From = uint64(m.Self.ID)
	m.send(to, m.net.dropFrame, func(p *probe.Part) { p.HandleEcho(e, e.GetEcho()) })
}

func (m *node) Reach(r membership.Reach) { m.reach = r }

// step lets one hop pass.
func (net *network) step() {
	for _, m := range net.nodes {
		for _, f := range m.Frames[m.routed:] {
			m.send(parttest.Row(f.To).Addr, net.dropFrame, func(p *probe.Part) {
				if ask := f.GetMeshAsk(); ask != nil {
					p.HandleMeshAsk(m.Self.ID, ask)
				} else {
					p.HandleMesh(f.GetMesh())
				}
			})
		}
		m.routed, m.Now = len(m.Frames), m.Now.Add(hop)
	}
	arrived := net.inFlight
	net.inFlight = nil
	for _, deliver := range arrived {
		deliver()
	}
	for _, m := range net.nodes {
		m.Settle()
	}
}

func (net *network) pass(d time.Duration) {
	for range d / hop {
		net.step()
	}
}

func (m *node) start(q probe.Request) uint64 {
	id := m.Open("")
	m.part.Handle(id, q)
	return id
}

// await returns the answer to a request, which must have type A and come within limit.
func await[A any](m *node, id uint64, limit time.Duration) A {
	t := m.net.t
	t.Helper()
	for end := m.Now.Add(limit); len(m.Replies[id]) == 0 && m.Now < end; {
		m.net.step()
	}
	body, _ := m.Answer(id)
	answer, ok := body.(A)
	if !ok {
		t.Fatalf("the answer within %v is %v, want a %T", limit, body, answer)
	}
	return answer
}

// update changes what m knows of another member.
func (m *node) update(id core.NodeID, change func(*member.Row)) {
	row := parttest.Row(id)
	row.Instance++
	change(&row)
	m.Table.Merge(m.Now, member.Evidence{Row: row})
}

func TestOnlyAMemberOfThisClusterIsAnsweredAndCountsAsAContact(t *testing.T) {
	for _, test := range []struct {
		name    string
		from    core.NodeID
		cluster core.ClusterID
		want    bool
	}{{"member", 2, core.ClusterID{1}, true}, {"stranger", 9, core.ClusterID{1}, false}, {"other cluster", 2, core.ClusterID{2}, false}} {
		_, m := newNetwork(t, 2)
		consumed := m.part.HandlePacket(&wire.Packet{Kind: wire.KindProbe, Cluster: wire.TagOf(test.cluster, 0), From: test.from, Instance: 1, Target: 1, Nonce: 64})
		_, contact := m.part.LastContact(test.from)
		if answered := len(m.packets) > 0; !consumed || contact != test.want || answered != test.want {
			t.Errorf("%s: consumed %v, contact %v, answered %v", test.name, consumed, contact, answered)
		}
	}
}

func TestTheDetectorsPingsGiveTheRoundTripTime(t *testing.T) {
	_, m := newNetwork(t, 2)
	row := parttest.Row(2)
	unknown := m.part.RTT(row)
	m.part.SentDatagram(2, wire.AppendPacket(nil, &wire.Packet{Kind: wire.KindPing, From: 1, Target: 2, Nonce: 7}))
	m.Pass(30 * time.Millisecond)
	if m.part.HandlePacket(&wire.Packet{Kind: wire.KindAck, Cluster: m.Self.Tag(), From: 2, Nonce: 7}) {
		t.Error("the ack was kept from the failure detector")
	}
	measured := m.part.RTT(row)
	m.Now = m.Now.Add(time.Minute)
	if got := []time.Duration{unknown, measured, m.part.RTT(row)}; !slices.Equal(got, []time.Duration{-1, 30 * time.Millisecond, -1}) {
		t.Errorf("before, after and long after the ping: %v", got)
	}
}
