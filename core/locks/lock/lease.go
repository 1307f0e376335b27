package lock

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

// askLease asks for the leases of all clients, when it is time.
func (m *Machine) askLease(now core.Instant) {
	q := &m.leases
	q.Shortest = 0
	for _, c := range m.clients {
		if c.lease != 0 && (q.Shortest == 0 || c.lease < q.Shortest) {
			q.Shortest = c.lease
		}
	}
	switch {
	case len(m.clients) == 0:
		q.Due = core.Never
	case q.Due == core.Never:
		q.WaitFrom(now) // the wish itself began the first lease
	}
	if now < q.Due {
		return
	}
	var sessions, ready [][]byte
	for _, c := range m.clients {
		if c.asked != 0 {
			sessions = append(sessions, c.session[:])
		}
		if c.asked != 0 && c.pulse.ready && now < c.silentAt() {
			ready = append(ready, c.session[:])
		}
	}
	if len(sessions) == 0 {
		q.WaitFrom(now)
		return
	}
	m.put(AskLease{ID: q.Ask(now), Sessions: sessions, Ready: ready})
}

// leased takes the leader's answer.
func (m *Machine) leased(ev Leased) {
	until, ok := m.leases.Answered(ev.ID)
	if !ok {
		return
	}
	for i, id := range ev.Sessions {
		if len(id) != len(Session{}) {
			continue
		}
		c, fence := m.behind(Session(id)), anyFence
		if len(ev.Fences) == len(ev.Sessions) {
			fence = core.Fence(ev.Fences[i])
		}
		if c != nil {
			c.extend(fence, until.Add(core.Scaled(core.Lease, c.lease)-core.Lease))
		}
	}
}

// anyFence stands for the fence that a leader of hb 0.2 does not name.
const anyFence = ^core.Fence(0)

// extend takes a lease that the leader gave for the session under a fence; 0: as a waiter.
//
// A lease counts only for that fence. A session can expire and be queued again by a
// request that comes twice, while this node's ledger still shows it as the holder.
func (c *client) extend(fence core.Fence, until core.Instant) {
	switch {
	case fence == c.fence, c.told != 0 && fence == anyFence:
		c.until = max(c.until, until)
	case c.told == 0:
		c.fence, c.until = fence, until
	}
}

// keeper is the leader's end: when it renewed each session last.
type keeper struct {
	renewed map[Session]core.Instant // or when this leader saw it first
	ending  map[Session]core.Instant // when its end was proposed: there is no way back
	ready   map[standby]readiness
	next    core.Instant
}

func newKeeper() keeper { return keeper{next: core.Never} }

func (k *keeper) begin(now core.Instant) {
	*k = keeper{renewed: map[Session]core.Instant{}, ending: map[Session]core.Instant{}, ready: map[standby]readiness{}, next: now}
}

func (k *keeper) end() { *k = newKeeper() }

// Renew says whether a client behind a node may go on, and counts its lease from
// now. This node must be known to have led at some moment since the question.
func (m *Machine) Renew(now core.Instant, node core.NodeID, id []byte) bool {
	if !m.leading || len(id) != len(Session{}) {
		return false
	}
	session := Session(id)
	_, x, known := m.opt.Ledger().Lock(session)
	if _, ending := m.keeper.ending[session]; !known || ending || core.NodeID(x.Node) != node {
		return false
	}
	m.keeper.renewed[session] = now
	return true
}

// endSilent ends the sessions whose lease and grace are over.
func (m *Machine) endSilent(now core.Instant) {
	k := &m.keeper
	k.next = core.Never
	there := map[Session]bool{}
	for _, l := range m.opt.Ledger().Locks() {
		for _, x := range l.Sessions {
			id := Session(x.Session)
			there[id] = true
			if _, seen := k.renewed[id]; !seen {
				k.renewed[id] = now
			}
			k.next = core.Earlier(k.next, m.endSession(now, id, time.Duration(x.LeaseNanos)))
		}
	}
	for id := range k.renewed { // each on its own
		if !there[id] {
			delete(k.renewed, id)
			delete(k.ending, id)
		}
	}
}

// endSession ends a session if its time has come, and says when to look again.
func (m *Machine) endSession(now core.Instant, id Session, lease time.Duration) core.Instant {
	k := &m.keeper
	if at, ending := k.ending[id]; ending && now < at.Add(endAgain) {
		return at.Add(endAgain)
	}
	end := k.renewed[id].Add(core.Scaled(core.Lease+core.LeaseGrace, lease))
	if now < end {
		return end
	}
	k.ending[id] = now
	m.put(End{Command: &wire.Command{Body: &wire.Command_ReleaseLock{ReleaseLock: &wire.ReleaseLock{Session: id[:], Lost: true}}}})
	return now.Add(endAgain)
}
