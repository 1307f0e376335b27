package node

import (
	"net/netip"
	"time"

	"hb/core"
	"hb/core/node/workers"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

type (
	// WorkerFrame is a frame from a connection with a worker's certificate. It is a type of its
	// own, so that it never meets the rights of members.
	WorkerFrame Frame
	// SendToWorker sends a frame to the worker with this ID and key, on its connection from the
	// address On. Without that, the frame is lost. If On is zero, all its connections get it.
	SendToWorker struct {
		Node core.NodeID
		Key  [32]byte
		On   netip.AddrPort
		Data []byte
		ID   uint64 // as in SendFrame
		// Urgent puts the frame ahead of those that wait.
		Urgent bool
		// Withdraws is as in SendFrame.
		Withdraws uint64
	}
	// DisconnectWorker closes a worker's connections, after the frames that were sent to it.
	DisconnectWorker struct {
		Node core.NodeID
		Key  [32]byte
	}
	// PauseWorker makes the driver read no frames of a worker for a while.
	PauseWorker struct {
		Node core.NodeID
		Key  [32]byte
		For  time.Duration
	}
	// KeepOutput tells a worker's driver when the output of an attempt expires, in Unix nanoseconds.
	KeepOutput struct {
		Fence   core.Fence
		Job     string
		Expires int64
	}
	// SetContacts tells a worker's driver through which seeds and members it may connect to a
	// member. The slices are read only.
	SetContacts struct {
		Seeds   []netip.AddrPort
		Members []*wire.Contact
	}
	// CountResults asks a worker's driver for a ResultsCounted.
	CountResults struct{}
	// ResultsCounted says how many attempts have results that are only on this worker.
	ResultsCounted struct{ OnlyHere int }
	// AnswerCall makes a worker connect to the member with this key, and serve its call.
	AnswerCall struct {
		To   netip.AddrPort
		Key  [32]byte
		Call uint64
	}
)

func (WorkerFrame) event()       {}
func (SendToWorker) effect()     {}
func (DisconnectWorker) effect() {}
func (PauseWorker) effect()      {}
func (AnswerCall) effect()       {}
func (SetContacts) effect()      {}
func (CountResults) effect()     {}
func (ResultsCounted) event()    {}
func (KeepOutput) effect()       {}

type workersHost struct{ n *Node }

func (h workersHost) Send(to workers.Peer, e *wire.Envelope) {
	var f SendFrame
	classify(&f, e, h.n.work)
	h.n.put(SendToWorker{Node: to.ID, Key: to.Key, On: to.Conn, Data: wire.EncodeEnvelope(e), ID: f.ID, Urgent: f.Urgent, Withdraws: f.Withdraws})
}
func (h workersHost) Disconnect(id core.NodeID, key workers.Key)       { h.n.put(DisconnectWorker{id, key}) }
func (h workersHost) Pause(w workers.Peer, d time.Duration)            { h.n.put(PauseWorker{w.ID, w.Key, d}) }
func (h workersHost) ShareUsedUp(pool, resource string)                { h.n.status.ShareUsedUp(pool, resource) }
func (h workersHost) HandleTaskFrame(id core.NodeID, e *wire.Envelope) { h.n.taskFrame(id, e) }
func (h workersHost) HandleLoad(id core.NodeID, load core.Load)        { h.n.work.HandleLoad(id, load) }
func (h workersHost) Suspect(id core.NodeID)                           { h.n.work.StepDispatcher(dispatch.Lost{Node: id}) }
func (h workersHost) Secret(key string) ([]byte, *core.Fault)          { return h.n.keys.Secret(key) }

func (h workersHost) HandleWarnings(id core.NodeID, pool string, report *wire.Warnings) {
	h.n.warnings.HandleReport(id, pool, report)
}
