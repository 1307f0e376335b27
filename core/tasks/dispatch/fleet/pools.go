package fleet

import (
	"slices"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file bounds what the workers of a pool can make the log store.

const (
	// smallNeed is the size, in the record of an attempt, of needs that are never held back.
	smallNeed = 256
	// MaxLargeNeeds limits the size of the larger needs in a pool's plans and open grants.
	MaxLargeNeeds = 16 << 20
	// LargePause is the time between two attempts with large needs, in a pool that is strained.
	LargePause = 10 * time.Second
)

// A Pool is the workers of one pool. The members are the pool without a name.
type Pool struct {
	Name      string
	large     int   // the size of the large needs in its plans and open grants
	lastLarge int64 // Unix time, in nanoseconds, of the last such plan
}

// Pools returns the pools that have hosts.
func (f *Fleet) Pools() []*Pool { return f.pools }

// poolNamed returns a pool, and creates it if need be.
func (f *Fleet) poolNamed(name string) *Pool {
	i := slices.IndexFunc(f.pools, func(p *Pool) bool { return p.Name == name })
	if i >= 0 {
		return f.pools[i]
	}
	p := &Pool{Name: name}
	f.pools = append(f.pools, p)
	return p
}

// LargeSize returns about how many bytes an attempt takes to record these needs, or 0 if they are small.
func LargeSize(need []*wire.Amount) int {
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

// ExceedsPoolShare reports whether a worker must wait for an attempt with these needs, which its own
// definition of a task can make large. A pool that has used up its share gets one at a time.
func (h *Host) ExceedsPoolShare(need []*wire.Amount) bool {
	p := h.Pool
	if p.Name == "" || LargeSize(need) == 0 {
		return false
	}
	opt := &h.fleet.opt
	if p.large < MaxLargeNeeds && !(ledger.Pools{Of: opt.Ledger()}).Strained(h.Row.Row) {
		return false
	}
	return p.large > 0 || time.Duration(opt.Wall()-p.lastLarge).Abs() < LargePause
}
