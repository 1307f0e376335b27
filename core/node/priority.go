package node

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"hb/core/node/commit"
	"hb/core/wire"
)

// smallChunk is the most output that is not worth a connection of its own.
const smallChunk = 4 << 10

// attemptState is what the priority of a frame depends on, besides its content.
type attemptState interface {
	// MustFollowKill reports whether the lease of an attempt could start it against an order that is on its way.
	MustFollowKill(fence uint64) bool
	// AnswersRecall reports whether the leader has just asked this node for an attempt back.
	AnswersRecall() bool
}

// classify marks the frame for an envelope as bulk, urgent or yielding, and gives it its ID.
func classify(f *SendFrame, e *wire.Envelope, attempts attemptState) {
	f.ID = FrameID(e)
	switch body := e.Body.(type) {
	case *wire.Envelope_OutputChunk:
		c := body.OutputChunk
		f.Bulk = len(c.Data) > smallChunk || c.More || c.Continued // the chunks of a pull stay in order
		if !f.Bulk {
			f.ID = 0 // it may say more than the last answer to its pull
		}
	case *wire.Envelope_LeaseAsk:
		f.Urgent = true
		f.RenewsLock = len(body.LeaseAsk.GetLocks()) > 0
	case *wire.Envelope_LeaseGiven:
		given := body.LeaseGiven
		f.RenewsLock = len(given.Locks) > 0
		f.Bypass = f.RenewsLock
		f.Urgent = f.RenewsLock || len(given.Fences) > 0 && !slices.ContainsFunc(given.Fences, attempts.MustFollowKill)
	case *wire.Envelope_Grant:
		// The log must not wait for grants, or nobody could cancel their tasks. A machine gets only
		// one grant for each hb exec, and that has no time to wait for another connection.
		f.Yields = !body.Grant.GetSpec().GetExec()
	case *wire.Envelope_Kill:
		f.Urgent = true // a runner that gets it before the grant refuses the grant
		f.Withdraws = grantID(body.Kill.GetFence())
	case *wire.Envelope_Running, *wire.Envelope_Done, *wire.Envelope_Refused:
		f.Urgent = attempts.AnswersRecall() // the recall has passed all queues, and its time limit runs
	case *wire.Envelope_PathProbe, *wire.Envelope_ReadIndex, *wire.Envelope_ReadIndexed:
		f.Urgent = true // a backlog must not be mistaken for a broken link, or for a lost majority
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
