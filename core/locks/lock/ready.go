package lock

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/locktable"
	"hb/core/wire"
)

const (
	// ReadyFor is for how long a member stays ready after its last report, while the holder
	// lives. It covers the time in which a holder notices that its service has failed,
	// which makes the standby's readiness check fail, too.
	ReadyFor = 5 * time.Second
	// readyAgain is when a change of readiness that the log has not taken is proposed anew.
	readyAgain = time.Second
)

// standby names a member that waits during one tenure of a lock.
type standby struct {
	fence uint64 // of the holder
	name  string
	node  uint64
}

// readiness is what the leader knows of a standby.
type readiness struct {
	reported core.Instant // or when this leader first saw it among the ready
	proposed core.Instant // when a change was proposed last
}

// ReportReady notes that a waiter whose lease Renew has just renewed is ready to take
// over. The next Step proposes that.
func (m *Machine) ReportReady(now core.Instant, id []byte) {
	l, x, known := m.opt.Ledger().Locks().Session(Session(id))
	if !known || l.Succession == nil || x.Fence != 0 || locktable.Holder(l) == nil {
		return
	}
	if locktable.IsStranger(x, locktable.Holder(l)) {
		return
	}
	key := standby{locktable.Holder(l).Fence, l.Name, x.Node}
	r := m.keeper.ready[key]
	r.reported = now
	m.keeper.ready[key] = r
	if !slices.Contains(l.Succession.Ready, x.Node) {
		m.wake(now)
	}
}

// keepReadiness makes the ledger's lists of ready members follow the reports.
//
// Readiness expires only once the holder has renewed its lease after that. So the list
// stays as it is when the holder dies, even though its standbys then fail their checks,
// or are switched off with it.
func (m *Machine) keepReadiness(now core.Instant) {
	k := &m.keeper
	current := map[standby]readiness{}
	for _, l := range m.opt.Ledger().Locks().All() {
		holder := locktable.Holder(l)
		if l.Succession == nil || holder == nil {
			continue
		}
		nodes := slices.Clone(l.Succession.Ready)
		for _, x := range l.Sessions[1:] {
			nodes = append(nodes, x.Node)
		}
		for _, node := range nodes {
			key, listed := standby{holder.Fence, l.Name, node}, slices.Contains(l.Succession.Ready, node)
			r, known := k.ready[key]
			if _, done := current[key]; done || !known && !listed {
				continue
			}
			if !known {
				r.reported = now
			}
			expires := r.reported.Add(ReadyFor)
			if listed && k.leases[Session(holder.Session)].renewed > expires || !listed && now.Sub(r.reported) < readyAgain {
				if r.proposed == 0 || now.Sub(r.proposed) >= readyAgain {
					r.proposed = now
					c := &wire.SetLockReady{Name: l.Name, Node: node, Fence: holder.Fence, Ready: !listed}
					m.put(Verdict{Command: &wire.Command{Body: &wire.Command_SetLockReady{SetLockReady: c}}})
				}
			}
			if listed { // look again when it can expire, and then each second
				m.wake(max(expires, now.Add(readyAgain)))
			}
			current[key] = r
		}
	}
	k.ready = current
}
