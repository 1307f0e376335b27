package dispatch

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

// This file bounds what the workers of a pool can make the leader store and compute.

const (
	// smallNeed is the size, in the record of an attempt, of needs that are never held back.
	smallNeed = 256
	// maxLargeNeeds limits the size of the larger needs in a pool's plans and open grants.
	maxLargeNeeds = 16 << 20
	// largePause is the time between two attempts with large needs, in a pool that is strained.
	largePause = 10 * time.Second
	// maxStrayKills is how many attempts without a grant one report of a worker gets killed.
	maxStrayKills = 64
)

// A pool is what the dispatcher knows of the workers of one pool, or of all members.
type pool struct {
	name         string
	reservations []*reservation // of its hosts, the oldest first
	large        int            // the size of the large needs in its plans and open grants
	lastLarge    int64          // Unix time, in nanoseconds, of the last such plan
}

// poolNamed returns a pool, and creates it if need be. The members are the pool "".
func (m *Machine) poolNamed(name string) *pool {
	i := slices.IndexFunc(m.pools, func(p *pool) bool { return p.name == name })
	if i >= 0 {
		return m.pools[i]
	}
	p := &pool{name: name}
	m.pools = append(m.pools, p)
	return p
}

// largeSize returns about how many bytes an attempt takes to record these needs, or 0 if that is
// no more than smallNeed.
func largeSize(need []*wire.Amount) int {
	size := 0
	for _, a := range need {
		size += len(a.Name) + 12
		if a.Name != wire.Memory && a.Name != wire.Processors {
			size += 2 * int(a.Amount) // the numbers of its pieces
		}
	}
	if size <= smallNeed {
		return 0
	}
	return size
}

// withholds reports whether a worker must wait for an attempt with these needs, which its own
// definition of a task can make large. A pool that has used up its share gets one at a time.
func (m *Machine) withholds(h *host, need []*wire.Amount) bool {
	p := h.pool
	if p.name == "" || largeSize(need) == 0 {
		return false
	}
	if p.large < maxLargeNeeds && !(ledger.Pools{Of: m.opt.Ledger()}).Strained(h.row.Row) {
		return false
	}
	return p.large > 0 || time.Duration(m.opt.Wall()-p.lastLarge).Abs() < largePause
}

// removesWorker reports whether a worker has left by a command. The ledger may then drop older rows.
func removesWorker(o ledger.Outcome) bool {
	return slices.ContainsFunc(o.Members, func(m *wire.Agreed) bool { return m.State == directory.Left && directory.IsWorker(m) })
}

// dropUnlisted forgets the idle workers whose rows the ledger has dropped, and the pools that then
// have no host.
func (m *Machine) dropUnlisted() {
	inUse := map[*pool]bool{}
	m.hosts = slices.DeleteFunc(m.hosts, func(h *host) bool {
		_, listed := m.opt.Ledger().Directory().Member(h.id)
		if listed || h.pool.name == "" || h.busy()+h.extra+h.sending > 0 {
			inUse[h.pool] = true
			return false
		}
		delete(m.byID, h.id)
		m.failures.Forgive(h.id, func(exclude.Job) bool { return true })
		return true
	})
	m.pools = slices.DeleteFunc(m.pools, func(p *pool) bool { return !inUse[p] })
}

// killStrays orders the end of the attempts that a runner has and the ledger does not grant it. A
// worker can invent any number of them, so each report gets a few orders, and the next one goes on
// from there.
func (m *Machine) killStrays(h *host, fences []core.Fence) {
	l, kills := m.opt.Ledger(), 0
	first := h.nextStray
	h.nextStray = 0
	for i := range fences {
		at := (first + i) % len(fences)
		if kills == maxStrayKills && h.pool.name != "" {
			h.nextStray = at
			return
		}
		f := fences[at]
		t, open := l.OpenGrant(f)
		switch {
		case !open && f.Index() <= l.Applied(): // a fence from beyond what this ledger has applied may be open
			m.put(Kill{h.id, &wire.Kill{Fence: uint64(f), Reason: "superseded"}})
			kills++
		case open && core.NodeID(ledger.OpenAttempt(t).Node) != h.id:
			m.put(Kill{h.id, &wire.Kill{Task: t.Id, Fence: uint64(f), Reason: "granted to another member"}})
			kills++
		}
	}
}
