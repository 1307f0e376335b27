package probe

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/links/linkprobe"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// meshLimit is how long each of the two turns of a mesh may take: the pings take up to
	// three seconds on busy machines, and a stream may have to be opened. Clients wait for
	// ten seconds.
	meshLimit = 4 * time.Second
	// meshRelays pass on the question to each member that has not answered the straight
	// way, and its answer: where packets of one direction are lost, no stream works.
	meshRelays = 2
	// MaxMesh is how many members one mesh may have: each pings every other.
	MaxMesh = 128
	// calmMesh is the size above which the probes of a mesh can overflow the receive buffer of
	// a busy member. Links that lose packets are then measured again, with less traffic.
	calmMesh = 8
	// maxMeshParts is how many meshes a node takes part in at a time.
	maxMeshParts = 8
)

// meshing is one client's mesh of probes under way. It has two turns: in the first all
// members ping each other, in the second only those that had no answer, so that what was
// lost because the machines were busy is not taken for a cut.
type meshing struct {
	requests.Pending
	n        *Part
	whom     []core.NodeID
	nonces   []uint64     // of the turns so far
	limit    core.Instant // of the latest
	awaited  map[core.NodeID]bool
	answered map[core.NodeID]bool
	seen     map[[2]core.NodeID]meshSight // by viewer and viewed
}

// meshSight is what one member found out about another.
type meshSight struct {
	heard  bool
	rtt    time.Duration // negative: no ping was answered
	status core.Status
	counts *wire.LinkCounts // nil from an older member
}

// meshPart is this node's part in somebody's mesh.
type meshPart struct {
	ask     *wire.MeshAsk
	ticket  uint64
	replyTo []core.NodeID // who brought the question
}

// probeMesh asks members to ping each other.
func (n *Part) probeMesh(id uint64, q Mesh) {
	whom := n.meshMembers(q.Members)
	if len(whom) > MaxMesh {
		n.clients.Reply(id, core.Faultf(core.CodeUsage, "%d members are too many to test at once: at most %d", len(whom), MaxMesh).
			WithHint("name those that you want to test: hb probe --mesh NAME..."))
		return
	}
	p := &meshing{Pending: requests.Pending{ID: id}, n: n, whom: whom, answered: map[core.NodeID]bool{}, seen: map[[2]core.NodeID]meshSight{}}
	n.clients.Wait(p)
	p.begin(n, func(core.NodeID) []core.NodeID { return whom })
}

// begin asks each member to ping those that it is to ping in this turn, if there are any.
func (p *meshing) begin(n *Part, pings func(by core.NodeID) []core.NodeID) {
	nonce := n.clients.Ticket()
	p.nonces = append(p.nonces, nonce)
	p.limit, p.awaited = n.view.Now().Add(meshLimit), map[core.NodeID]bool{}
	for _, m := range p.whom {
		ask := &wire.MeshAsk{Nonce: nonce, Asker: uint64(n.view.ID()), Member: uint64(m)}
		for _, id := range pings(m) {
			ask.Whom = append(ask.Whom, uint64(id))
		}
		if len(ask.Whom) == 0 {
			continue
		}
		p.awaited[m] = true
		if m == n.view.ID() {
			defer n.HandleMeshAsk(m, ask) // it may answer at once
			continue
		}
		n.out.Send(m, meshAskFrame(ask))
		if len(p.nonces) > 1 && !p.answered[m] {
			for _, via := range p.relays(n, m) {
				n.out.Send(via, meshAskFrame(ask))
			}
		}
	}
}

// relays are members that reach one which this node may not reach.
func (p *meshing) relays(n *Part, to core.NodeID) (via []core.NodeID) {
	for _, m := range p.whom {
		if m != n.view.ID() && p.answered[m] && p.reaches(m, to) && len(via) < meshRelays {
			via = append(via, m)
		}
	}
	return via
}

// reaches reports whether a ping of one member was answered by the other.
func (p *meshing) reaches(from, to core.NodeID) bool {
	sight, told := p.seen[[2]core.NodeID{from, to}]
	return told && sight.rtt >= 0
}

// heard reports whether any member got a packet from this one.
func (p *meshing) heard(m core.NodeID) bool {
	return slices.ContainsFunc(p.whom, func(by core.NodeID) bool {
		return p.seen[[2]core.NodeID{by, m}].heard
	})
}

// meshMembers are those named, or else everybody who should be there, by name.
func (n *Part) meshMembers(named []core.NodeID) (whom []core.NodeID) {
	for _, row := range n.view.Table().Rows() {
		if len(named) > 0 && slices.Contains(named, row.ID) || len(named) == 0 && row.Living() {
			whom = append(whom, row.ID)
		}
	}
	slices.SortFunc(whom, func(a, b core.NodeID) int {
		return cmp.Or(cmp.Compare(n.view.Name(a), n.view.Name(b)), cmp.Compare(a, b))
	})
	return whom
}

func meshAskFrame(ask *wire.MeshAsk) *wire.Envelope {
	return &wire.Envelope{Body: &wire.Envelope_MeshAsk{MeshAsk: ask}}
}

// HandleMeshAsk takes part in somebody's mesh, once however often it is asked, or
// passes the question on.
func (n *Part) HandleMeshAsk(from core.NodeID, ask *wire.MeshAsk) {
	if member := core.NodeID(ask.Member); member != n.view.ID() {
		if from == core.NodeID(ask.Asker) {
			n.out.Send(member, meshAskFrame(ask))
		}
		return
	}
	if len(ask.Whom) > MaxMesh {
		return
	}
	for _, part := range n.meshParts {
		if part.ask.Asker == ask.Asker && part.ask.Nonce == ask.Nonce {
			if !slices.Contains(part.replyTo, from) {
				part.replyTo = append(part.replyTo, from)
			}
			return
		}
	}
	part := &meshPart{ask: ask, ticket: n.clients.Ticket(), replyTo: []core.NodeID{from}}
	n.meshParts = append(n.meshParts, part)
	start := linkprobe.Start{Ticket: part.ticket, Helpers: n.linkHelpers()}
	for _, id := range ask.Whom {
		row, known := n.view.Table().Get(core.NodeID(id))
		if known && row.ID != n.view.ID() && len(n.meshParts) <= maxMeshParts {
			start.Peers = append(start.Peers, n.linkPeer(row.ID, row.Addr))
		}
	}
	n.stepper.Do(n.view.Now(), start)
}

// meshProbed tells whoever asked what this node found out, if the results are of a mesh.
func (n *Part) meshProbed(f linkprobe.Done) {
	i := slices.IndexFunc(n.meshParts, func(p *meshPart) bool { return p.ticket == f.Ticket })
	if i < 0 {
		return
	}
	part := n.meshParts[i]
	n.meshParts = slices.Delete(n.meshParts, i, i+1)
	m := &wire.Mesh{Nonce: part.ask.Nonce, Asker: part.ask.Asker, Member: uint64(n.view.ID())}
	for _, r := range f.Results {
		micros := int64(-1)
		if r.Mean >= 0 {
			micros = r.Mean.Microseconds()
		}
		m.Views = append(m.Views, &wire.MeshView{
			Id: uint64(r.Peer), Heard: r.Heard, RttMicros: micros, Status: uint32(n.view.Status(r.Peer)),
			Counts: &wire.LinkCounts{
				Sent: uint32(r.Sent), Answered: uint32(r.Answered), BestMicros: r.Best.Microseconds(), WorstMicros: r.Worst.Microseconds(),
				Out: directionToWire(r.Out), Back: directionToWire(r.Back),
			},
		})
	}
	for _, to := range part.replyTo {
		if to == n.view.ID() {
			n.HandleMesh(m)
			continue
		}
		n.out.Send(to, &wire.Envelope{Body: &wire.Envelope_Mesh{Mesh: m}})
	}
}

func directionToWire(d linkprobe.Direction) *wire.LinkDirection {
	return &wire.LinkDirection{Sent: uint32(d.Sent), Received: uint32(d.Received), Passed: uint32(d.Passed), Dropped: uint32(d.Dropped)}
}

func directionFromWire(d *wire.LinkDirection) linkprobe.Direction {
	return linkprobe.Direction{Sent: int(d.GetSent()), Received: int(d.GetReceived()), Passed: int(d.GetPassed()), Dropped: int(d.GetDropped())}
}

// HandleMesh is a member's part of a mesh, to be kept or passed on.
func (n *Part) HandleMesh(m *wire.Mesh) {
	if asker := core.NodeID(m.Asker); asker != n.view.ID() {
		n.out.Send(asker, &wire.Envelope{Body: &wire.Envelope_Mesh{Mesh: m}})
		return
	}
	for p := range requests.Waiting[*meshing](n.clients) {
		by := core.NodeID(m.Member)
		turn := slices.Index(p.nonces, m.Nonce)
		if turn < 0 || !slices.Contains(p.whom, by) || len(m.Views) == 0 {
			continue
		}
		p.answered[by] = true
		if turn == len(p.nonces)-1 {
			delete(p.awaited, by)
		}
		for _, v := range m.Views {
			p.note([2]core.NodeID{by, core.NodeID(v.Id)}, v)
		}
	}
}

// note adds what a member saw in one turn to what it saw in the other.
func (p *meshing) note(pair [2]core.NodeID, v *wire.MeshView) {
	sight, again := p.seen[pair]
	if !again {
		sight.rtt = -1
	}
	if v.RttMicros >= 0 || sight.rtt < 0 {
		sight.counts = v.Counts
	}
	if v.RttMicros >= 0 {
		sight.rtt = time.Duration(v.RttMicros) * time.Microsecond
	}
	sight.heard = sight.heard || v.Heard || v.RttMicros >= 0
	sight.status = core.Status(v.Status)
	p.seen[pair] = sight
}

// Serve ends a turn when it is whole, or had its time.
func (p *meshing) Serve() core.Instant {
	n := p.n
	if n.view.Now() < p.limit && p.waits(n) {
		return p.limit
	}
	if doubts := p.doubts(n); len(p.nonces) == 1 && len(doubts) > 0 {
		p.begin(n, func(by core.NodeID) []core.NodeID { return doubts[by] })
		return p.limit
	}
	n.clients.Reply(p.ID, n.meshView(p))
	return p.limit
}

// waits reports whether a member may yet answer in this turn. In the first, one that this
// node does not reach is asked in the second, through others; there, one that nobody has
// heard is not waited for.
func (p *meshing) waits(n *Part) bool {
	if p.awaited[n.view.ID()] {
		return true
	}
	for m := range p.awaited { // any of them will do, in any order
		if len(p.nonces) == 1 && p.reaches(n.view.ID(), m) || len(p.nonces) > 1 && p.heard(m) {
			return true
		}
	}
	return false
}

// doubts lists for each member those with which it has to try again: either of them
// missed answers of the other. Who is dead to the cluster and not heard either is not tried.
func (p *meshing) doubts(n *Part) map[core.NodeID][]core.NodeID {
	gone := map[core.NodeID]bool{}
	for _, m := range p.whom {
		gone[m] = n.view.Status(m) == core.Dead && !p.heard(m)
	}
	doubts := map[core.NodeID][]core.NodeID{}
	for _, a := range p.whom {
		for _, b := range p.whom {
			if a != b && !gone[a] && !gone[b] && (p.doubtful(a, b) || p.doubtful(b, a)) {
				doubts[a] = append(doubts[a], b)
			}
		}
	}
	return doubts
}

// doubtful reports whether a member had no answer of another, or in a large mesh not all.
func (p *meshing) doubtful(from, to core.NodeID) bool {
	counts := p.seen[[2]core.NodeID{from, to}].counts
	return !p.reaches(from, to) || len(p.whom) > calmMesh && counts.GetAnswered() < counts.GetSent()
}

// meshView puts the members' views together. What arrives is said by whoever
// hears it, or shown by an answered ping of either side. That a member did not
// hear another says nothing where the other has not pinged it, but is down.
func (n *Part) meshView(p *meshing) MeshView {
	var v MeshView
	for _, from := range p.whom {
		row, _ := n.view.Table().Get(from)
		v.Members = append(v.Members, MeshMember{
			ID: from, Name: n.view.Name(from), Self: from == n.view.ID(), Answered: p.answered[from], Old: !knowsProbes(row),
		})
		pinged := p.answered[from] || !p.heard(from)
		for _, to := range p.whom {
			if to == from {
				continue
			}
			there, told := p.seen[[2]core.NodeID{from, to}]
			if !told {
				there.rtt = -1
			}
			back, listened := p.seen[[2]core.NodeID{to, from}]
			packets := directionFromWire(there.counts.GetOut()).Add(directionFromWire(back.counts.GetBack()))
			arrives := there.rtt >= 0 || back.heard || packets.Received > 0
			v.Pairs = append(v.Pairs, MeshPair{
				From: from, To: to, Known: arrives || listened && pinged || packets.Sent > 0, Arrives: arrives, RTT: there.rtt, Status: there.status,
				Sent: int(there.counts.GetSent()), Answered: int(there.counts.GetAnswered()), Packets: packets,
				Best:  time.Duration(there.counts.GetBestMicros()) * time.Microsecond,
				Worst: time.Duration(there.counts.GetWorstMicros()) * time.Microsecond,
			})
		}
	}
	return v
}
