package discover

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"hb/core"
)

const (
	// stagger is how long a host may take to accept a connection before more addresses are
	// asked beside it, as in RFC 8305. Their number doubles each time, up to maxPending.
	stagger    = 250 * time.Millisecond
	maxPending = 32
	// silentAfter is when hosts that have not accepted a connection count as dead, and not as starting.
	silentAfter = time.Second
	// joinTimeout is how long a join may take. It is longer than a dial, whose failure
	// says more.
	joinTimeout = 3 * time.Second
	// answerTimeout replaces it once the host has accepted the connection. The join then
	// waits in a queue, and asking again would only make that longer. It doubles with
	// each one that runs out, maxDoublings times.
	answerTimeout = 10 * time.Second
	maxDoublings  = 2
)

// joins holds the addresses that a node asks to let it in.
type joins struct {
	waiting  []netip.AddrPort // not yet asked
	pending  []join
	more     core.Instant // when more are asked beside those that are pending
	batch    int          // how many were last asked together; 0 once a host has answered, or none is left
	asked    core.Instant // when that was
	timeouts int          // of joins that had reached a host
}

// A join is a request that has not been answered.
type join struct {
	addr      netip.AddrPort
	deadline  core.Instant
	connected bool
}

func (j *joins) idle() bool { return len(j.waiting) == 0 && len(j.pending) == 0 }

func (j *joins) index(addr netip.AddrPort) int {
	return slices.IndexFunc(j.pending, func(p join) bool { return p.addr == addr })
}

// add appends an address, unless it is known or limit addresses are waiting.
func (j *joins) add(addr netip.AddrPort, limit int) {
	if len(j.waiting) < limit && j.index(addr) < 0 && !slices.Contains(j.waiting, addr) {
		j.waiting = append(j.waiting, addr)
	}
}

// prefer moves a waiting address to the front.
func (j *joins) prefer(addr netip.AddrPort) {
	if i := slices.Index(j.waiting, addr); i > 0 {
		j.waiting = slices.Insert(slices.Delete(j.waiting, i, i+1), 0, addr)
	}
}

// connected gives a host that has accepted the connection time to answer.
func (j *joins) connected(now core.Instant, addr netip.AddrPort, slack time.Duration, r *rand.Rand) {
	if i := j.index(addr); i >= 0 && !j.pending[i].connected {
		j.pending[i] = join{addr, now.Add(jitter(answerTimeout<<j.timeouts+slack, r)), true}
		j.batch = 0
		j.more = now.Add(jitter(joinTimeout+slack, r))
	}
}

// end removes the join to an address, and reports whether there was one.
func (j *joins) end(addr netip.AddrPort) bool {
	i := j.index(addr)
	if i >= 0 {
		j.pending = slices.Delete(j.pending, i, i+1)
	}
	return i >= 0
}

// awaited returns the latest deadline of the connected joins, or 0 if there are none.
func (j *joins) awaited() (until core.Instant) {
	for _, p := range j.pending {
		if p.connected {
			until = max(until, p.deadline)
		}
	}
	return until
}

// next returns when due must be called.
func (j *joins) next() core.Instant {
	next := core.Never
	if len(j.waiting) > 0 && len(j.pending) < maxPending {
		next = j.more
	}
	for _, p := range j.pending {
		next = min(next, p.deadline)
	}
	return next
}

// due gives up the joins that have timed out, and returns the addresses to ask now.
func (j *joins) due(now core.Instant, slack time.Duration, r *rand.Rand) []netip.AddrPort {
	j.pending = slices.DeleteFunc(j.pending, func(p join) bool {
		if p.connected && now >= p.deadline {
			j.timeouts = min(j.timeouts+1, maxDoublings)
		}
		return now >= p.deadline
	})
	n := max(len(j.pending), 1)
	if now.Sub(j.asked) >= silentAfter { // under overload, dials time out before the next are due
		n = max(n, 2*j.batch)
	}
	n = min(n, maxPending-len(j.pending), len(j.waiting))
	if n == 0 || len(j.pending) > 0 && now < j.more {
		return nil
	}
	ask := j.waiting[:n]
	j.waiting, j.more = j.waiting[n:], now.Add(stagger+slack)
	j.batch = min(n, len(j.waiting))
	j.asked = now
	for _, addr := range ask {
		j.pending = append(j.pending, join{addr: addr, deadline: now.Add(jitter(joinTimeout+slack, r))})
	}
	return ask
}
