package node

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/reflect/protoreflect"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/cluster"
	"hb/core/node/requests"
	"hb/core/wire"
)

// This file is the one table of what may come over a stream, and from whom: the
// kinds of frames, of the engine's messages, and of commands for the log. What is
// not in it is refused, so that a new kind is nobody's until somebody has thought
// of it; and a test fails that walks all there are. In Consul (CVE-2021-37219) and
// in etcd (CVE-2026-33413) any certificate of the cluster's authority could call
// what was for servers, or for administrators, because the check stood at each
// method, and was missing at some.

// right is what a kind takes of its sender; each has all that are below it.
type right uint8

const (
	// nobodys is what no other node may send. It is also whatever the table does
	// not know.
	nobodys right = iota
	// anyones is for whoever has a certificate, even if the log has forgotten it:
	// it asks, to be told so. Who has none can send no frame at all; all that such
	// may ask goes by another protocol (core/enroll).
	anyones
	// members is for those whom the log has let in, and not forgotten.
	members
	// voters is for those who may lead: what it says is obeyed.
	voters
	// signers is for voters to whom the log has entrusted the authority's key.
	signers
)

// frameRight is the table's row for a kind of frame.
func frameRight(e *wire.Envelope) right {
	switch e.Body.(type) {
	case *wire.Envelope_Join:
		return anyones
	case *wire.Envelope_Welcome, *wire.Envelope_Refusal, *wire.Envelope_Echo, *wire.Envelope_Watch, *wire.Envelope_PathProbe,
		*wire.Envelope_Raft, // and engineRight
		*wire.Envelope_Rows, *wire.Envelope_MeshAsk, *wire.Envelope_Mesh,
		*wire.Envelope_Pull, *wire.Envelope_Page, *wire.Envelope_PositionAsk, *wire.Envelope_Position,
		*wire.Envelope_ReadIndex, *wire.Envelope_Transfer, *wire.Envelope_Propose, // and commandRight
		*wire.Envelope_Running, *wire.Envelope_Done, *wire.Envelope_Refused, *wire.Envelope_LeaseAsk,
		*wire.Envelope_Explain, *wire.Envelope_RunsAsk, *wire.Envelope_OutputPull, *wire.Envelope_OutputChunk,
		*wire.Envelope_KeyAsk, *wire.Envelope_KeyGiven, *wire.Envelope_WorkerCall, *wire.Envelope_WorkerLoads, *wire.Envelope_Warnings:
		return members
	case *wire.Envelope_Proposed, *wire.Envelope_ReadIndexed, *wire.Envelope_LeaseGiven, *wire.Envelope_Explained, *wire.Envelope_Runs,
		*wire.Envelope_Grant, *wire.Envelope_Kill, *wire.Envelope_DoneAck:
		return voters
	}
	return nobodys
}

// engineRight is the table's row for a message of the engine: those that lead, or
// want to, are a voter's; the answers are of whoever was asked, and the engine
// knows whom it asked. The rest an engine says to itself.
func engineRight(kind raftpb.MessageType) right {
	switch kind {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap, raftpb.MsgTimeoutNow, raftpb.MsgVote, raftpb.MsgPreVote:
		return voters
	case raftpb.MsgAppResp, raftpb.MsgHeartbeatResp, raftpb.MsgVoteResp, raftpb.MsgPreVoteResp:
		return members
	}
	return nobodys
}

// commandRight is the table's row for a command that a member asks the leader to
// put in the log. What the leader proposes itself comes from nobody else.
func commandRight(from core.NodeID, c *wire.Command) right {
	switch body := c.Body.(type) {
	case *wire.Command_Submit, *wire.Command_Cancel, *wire.Command_DeleteTask, *wire.Command_Note, *wire.Command_Drain, *wire.Command_Unpause,
		*wire.Command_SetVoters, *wire.Command_SetVote, *wire.Command_MoveLock,
		*wire.Command_CreateToken, *wire.Command_RevokeToken, *wire.Command_Admit,
		*wire.Command_RotateKey, *wire.Command_WrapKey,
		*wire.Command_SetSchedule, *wire.Command_DropSchedule, *wire.Command_PauseSchedule, *wire.Command_ChangeSchedules,
		*wire.Command_SetValue, *wire.Command_Deed, *wire.Command_MoveAddress, *wire.Command_ChangeStateMachine:
		return members
	case *wire.Command_Certify, *wire.Command_Entrust:
		return signers
	case *wire.Command_MemberDown: // of itself, when it stops
		return membersOwn(from, body.MemberDown.GetIds()...)
	case *wire.Command_Recertify:
		return membersOwn(from, body.Recertify.GetNode())
	case *wire.Command_AcquireLock:
		return membersOwn(from, body.AcquireLock.GetNode())
	case *wire.Command_WantLock:
		return membersOwn(from, body.WantLock.GetNode())
	case *wire.Command_ReleaseLock: // not for another's client, nor that its lease is over
		if !body.ReleaseLock.GetLost() {
			return membersOwn(from, body.ReleaseLock.GetNode())
		}
	case *wire.Command_Forget: // but that somebody was down for too long the leader finds itself
		if !body.Forget.GetLapsed() {
			return members
		}
	case *wire.Command_ReportCopies:
		return membersOwn(from, body.ReportCopies.GetNode())
	case *wire.Command_Offer:
		return membersOwn(from, body.Offer.GetNode())
	case *wire.Command_Fire: // a user asked for it now
		if len(body.Fire.GetTask()) > 0 {
			return members
		}
	}
	return nobodys
}

// membersOwn is the row of what a member may say of itself only.
func membersOwn(from core.NodeID, ids ...uint64) right {
	if len(ids) == 1 && core.NodeID(ids[0]) == from {
		return members
	}
	return nobodys
}

var (
	errNoRight       = errors.New("frame of a node that has no right to it")
	errNobody        = errors.New("frame on a stream without a certificate")
	errImpostor      = errors.New("frame that names another sender than its stream's certificate does")
	errUnknownMember = errors.New("it answers for this cluster, but is not a member in this node's log; " +
		"if all members that this node knew have been replaced, type hb join TOKEN")
	errOtherKey = errors.New("frame on a stream with another key than the log has of its sender")
)

// whyNotHear is the reason to drop a frame unread; nil for none.
func (n *Node) whyNotHear(ev Frame, e *wire.Envelope) error {
	from := core.NodeID(e.From)
	switch {
	case ev.Peer == 0 && !n.opts.Plain:
		return errNobody
	case ev.Peer != from && !n.opts.Plain:
		return errImpostor
	}
	if c, known := n.ledger.Authority().Credential(from); known && !n.opts.Plain && !bytes.Equal(c.SignKey, ev.Key[:]) {
		return errOtherKey
	}
	if key := n.admission.Endorsed(from); key != nil && !bytes.Equal(key, ev.Key[:]) {
		return errOtherKey
	}
	switch {
	case n.has(from, frameRight(e)):
		return nil
	case e.GetWelcome() == nil || n.isForgotten(from) || hasLeft(n.ledger, from):
		return fmt.Errorf("%w: %s", errNoRight, kindOf(e))
	case n.joining.alone && copiesLog(n.ledger, n.self.Self):
		return nil // it has restarted while copying, or lost its source
	}
	return errUnknownMember
}

// CheckCaller asks whether the log lets the peer with this ID and key call this node, by the rule
// for frames. The answer is nil if so.
type CheckCaller struct {
	requests.Base
	Peer core.NodeID
	Key  [32]byte
}

func (q CheckCaller) allowed(n *Node) bool {
	key := n.admission.Endorsed(q.Peer)
	if c, known := n.ledger.Authority().Credential(q.Peer); known {
		key = c.SignKey
	}
	return (key == nil || bytes.Equal(key, q.Key[:])) && n.has(q.Peer, members)
}

// has says whether a node has a right.
func (n *Node) has(id core.NodeID, need right) bool {
	switch need {
	case anyones:
		return true
	case members:
		return !n.isForgotten(id) && n.mayBelong(id)
	case voters:
		return n.has(id, members) && n.mayLead(id)
	case signers:
		c, _ := n.ledger.Authority().Credential(id)
		return len(c.GetAuthority()) > 0 && n.has(id, voters)
	}
	return false
}

func (n *Node) isForgotten(id core.NodeID) bool {
	_, was := n.ledger.Directory().Forgotten(id)
	return was
}

// lagLimit is how long this node may stay behind what a voter has said to be
// committed before it takes its own knowledge of the voters for old.
const lagLimit = 2 * time.Second

// doubtful is what makes this node hear somebody who is no voter as far as it
// knows: it has been behind the target since then.
type doubtful struct {
	target uint64
	since  core.Instant
}

// mayBelong reports whether the log has admitted a node, as far as it is applied here.
// A certificate does not show that: the disk of a former voter may hold the authority's
// key, and the certificate of a member that has left stays valid. So a node that lags
// fetches the log from members that it knows, or that those have endorsed.
// There are two exceptions. A node that has not
// read its own admission knows nobody yet, and believes certificates. One that is still
// copying the log goes on believing the member from which it is copying it.
func (n *Node) mayBelong(id core.NodeID) bool {
	if len(n.ledger.Authority().Certificate()) == 0 || id == n.self.ID {
		return true // there are no credentials, or nothing is known yet
	}
	_, admitted := n.ledger.Authority().Credential(id)
	_, own := n.ledger.Authority().Credential(n.self.ID)
	return admitted || !own || n.admission.Endorsed(id) != nil || id == n.joining.source && copiesLog(n.ledger, n.self.Self) && !hasLeft(n.ledger, id)
}

// copiesLog reports whether a node that began with an empty log has yet to read of its own
// return. It has a new Raft ID, which the log has only from then on.
func copiesLog(l *ledger.State, self cluster.Self) bool {
	m, known := l.Directory().Member(self.ID)
	return !known || core.RaftID(m.Row.Raft) != self.Raft
}

func hasLeft(l *ledger.State, id core.NodeID) bool {
	m, known := l.Directory().Member(id)
	return known && m.State == directory.Left
}

// mayLead says whether somebody may be a voter, for all that is known here.
func (n *Node) mayLead(id core.NodeID) bool {
	raft, known := n.view.RaftOf(id)
	if known && (slices.Contains(n.replog.Conf().GetLearners(), uint64(raft)) || // on its way
		slices.Contains(n.replog.Voters(), raft)) {
		return true
	}
	return n.behind(id)
}

// behind says whether what is known here may be too old to judge by it who votes: that
// changes while this node sleeps, and a new voter may be needed to tell it. So a
// member that is no voter in the log as applied here is believed if this node knows
// of no voters, if none of those whom it knows is there, or if one of them has said
// that more is committed and this node does not get there. A node whose log follows
// the others' believes nobody else.
func (n *Node) behind(id core.NodeID) bool {
	there, claimed := false, uint64(0)
	for _, voter := range n.replog.Voters() {
		node, known := n.nodeOf(voter)
		row, seen := n.membership.Table().Get(node)
		there = there || known && seen && row.Living()
		claimed = max(claimed, n.replog.Claimed(node))
	}
	return !there || n.lags(id, claimed)
}

// lags says whether the log here has been behind a target since somebody was
// first not believed, for long.
func (n *Node) lags(id core.NodeID, claimed uint64) bool {
	d, known := n.strangers.doubted[id]
	if !known || n.ledger.Applied() >= d.target {
		if len(n.strangers.doubted) < complaintsMost || known {
			n.strangers.doubted[id] = doubtful{claimed, n.now}
		}
		return false
	}
	return n.now > d.since.Add(lagLimit)
}

// kindOf names a kind of frame for people.
func kindOf(e *wire.Envelope) protoreflect.Name {
	m := e.ProtoReflect()
	if field := m.WhichOneof(m.Descriptor().Oneofs().ByName("body")); field != nil {
		return field.Name()
	}
	return "empty frame"
}
