package workers

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// maxFences limits the lists of fences in a worker's frame.
const maxFences = 8192

var (
	errNotAdmitted = errors.New("frame of a worker that this node's log does not have")
	errNotAllowed  = errors.New("frame that a worker may not send")
)

// HandleFrame handles a frame from a connection with a worker's certificate. It returns an error
// if it has refused the frame.
func (p *Part) HandleFrame(id core.NodeID, key Key, data []byte) error {
	if p.authenticate(id, key) == nil {
		p.refuse(id, key)
		return errNotAdmitted
	}
	p.keys[id] = key
	e, err := wire.DecodeEnvelope(data)
	if err != nil {
		return err
	}
	// During a change of leader or epoch, honest workers send frames that have no session.
	s, current := p.sessions[id], core.Epoch(e.Epoch) == p.view.Self().Epoch
	switch body := e.Body.(type) {
	case *wire.Envelope_WorkerHello:
		p.handleHello(id, e, body.WorkerHello)
	case *wire.Envelope_OutputChunk: // its reader checks the sender
		p.host.HandleTaskFrame(id, e)
	case *wire.Envelope_WorkerAsk, *wire.Envelope_Running, *wire.Envelope_Done, *wire.Envelope_Refused, *wire.Envelope_LeaseAsk:
		if s != nil && current && s.instance == e.Instance {
			return p.handleInSession(s, e)
		}
	default:
		return errNotAllowed
	}
	return nil
}

func (p *Part) handleInSession(s *session, e *wire.Envelope) error {
	switch body := e.Body.(type) {
	case *wire.Envelope_WorkerAsk:
		p.handleAsk(s, body.WorkerAsk)
		return nil
	case *wire.Envelope_Running:
		if r := body.Running; max(len(r.Fences), len(r.Waiting), len(r.Begun)) > maxFences {
			return errNotAllowed
		} else if !s.reports.take(p.view.Now(), reportRate) {
			return nil
		}
	case *wire.Envelope_LeaseAsk:
		if a := body.LeaseAsk; len(a.Locks)+len(a.Ready) > 0 || len(a.Fences) > maxFences {
			return errNotAllowed
		} else if !s.leases.take(p.view.Now(), leaseRate) {
			return nil
		}
		p.chargeLeaseAsk(s, body.LeaseAsk)
	case *wire.Envelope_Refused:
		if !p.holds(s.id, body.Refused.Fence) || !s.returns.take(p.view.Now(), returnRate) {
			return nil
		}
		p.cleanRefusal(s.id, body.Refused)
	case *wire.Envelope_Done:
		r := body.Done.Result
		if !p.acceptResult(s.id, body.Done) || (r.Lost || r.Cancelled || r.Unstarted) && !s.returns.take(p.view.Now(), returnRate) {
			return nil
		}
	}
	p.host.HandleTaskFrame(s.id, e)
	return nil
}

// acceptResult reports whether the ledger lacks this result of one of the worker's own attempts,
// and if so cleans it. It acknowledges a result that the ledger will never want.
func (p *Part) acceptResult(id core.NodeID, d *wire.Done) bool {
	state := p.view.Ledger()
	if len(d.Task) != len(core.TaskID{}) || d.Result == nil || core.Fence(d.Fence).Index() > state.Applied() {
		return false
	}
	t, _ := state.Task(core.TaskID(d.Task))
	for _, a := range t.GetAttempts() {
		if a.Fence == d.Fence && core.NodeID(a.Node) == id && a.Result == nil {
			d.Result = state.Tellable(cleanResult(d.Result, time.Duration(p.view.ClusterWall()-a.GrantedNanos)))
			p.shortenResult(id, d)
			return true
		}
	}
	p.send(id, &wire.Envelope{Body: &wire.Envelope_DoneAck{DoneAck: &wire.DoneAck{Fence: d.Fence}}})
	return false
}

// Send reports whether id is a worker. If so, it sends e, unless workers may not get such a frame.
func (p *Part) Send(id core.NodeID, e *wire.Envelope) bool {
	m, _ := p.view.Ledger().Member(id)
	if _, connected := p.keys[id]; !connected && !ledger.IsWorker(m) {
		return false
	}
	switch body := e.Body.(type) {
	case *wire.Envelope_Grant:
		if p.holds(id, body.Grant.Fence) && p.addSecrets(m, e) {
			p.send(id, e)
		}
	case *wire.Envelope_Kill:
		if !p.holds(id, body.Kill.Fence) { // it may have guessed the fence, so it learns nothing of the task
			body.Kill = &wire.Kill{Fence: body.Kill.Fence, Reason: "superseded"}
		}
		p.send(id, e)
	case *wire.Envelope_DoneAck, *wire.Envelope_LeaseGiven:
		p.send(id, e)
	case *wire.Envelope_OutputPull:
		p.call(&wire.WorkerCall{Worker: uint64(id), Pull: body.OutputPull})
	}
	return true
}

// holds reports whether a worker has the open grant with this fence.
func (p *Part) holds(id core.NodeID, fence uint64) bool {
	t, open := p.view.Ledger().OpenGrant(core.Fence(fence))
	return open && core.NodeID(ledger.OpenAttempt(t).Node) == id
}

// authenticate returns the credential of the worker with this ID and key, or nil.
func (p *Part) authenticate(id core.NodeID, key Key) *wire.Credential {
	if c, _ := p.view.Workers().Admitted(id); c.GetWorker() != nil && bytes.Equal(c.SignKey, key[:]) {
		return c
	}
	return nil
}

// refuse tells a machine that it is no worker of this cluster, and disconnects it.
func (p *Part) refuse(id core.NodeID, key Key) {
	r := &wire.Refusal{
		Final:  p.view.Leading(), // another member may lag
		Reason: "the cluster does not know this worker: it has left, or the cluster was restored from an earlier backup",
		Hint:   "hb join TOKEN HOST makes this machine a worker again",
	}
	if t, ok := p.view.Ledger().Forgotten(id); ok {
		r.Final, r.Forgotten = true, true
		r.Reason = fmt.Sprintf("%s (%v) was forgotten by its cluster, in log entry %d", t.Name, id, t.Index)
	}
	p.sendTo(id, key, &wire.Envelope{Body: &wire.Envelope_Refusal{Refusal: r}})
	p.host.Disconnect(id, key)
}

func (p *Part) send(id core.NodeID, e *wire.Envelope) {
	if key, connected := p.keys[id]; connected {
		p.sendTo(id, key, e)
	}
}

func (p *Part) sendTo(id core.NodeID, key Key, e *wire.Envelope) {
	self := p.view.Self()
	e.From, e.To, e.Epoch = uint64(self.ID), uint64(id), uint64(self.Epoch)
	p.host.Send(id, key, wire.EncodeEnvelope(e))
}
