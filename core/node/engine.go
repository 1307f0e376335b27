package node

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/wire"
)

// This file is how the engines of the voters talk. Heartbeats and their answers
// are most of it by far, and the only part that may be lost or overtaken: they
// are single datagrams, half the packets of a stream and its acknowledgements.
// Everything else goes over streams. Path probes keep those open (core/links/route): their
// end is how voters learn at once that the leader's process has died.

// beatsWithoutPath is how long heartbeats go on as datagrams to a voter that no stream reaches.
const beatsWithoutPath = 2 * time.Second

const (
	// For thawTime after it has stood still, a voter answers only one streamed heartbeat in thawPause.
	thawTime  = time.Second
	thawPause = 100 * time.Millisecond
)

// A thaw limits a voter's answers to the heartbeats that have gathered in its socket while it stood still.
// There may be thousands, and their answers would fill a thin link for longer than a task has to start.
type thaw struct {
	until      core.Instant
	nextAnswer core.Instant
}

// takeTurn reports whether a streamed heartbeat may be answered now, and if so records the answer.
func (t *thaw) takeTurn(now core.Instant) bool {
	if now < t.until && now < t.nextAnswer {
		return false
	}
	t.nextAnswer = now.Add(thawPause)
	return true
}

// sendRaft sends an engine's message to the node that owns the raft ID.
func (n *Node) sendRaft(f replog.Send) {
	id, known := n.nodeOf(f.To)
	if !known {
		return
	}
	kind, beat, ok := beatOf(f.Msg)
	if kind == wire.KindEngineBeat && n.paths.StreamsBlocked() {
		return // so that the voters elect a leader that can renew leases
	}
	// A heartbeat takes both ways while datagrams go unanswered, and is answered the way it came.
	overdue := ok && kind == wire.KindEngineBeat && n.paths.ExpectDatagram(id)
	streamed := kind == wire.KindEngineAnswer && n.questions.now.IsValid()
	if streamed && !n.voters.thaw.takeTurn(n.now) {
		return
	}
	// Datagrams alone must not keep a leader in office that can send no entries.
	streamed = streamed || kind == wire.KindEngineBeat && n.view.PathDown(id) >= beatsWithoutPath
	if ok && !streamed && n.sendBeat(id, wire.Packet{Kind: kind, Engine: beat}) && !overdue {
		return
	}
	b, err := proto.Marshal(f.Msg)
	if err != nil {
		panic(fmt.Sprintf("node: a message of the engine does not encode: %v", err))
	}
	e := &wire.Envelope{Body: &wire.Envelope_Raft{Raft: b}}
	if f.Msg.GetType() == raftpb.MsgPreVote {
		e.Endorsements, e.ReplyTo = n.admission.Endorsements(), n.self.Addr.String()
	}
	n.sendTo(id, e)
}

// sendBeat sends a datagram of the engine, sealed so that nobody else can have
// sent it: what it says moves the log, and confirms who leads. False if it has to
// take the stream.
func (n *Node) sendBeat(id core.NodeID, p wire.Packet) bool {
	to, ok := n.view.Addr(id)
	if !ok {
		return false
	}
	p.Cluster, p.From, p.Instance = n.self.Tag(), n.self.ID, n.self.Instance
	return n.sendDatagram(to, id, true, wire.AppendPacket(make([]byte, 0, p.Size()), &p))
}

// raftCame hands on an engine's message if it comes from the node that owns
// the raft ID it speaks for.
func (n *Node) raftCame(from core.NodeID, b []byte) {
	m := &raftpb.Message{}
	if err := wire.Unmarshal(b, m); err != nil {
		return
	}
	if m.GetType() == raftpb.MsgAppResp || m.GetType() == raftpb.MsgHeartbeatResp {
		n.paths.StreamAnswered()
	}
	n.engineSaid(from, m)
}

// beatCame does the same with one that came as a datagram.
func (n *Node) beatCame(from netip.AddrPort, p *wire.Packet) {
	switch {
	case !n.self.Joined:
	case p.Cluster != n.self.Tag():
		n.complainOnce(from.Addr(), errForeign)
	default:
		if p.Kind == wire.KindEngineAnswer {
			n.paths.GotDatagram(p.From)
		}
		n.engineSaid(p.From, messageOf(p))
	}
}

func (n *Node) engineSaid(from core.NodeID, m *raftpb.Message) {
	if owner, ok := n.nodeOf(core.RaftID(m.GetFrom())); !ok || owner != from || !n.has(from, engineRight(m.GetType())) {
		return
	}
	if n.view.Shuns(from) { // its heartbeats come as datagrams, and answers to them would keep it in office
		return
	}
	n.replogStep(replog.Received{Msg: m})
}

// beatOf puts a heartbeat, or the answer to one, into a datagram's form; false
// for every other message.
func beatOf(m *raftpb.Message) (kind wire.Kind, beat wire.EngineBeat, ok bool) {
	switch m.GetType() {
	case raftpb.MsgHeartbeat:
		kind = wire.KindEngineBeat
	case raftpb.MsgHeartbeatResp:
		kind = wire.KindEngineAnswer
	default:
		return 0, beat, false
	}
	beat = wire.EngineBeat{From: core.RaftID(m.GetFrom()), To: core.RaftID(m.GetTo()), Term: m.GetTerm(), Commit: m.GetCommit()}
	if context := m.GetContext(); len(context) > 0 {
		beat.Context = binary.BigEndian.Uint64(context)
	}
	return kind, beat, true
}

// messageOf undoes beatOf.
func messageOf(p *wire.Packet) *raftpb.Message {
	kind := raftpb.MsgHeartbeat
	if p.Kind == wire.KindEngineAnswer {
		kind = raftpb.MsgHeartbeatResp
	}
	beat := p.Engine // the packet is decoded into again
	from, to := uint64(beat.From), uint64(beat.To)
	m := &raftpb.Message{Type: kind.Enum(), From: &from, To: &to, Term: &beat.Term, Commit: &beat.Commit}
	if beat.Context != 0 {
		m.Context = binary.BigEndian.AppendUint64(nil, beat.Context)
	}
	return m
}
