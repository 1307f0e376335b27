package workers

import (
	"errors"
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

const (
	// frameUnit is how many bytes of a frame count as a further frame.
	frameUnit = 1 << 10
	// maxPause is the longest time for which a member does not read a worker's frames.
	maxPause = time.Second
	// maxCredit limits the answers that a member expects of one worker.
	maxCredit = 1024
	// maxComplaints is how many complaints about one pool are remembered.
	maxComplaints = 1000
)

// traffic is what a member counts of one worker's frames.
type traffic struct {
	frames bucket
	credit int // results and chunks of output that are free of charge
}

func (p *Part) trafficOf(id core.NodeID) *traffic {
	if p.traffic[id] == nil {
		p.traffic[id] = &traffic{}
	}
	return p.traffic[id]
}

// expect makes a worker's next result or chunk of output free of charge.
func (p *Part) expect(id core.NodeID) {
	c, admitted := p.view.Ledger().Authority().Admitted(id)
	if !admitted {
		return
	}
	p.keys[id] = Key(c.SignKey) // so that release finds it
	t := p.trafficOf(id)
	t.credit = min(t.credit+1, maxCredit)
}

// pace charges a worker for a frame of this size, and has the driver read no more of them while the
// worker exceeds its rate. e is nil if the frame was malformed.
func (p *Part) pace(from Peer, e *wire.Envelope, size int) {
	now, t := p.view.Now(), p.trafficOf(from.ID)
	if t.credit > 0 && (e.GetDone() != nil || e.GetOutputChunk() != nil) {
		t.credit--
		return
	}
	r := frameRate.limits()
	if t.frames.Delay(now, r) < maxPause {
		t.frames.Charge(now, r, 1+size/frameUnit)
	}
	if pause := t.frames.Delay(now, r); pause > 0 {
		p.host.Pause(from, min(pause, maxPause))
		p.host.ShareUsedUp(p.poolOf(from), ledger.ShareFrames)
	}
}

// poolOf returns the pool of a worker, or "" if it is not admitted.
func (p *Part) poolOf(w Peer) string { return p.authenticate(w.ID, w.Key).GetWorker().GetPool() }

// A journal has the complaints about the workers of one pool.
type journal struct {
	lines  bucket
	logged map[complaint]bool
}

type complaint struct {
	worker core.NodeID
	kind   string
}

// complain logs that a worker's input was refused, once for each worker and kind of fault, and as
// far as its pool's share of the journal allows. Machines that are not admitted have one share.
func (p *Part) complain(from Peer, err error) {
	c := complaint{from.ID, err.Error()}
	for _, kind := range []error{wire.ErrMalformed, wire.ErrVersion} { // their texts repeat the input
		if errors.Is(err, kind) {
			c.kind = kind.Error()
		}
	}
	pool := p.poolOf(from)
	j := p.journals[pool]
	if j == nil {
		j = &journal{logged: map[complaint]bool{}}
		p.journals[pool] = j
	}
	if j.logged[c] {
		return
	}
	now := p.view.Now()
	if !j.lines.take(now, lineRate) {
		if pool != "" {
			p.host.ShareUsedUp(pool, ledger.ShareJournal)
		}
		return
	}
	if len(j.logged) == maxComplaints {
		clear(j.logged)
	}
	j.logged[c] = true
	text := fmt.Sprintf("dropped input from the worker %s at %s: %v (further ones are only counted)", p.view.Name(from.ID), from.Conn.Addr(), err)
	if j.lines.Delay(now, lineRate.limits()) > 0 {
		text += "; only one such line a minute follows for its pool"
	}
	p.out.Log(true, text)
}
