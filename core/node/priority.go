package node

import (
	"math/bits"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"hb/core/node/commit"
	"hb/core/wire"
)

// smallChunk is the most output that is not worth a connection of its own.
const smallChunk = 4 << 10

// smallTails is the most output in a report whose copies are not worth looking for.
const smallTails = 512

// classify marks the frame for an envelope as bulk or urgent, and gives it an ID if it is large.
func classify(f *SendFrame, e *wire.Envelope) {
	switch body := e.Body.(type) {
	case *wire.Envelope_OutputChunk:
		c := body.OutputChunk
		f.Bulk = len(c.Data) > smallChunk || c.More || c.Continued // the chunks of a pull stay in order
		if f.Bulk {
			f.ID = ChunkID(body.OutputChunk)
		}
	case *wire.Envelope_Done:
		r := body.Done.GetResult()
		if len(r.GetStdoutTail())+len(r.GetStderrTail()) > smallTails {
			f.ID = body.Done.Fence
		}
	case *wire.Envelope_LeaseAsk:
		f.Urgent = true
		f.RenewsLock = len(body.LeaseAsk.GetLocks()) > 0
	case *wire.Envelope_LeaseGiven:
		f.Urgent = len(body.LeaseGiven.Locks) > 0 // that of a task must not overtake a Kill
		f.RenewsLock = f.Urgent
		f.Bypass = f.Urgent
	case *wire.Envelope_PathProbe:
		f.Urgent = len(body.PathProbe.Padding) == 0 // a backlog must not be mistaken for a TCP failure
	case *wire.Envelope_Propose:
		f.Urgent = commit.IsUrgent(body.Propose)
	case *wire.Envelope_Raft:
		f.Urgent = isVoteOrHeartbeat(body.Raft)
	}
}

// isVoteOrHeartbeat reports whether an encoded message of the engine is one of these, or answers one.
func isVoteOrHeartbeat(data []byte) bool {
	num, _, n := protowire.ConsumeTag(data)
	if num != 1 { // the message's type, which is encoded first
		return false
	}
	kind, _ := protowire.ConsumeVarint(data[n:])
	switch raftpb.MessageType(kind) {
	case raftpb.MsgPreVote, raftpb.MsgPreVoteResp, raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp:
		return true
	}
	return false
}

// ChunkID returns the SendFrame.ID that all answers to one pull share, or 0 for nil. It includes the
// fence and the offset, because a member with hb 0.9 numbers its pulls anew after a restart.
func ChunkID(c *wire.OutputChunk) uint64 {
	const odd = 0x9e3779b97f4a7c15 // spreads the offset over all bits
	return c.GetId() ^ bits.Reverse64(c.GetFence()) ^ c.GetFrom()*odd
}
