package node

import (
	"math/bits"

	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// The kinds of frames that their sender repeats until it gets an answer.
const (
	kindGrant = iota + 1
	kindKill
	kindRecall
	kindRefused
	kindDone
	kindDoneAck
	kindPropose
	kindBits = 3
)

// FrameID returns the SendFrame.ID that all copies of a frame share, or 0 if it is not repeated.
func FrameID(e *wire.Envelope) uint64 {
	const odd = 0x9e3779b97f4a7c15 // spreads a number over all bits
	switch body := e.Body.(type) {
	case *wire.Envelope_Grant:
		return grantID(body.Grant.GetFence())
	case *wire.Envelope_Kill:
		if body.Kill.GetUnstarted() {
			return body.Kill.GetFence()<<kindBits | kindRecall
		}
		return body.Kill.GetFence()<<kindBits | kindKill
	case *wire.Envelope_Refused:
		return body.Refused.GetFence()<<kindBits | kindRefused
	case *wire.Envelope_Done:
		return body.Done.GetFence()<<kindBits | kindDone
	case *wire.Envelope_DoneAck:
		return body.DoneAck.GetFence()<<kindBits | kindDoneAck
	case *wire.Envelope_Propose:
		// A request for another term, or with the stamp of another challenge, says something new.
		m := body.Propose
		round := (m.GetTerm()*odd + uint64(m.GetStamp())) << 1
		if m.GetCommand() == nil {
			round++
		}
		return (m.GetId()+round*odd)<<kindBits | kindPropose
	case *wire.Envelope_OutputChunk:
		// All answers to one pull are alike. The fence and the offset count, too, because a member
		// with hb 0.9 numbers its pulls anew after a restart.
		c := body.OutputChunk
		return c.GetId() ^ bits.Reverse64(c.GetFence()) ^ c.GetFrom()*odd
	}
	return 0
}

// grantID returns the SendFrame.ID of the grant with a fence.
func grantID(fence uint64) uint64 { return fence<<kindBits | kindGrant }

// backlogged tells those who wait for a peer that the delay is this node's own.
func (n *Node) backlogged(ev Backlogged) {
	peer := ev.Worker
	if row, known := n.paths.MemberAt(ev.To); known {
		peer = row.ID
	}
	if peer == 0 {
		return
	}
	n.work.StepDispatcher(dispatch.Backlogged{Node: peer})
	if peer == n.leader().ID {
		n.commit.Backlogged()
	}
}
