package locktable

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// Acquire grants a lock to a new session, or queues the session. A repeated request changes nothing.
func (t *Table) Acquire(x subject.Context, c *wire.AcquireLock) (Changes, *wire.Verdict) {
	if verdict := checkAcquire(c); verdict != nil {
		return Changes{}, verdict
	}
	id := SessionID(c.Session)
	if l, s, known := t.Session(id); known {
		return Changes{}, checkRepeat(x, c, l, s)
	}
	l := &wire.Lock{Name: c.Name}
	if old := t.find(c.Name); old != nil {
		l = proto.CloneOf(old)
	}
	s := &wire.LockSession{Session: c.Session, Node: c.Node, Shared: c.Shared, SinceNanos: x.Wall, LeaseNanos: c.LeaseNanos}
	if x.Features >= core.FeaturesOwners {
		s.User = x.User
	}
	if x.Features >= core.FeaturesServices {
		s.Service = c.Service
	}
	if x.Features >= core.FeaturesUsersApart {
		s.OwnersOnly = x.OwnersOnly
	}
	if x.Features >= core.FeaturesLockClients {
		s.Client = boundedClient(c.Client)
	}
	// A succession would shut out the holder's standbys, so a stranger starts none while it waits.
	if s.Service.GetNeedsReady() && l.Succession == nil && !IsStranger(s, Holder(l)) {
		l.Succession = &wire.Succession{Last: Holder(l).GetNode()}
	}
	// The session joins the copy before the checks, because it may be the successor itself.
	l.Sessions = append(l.Sessions, s)
	if !c.Wait {
		if verdict := checkAvailable(x, l); verdict != nil {
			return Changes{}, verdict
		}
	}
	if verdict := t.checkRoom(l); verdict != nil {
		return Changes{}, verdict
	}
	t.sessions[id] = c.Name
	u := update{Context: x}
	u.Sessions = append(u.Sessions, id)
	t.store(&u, l)
	return u.Changes, nil
}

// boundedClient returns what a session keeps of its client, which may be nil. The node that proposes
// has shortened the command already. A longer one is left out, because it is no reason to refuse a lock.
func boundedClient(c *wire.LockClient) *wire.LockClient {
	if len(c.GetCommand()) > MaxCommand {
		return &wire.LockClient{Pid: c.Pid}
	}
	return c
}

func validName(name string) bool { return name != "" && len(name) <= MaxName }

// checkAcquire refuses a malformed request.
func checkAcquire(c *wire.AcquireLock) *wire.Verdict {
	hasClient := len(c.GetSession()) == len(SessionID{}) && c.Node != 0
	if !hasClient || !validName(c.Name) {
		return subject.Refuse(core.CodeBadInput, "lock %q: a name of 1 to %d bytes, a session and a member are needed", c.GetName(), MaxName)
	}
	lease := cmp.Or(time.Duration(c.LeaseNanos), core.Lease)
	addresses := c.Service.GetAddresses()
	tooLong := func(address string) bool { return len(address) > maxAddressBytes }
	switch {
	case lease < core.LeaseShortest || lease > core.Lease:
		return subject.Refuse(core.CodeBadInput, "a lease of %v: must be from %v to %v", lease, core.LeaseShortest, core.Lease)
	case len(addresses) > MaxAddresses || slices.ContainsFunc(addresses, tooLong):
		return subject.Refuse(core.CodeBadInput, "lock %q: at most %d addresses of %d bytes are allowed", c.Name, MaxAddresses, maxAddressBytes)
	case c.Service != nil && c.Shared:
		return subject.Refuse(core.CodeBadInput, "lock %q: a service cannot share its lock", c.Name)
	}
	return nil
}

// checkRepeat refuses a request that contradicts the existing session of the same ID.
func checkRepeat(x subject.Context, c *wire.AcquireLock, l *wire.Lock, s *wire.LockSession) *wire.Verdict {
	node := core.NodeID(s.Node)
	switch {
	case l.Name != c.Name:
		return subject.Refuse(core.CodeBadInput, "session %x is about lock %q, behind %s", s.Session, l.Name, x.NameOf(node))
	case s.Node != c.Node: // the client's machine has joined again, under a new ID
		return subject.Refuse(core.CodeTaskLost, "lock %q is lost: this session had asked for it as member %v, which this machine is not any more", l.Name, node)
	}
	return nil
}

// checkAvailable refuses the last session of a lock if it would have to wait.
func checkAvailable(x subject.Context, l *wire.Lock) *wire.Verdict {
	holder := Holder(l)
	switch {
	case holder != nil && !mayHold(l, len(l.Sessions)-1):
		return subject.Refuse(core.CodeNo, "lock %q is held, behind %s", l.Name, x.NameOf(core.NodeID(holder.Node)))
	case holder == nil && successor(l, nil) < 0:
		return subject.Refuse(core.CodeNo, "lock %q is reserved: %s", l.Name, describeReservation(x, l))
	}
	return nil
}

// checkRoom refuses a new session of a lock if the table is full.
func (v *View) checkRoom(l *wire.Lock) *wire.Verdict {
	// A succession outlives its sessions, so their limit alone would not bound the locks.
	newSuccession := l.Succession != nil && l.Succession.Last == 0
	switch {
	case len(v.sessions) >= MaxSessions:
		return subject.Refuse(core.CodeBusy, "%d clients hold locks or wait for one, the most that a cluster can have", len(v.sessions))
	case newSuccession && len(v.locks) >= MaxSessions:
		return subject.Refuse(core.CodeBusy, "the cluster remembers %d locks, the most that it can", len(v.locks))
	}
	return nil
}

// CheckWant refuses a malformed WantLock. That command changes nothing in the table.
func CheckWant(c *wire.WantLock) *wire.Verdict {
	if !validName(c.GetName()) || len(c.Reason) > MaxReason {
		return subject.Refuse(core.CodeBadInput, "a lock needs a name of 1 to %d bytes, and a reason may have %d", MaxName, MaxReason)
	}
	return nil
}

// Release ends a session, and passes its lock on. It ignores an unknown session, and one of another
// member unless its lease has expired.
func (t *Table) Release(x subject.Context, c *wire.ReleaseLock) (Changes, *wire.Verdict) {
	if len(c.GetSession()) != len(SessionID{}) {
		return Changes{}, subject.Refuse(core.CodeBadInput, "a lock's session of %d bytes", len(c.GetSession()))
	}
	l, s, known := t.Session(SessionID(c.Session))
	entitled := c.Lost || s.GetNode() == c.Node
	if !known || !entitled {
		return Changes{}, nil
	}
	l = proto.CloneOf(l)
	u := update{Context: x}
	wasHolder := s.Fence != 0
	standbyQuits := !c.Lost && !IsStranger(s, Holder(l))
	if wasHolder {
		u.released = s
		u.emitRelease(l, s, c) // before the successor's event
	} else if tracksReadiness(l) && standbyQuits {
		// A standby that quits stops replicating. One whose lease has expired may have lost its
		// power together with the holder, and then it still has all data.
		dropReady(l, s.Node)
	}
	t.endSessions(&u, l, func(other *wire.LockSession) bool { return bytes.Equal(other.Session, c.Session) })
	blocked := l.Succession != nil && Holder(l) == nil
	if wasHolder && blocked {
		u.emit(EventBlocked, l, describeReservation(x, l))
	}
	return u.Changes, nil
}

// emitRelease emits the event for a holder whose session ends.
func (u *update) emitRelease(l *wire.Lock, holder *wire.LockSession, c *wire.ReleaseLock) {
	if u.Features < core.FeaturesServices {
		return
	}
	on := "on " + u.NameOf(core.NodeID(holder.Node))
	switch {
	case l.Name == RestoreLock:
		u.emit(EventReleased, l, "all leases from before the restore or recovery are over")
	case c.Lost:
		u.emit(EventLost, l, on+": the lease has expired")
	case holder.Service != nil:
		reason := strings.ToValidUTF8(c.Reason[:min(len(c.Reason), MaxReason)], "")
		u.emit(EventReleased, l, on+": "+cmp.Or(reason, "its client has gone"))
	}
}

// WaitingNodes returns the nodes on which a client waits for a lock.
func (t *Table) WaitingNodes() map[core.NodeID]bool {
	nodes := map[core.NodeID]bool{}
	for _, l := range t.All() {
		for _, s := range l.Sessions {
			if s.Fence == 0 {
				nodes[core.NodeID(s.Node)] = true
			}
		}
	}
	return nodes
}

// DropWaiters ends the waiting sessions of a member that is gone, so that no lock is granted to
// them. Its holders stay, because they may be at work until their leases expire.
func (t *Table) DropWaiters(x subject.Context, node core.NodeID) Changes {
	u := update{Context: x}
	waits := func(s *wire.LockSession) bool { return core.NodeID(s.Node) == node && s.Fence == 0 }
	for _, l := range t.All() {
		if slices.ContainsFunc(l.Sessions, waits) {
			t.endSessions(&u, proto.CloneOf(l), waits)
		}
	}
	return u.Changes
}

// endSessions removes the matching sessions from l, which must be a copy, and stores it.
func (t *Table) endSessions(u *update, l *wire.Lock, matches func(*wire.LockSession) bool) {
	for _, s := range l.Sessions {
		if matches(s) {
			delete(t.sessions, SessionID(s.Session))
			u.Sessions = append(u.Sessions, SessionID(s.Session))
		}
	}
	l.Sessions = slices.DeleteFunc(l.Sessions, matches)
	t.store(u, l)
}
