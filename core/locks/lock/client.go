package lock

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// client is one process behind this node's socket, and its session.
type client struct {
	id      uint64
	session Session
	name    string
	wait    bool
	leader  bool
	lease   time.Duration // 0: core.Lease
	service *wire.LockService
	pulse   pulse

	// asked is when its wish went to the log last; 0: not yet, as the node does
	// not lead. accepted is where the log has it; 0: not answered yet.
	asked    core.Instant
	accepted core.Fence
	until    core.Instant // of its lease; 0: nothing is known of one yet
	fence    core.Fence   // for which that lease counts
	told     core.Instant // until when it was told that it has the lock; 0: never
	queued   bool         // told that it waits
	hurried  bool         // the leader was asked at once for its first lease
	// returned is set if the client may hold a lease from an earlier connection, which
	// until does not know of.
	returned bool
}

// pulse is what a client says by its renewals.
type pulse struct {
	remote bool         // only renewals show that it is alive
	heard  core.Instant // when it renewed or connected last
	ready  bool
}

// silentAt returns when the client's last renewal expires.
func (c *client) silentAt() core.Instant { return c.pulse.heard.Add(core.Scaled(core.Lease, c.lease)) }

// heard takes a client's renewal.
func (m *Machine) heard(now core.Instant, ev Heard) {
	if c := m.behind(ev.Session); c != nil {
		if ev.Ready && !c.pulse.ready {
			m.leases.Due = now
		}
		c.pulse.heard, c.pulse.ready = now, ev.Ready
	}
}

// Lease returns until when the lease of a session lasts, and whether a client has it open.
func (m *Machine) Lease(id Session) (until core.Instant, open bool) {
	if c := m.behind(id); c != nil {
		return c.until, true
	}
	return 0, false
}

// Told reports whether the client of a session was told that it holds its lock.
func (m *Machine) Told(id Session) bool {
	c := m.behind(id)
	return c != nil && c.told != 0
}

// open takes in a client. One that comes back takes the place of the one that
// had its session before.
func (m *Machine) open(now core.Instant, ev Open) {
	c := &client{id: ev.Client, session: ev.Session, name: ev.Name, wait: ev.Wait, leader: ev.Leader, lease: ev.Lease}
	c.service, c.pulse = ev.Service, pulse{remote: ev.Remote, heard: now}
	_, _, known := m.opt.Ledger().Lock(c.session)
	c.returned = known || now < m.started.Add(core.Lease) // the ledger of a new run may lag
	delete(m.strays, c.session)
	if before := m.behind(c.session); before != nil {
		m.lose(before, core.Faultf(core.CodeBusy, "another client uses this session of the lock"))
	}
	if c.leader {
		c.name = LeaderName
		if !m.leading && !c.wait {
			m.put(Lost{Client: c.id, Fault: core.Faultf(core.CodeNo, "this node does not lead")})
			return
		}
	}
	m.clients = append(m.clients, c)
	if !c.leader || m.leading {
		m.acquire(now, c)
	}
}

// acquire puts a client's wish in the log. Whoever may run only while this node
// leads waits for those of an earlier leader in any case.
func (m *Machine) acquire(now core.Instant, c *client) {
	c.asked = now
	m.put(Acquire{Session: c.session, Command: &wire.Command{Body: &wire.Command_AcquireLock{AcquireLock: &wire.AcquireLock{
		Name: c.name, Session: c.session[:], Node: uint64(m.opt.Self), Wait: c.wait || c.leader, Shared: c.leader,
		LeaseNanos: int64(c.lease), Service: c.service,
	}}}})
}

// close ends the session of a client that has gone. A remote one may only have lost its
// connection, and works on until its lease ends.
func (m *Machine) close(now core.Instant, id uint64) {
	if i := slices.IndexFunc(m.clients, func(c *client) bool { return c.id == id }); i >= 0 {
		c := m.clients[i]
		m.forget(c)
		if c.pulse.remote && (c.told != 0 || c.returned) {
			m.strays[c.session] = now
		} else if c.asked != 0 {
			m.put(End{Command: Release(c.session, m.opt.Self)})
		}
	}
}

// ended forgets a client that has its session ended by itself.
func (m *Machine) ended(id Session) {
	if c := m.behind(id); c != nil {
		m.lose(c, core.Faultf(core.CodeNo, "the lock was released"))
	}
}

// behind finds the client of a session; nil: there is none.
func (m *Machine) behind(id Session) *client {
	for _, c := range m.clients {
		if c.session == id {
			return c
		}
	}
	return nil
}

func (m *Machine) forget(c *client) {
	m.clients = slices.DeleteFunc(m.clients, func(o *client) bool { return o == c })
}

// lose tells a client that it is over.
func (m *Machine) lose(c *client, why *core.Fault) {
	m.forget(c)
	m.put(Lost{Client: c.id, Fault: why})
}

// answered takes what became of a wish.
func (m *Machine) answered(now core.Instant, ev Answered) {
	c := m.behind(ev.Session)
	switch {
	case c == nil: // gone; what the log may have of it is a stray
	case ev.Fault == nil:
		c.accepted = ev.Fence
	case c.wait && (ev.Fault.Code == core.CodeNoQuorum || ev.Fault.Code == core.CodeTimeout):
		m.acquire(now, c) // the same session twice is one: wait for whoever leads next
	case c.returned && m.holds(c) && (ev.Fault.Code == core.CodeNoQuorum || ev.Fault.Code == core.CodeTimeout):
		m.acquire(now, c) // it waits for nobody
	case c.returned:
		m.abandon(now, c, ev.Fault)
	default:
		m.lose(c, ev.Fault)
		m.put(End{Command: Release(c.session, m.opt.Self)})
	}
}

// holds reports whether the ledger has a client as a holder.
func (m *Machine) holds(c *client) bool {
	_, x, known := m.opt.Ledger().Lock(c.session)
	return known && x.Fence != 0
}

// abandon tells a client that it has lost its lock, but leaves the release to the client, whose
// command may still run. Failing that, the session ends as a stray, after every lease that this
// or an earlier run of the node can have promised.
func (m *Machine) abandon(now core.Instant, c *client, why *core.Fault) {
	m.lose(c, why)
	m.strays[c.session] = now
}

// leadersBegin lets those who waited for this node to lead go on.
func (m *Machine) leadersBegin(now core.Instant) {
	for _, c := range m.clients {
		if c.leader && c.asked == 0 {
			m.acquire(now, c)
		}
	}
}

// leadersLose ends those who may run only while it leads.
func (m *Machine) leadersLose(now core.Instant) {
	for _, c := range slices.Clone(m.clients) {
		if c.leader && c.asked != 0 {
			m.abandon(now, c, core.Faultf(core.CodeTaskLost, "this node is no longer the leader"))
		}
	}
}

// look compares the clients with the ledger and the time.
func (m *Machine) look(now core.Instant) {
	state := m.opt.Ledger()
	for _, c := range slices.Clone(m.clients) {
		_, x, known := state.Lock(c.session)
		if known {
			c.lease = time.Duration(x.LeaseNanos) // what the leader counts
		}
		if known && x.Fence != 0 && x.Fence == uint64(c.accepted) && c.fence != anyFence {
			// It got the lock by this very wish, which the log took later than
			// it was made: that is as good as a question.
			c.extend(c.accepted, c.asked.Add(core.Scaled(core.Lease, c.lease)))
		}
		switch {
		case !known && c.accepted != 0 && state.Applied() >= c.accepted.Index():
			m.lose(c, core.Faultf(core.CodeTaskLost, "the cluster has ended the lease of lock %q", c.name))
		case c.told != 0 && now >= c.until:
			m.lose(c, core.Faultf(core.CodeTaskLost, "the lease of lock %q was not renewed in time", c.name))
			m.put(End{Command: Release(c.session, m.opt.Self)})
		case c.pulse.remote && now >= c.silentAt():
			m.lose(c, core.Faultf(core.CodeTaskLost, "the client did not renew lock %q in time", c.name))
			m.put(End{Command: Release(c.session, m.opt.Self)})
		case known && x.Fence != 0 && !state.OldLeasesMayLast():
			m.tell(now, c, core.Fence(x.Fence))
		case known && !c.queued:
			c.queued = true
			m.put(Waiting{Client: c.id})
		}
	}
	m.lookForStrays(now)
}

// tell says to a client that it has its lock, and until when, if that is new. A
// lock that it got by somebody's release may need a lease first.
func (m *Machine) tell(now core.Instant, c *client, fence core.Fence) {
	switch {
	case c.told != 0 && c.until <= c.told:
	case c.told == 0 && (c.fence != fence && c.fence != anyFence || c.until < now.Add(core.Scaled(core.LeaseLeast, c.lease))):
		if !c.hurried {
			c.hurried = true
			m.leases.Due = now
		}
	default:
		c.told, c.fence = c.until, fence
		until := c.until
		if c.pulse.remote {
			until = min(until, c.silentAt())
		}
		m.put(Held{Client: c.id, Fence: fence, Until: until})
	}
}

// lookForStrays ends sessions of this node that no client is behind.
func (m *Machine) lookForStrays(now core.Instant) {
	alone := map[Session]bool{}
	for _, l := range m.opt.Ledger().Locks() {
		for _, x := range l.Sessions {
			id := Session(x.Session)
			if core.NodeID(x.Node) != m.opt.Self || m.behind(id) != nil || l.Name == ledger.RestoreLock {
				continue
			}
			alone[id] = true
			since, seen := m.strays[id]
			if !seen {
				m.strays[id] = now
			} else if now >= since.Add(strayAfter) {
				m.strays[id] = now
				m.put(End{Command: Release(id, m.opt.Self)})
			}
		}
	}
	for id := range m.strays { // each on its own
		if !alone[id] {
			delete(m.strays, id)
		}
	}
}
