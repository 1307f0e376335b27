package route

import "hb/core"

// Event is an input of the machine.
type Event interface{ event() }

type (
	// Tick reports that time has passed; it is due at Next.
	Tick struct{}

	// Trouble reports that the path to Peer through Via (0: direct) does not
	// carry what was sent. Failed means that a dial or a stream has failed, and
	// is not just late.
	Trouble struct {
		Peer, Via core.NodeID
		Failed    bool
	}

	// Undialled is Trouble on the direct link that a dial back may solve. Call
	// is the number of the driver's call that waits, or 0 for frames.
	Undialled struct {
		Peer core.NodeID
		Call uint64
	}

	// Dialled reports that Peer's host has accepted a connection on the direct link.
	Dialled struct{ Peer core.NodeID }

	// DialledBack reports that this member dials Peer at Peer's request.
	DialledBack struct{ Peer core.NodeID }

	// Asked reports a probe that Peer sent through Via.
	Asked struct{ Peer, Via core.NodeID }

	// Answered reports the reply to a Probe.
	Answered struct {
		Peer  core.NodeID
		Nonce uint64
	}

	// Watch replaces the set of peers that are probed even while nothing is
	// sent to them.
	Watch struct{ Peers []core.NodeID }

	// Recheck asks for a probe of Peer's current path now.
	Recheck struct{ Peer core.NodeID }

	// Restarted reports that Peer has a new process or address or, with SameProcess, that it has
	// refuted its death.
	Restarted struct {
		Peer        core.NodeID
		SameProcess bool
	}

	// Suspected reports that Peer has not answered the failure detector's datagrams.
	Suspected struct{ Peer core.NodeID }

	// Returned reports that Peer is heard again on a link that has stalled; see [Machine.Hear].
	Returned struct{ Peer core.NodeID }

	// Silent reports that Relay may have failed, and with it the paths through it.
	Silent struct{ Relay core.NodeID }

	// Forget drops all state about Peer.
	Forget struct{ Peer core.NodeID }
)

func (Tick) event()        {}
func (Trouble) event()     {}
func (Undialled) event()   {}
func (Dialled) event()     {}
func (DialledBack) event() {}
func (Asked) event()       {}
func (Answered) event()    {}
func (Watch) event()       {}
func (Recheck) event()     {}
func (Restarted) event()   {}
func (Suspected) event()   {}
func (Returned) event()    {}
func (Silent) event()      {}
func (Forget) event()      {}

// Effect is an output of the machine.
type Effect interface{ effect() }

type (
	// Probe asks for a probe to Peer through Via (0: direct). A Large one fills
	// a packet. With Ping, a datagram is to ask for an answer, too.
	Probe struct {
		Peer, Via core.NodeID
		Nonce     uint64
		Large     bool
		Ping      bool
	}

	// DialBack asks Peer, by datagram, to open a stream to this member.
	DialBack struct {
		Peer core.NodeID
		Call uint64
	}

	// Redial asks the driver to replace a direct stream or dial to Peer that waits for a
	// retransmission.
	Redial struct{ Peer core.NodeID }

	// Switched reports that streams to Peer go through Via (0: direct) from now
	// on. What was sent on the previous path may be lost.
	Switched struct{ Peer, Via core.NodeID }

	// Changed reports that Broken would return something else than before.
	Changed struct{}
)

func (Probe) effect()    {}
func (DialBack) effect() {}
func (Redial) effect()   {}
func (Switched) effect() {}
func (Changed) effect()  {}
