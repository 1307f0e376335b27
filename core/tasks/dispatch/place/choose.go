package place

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

const (
	// TiePercent is by how much two scores may differ and still count as equal.
	TiePercent = 5
	// allocateTime is how long a new task's memory is taken to be missing from its host's reports.
	allocateTime = 10 * time.Second
)

// A Choice is the answer to a request.
type Choice struct {
	// Host gets the task. It is nil if the task should wait.
	Host *fleet.Host
	// Rival is set if a full host should finish the task sooner than any free one. Host is then nil,
	// unless the task is so short that it can wait on a full host.
	Rival Rival
}

// Choose returns the host for a task. It draws among equals with rng.
func (c *Chooser) Choose(r *Request, rng *rand.Rand) Choice {
	free := c.Best(r, c.Candidates(r), rng)
	if r.Pinned() || r.prefersIdle() || c.hasMoved(r) { // the rival could be the host that a line has just left
		return Choice{Host: free}
	}
	if free == nil {
		return Choice{Host: c.chooseAhead(r, rng)}
	}
	rival := c.rivalOf(r, free)
	if rival.Host == nil {
		return Choice{Host: free}
	}
	return Choice{Host: c.chooseAhead(r, rng), Rival: rival}
}

// Candidates returns the hosts that can start a task now. The caller may change the slice, which is valid
// until the next request is made or chosen for.
func (c *Chooser) Candidates(r *Request) []*fleet.Host {
	if !r.Pinned() {
		return c.hostsThat(func(h *fleet.Host) bool { return c.Accepts(r, h) })
	}
	h := c.fleet.Host(r.Target)
	if r.Target == 0 {
		h = c.fleet.Named(r.Spec.On)
	}
	if h == nil || !c.Accepts(r, h) {
		return nil
	}
	return append(c.matches[:0], h)
}

// Best returns the best of some candidates, or nil if there is none. Each score decides only among the
// hosts that the earlier ones find equal.
func (c *Chooser) Best(r *Request, hosts []*fleet.Host, rng *rand.Rand) *fleet.Host {
	if r.Pinned() && len(hosts) > 0 {
		return hosts[0]
	}
	hosts = prefer(hosts, func(h *fleet.Host) bool { return r.failuresOn(h).Failures == 0 })
	hosts = prefer(hosts, func(h *fleet.Host) bool { return !slices.Contains(r.Spec.Avoid, uint64(h.ID)) })
	hosts = prefer(hosts, func(h *fleet.Host) bool { return h.Known })
	hosts = c.preferFastLinks(r, hosts)
	hosts = least(hosts, func(h *fleet.Host) float64 { return max(1, r.memoryUse(h)) })
	if r.prefersIdle() {
		return draw(least(hosts, strain), rng)
	}
	hosts = least(hosts, func(h *fleet.Host) float64 {
		if r.N > 0 { // two long lines of a list say nothing of their host
			return h.Factor(r.Length)
		}
		return h.Factor(r.Length) * c.fleet.Model.Slowed(r.Key, h.Speed)
	})
	hosts = least(hosts, (*fleet.Host).Cost)
	return draw(least(hosts, r.memoryUse), rng)
}

// strain returns the score for --prefer idle: the stress that a host reports, and the share of its slots that is taken.
func strain(h *fleet.Host) float64 {
	return 50 + float64(h.Load.Stress) + 1000*float64(h.Busy())/float64(max(1, h.Slots()))
}

// memoryUse returns the memory that the task and those just started need, over what a host reports
// as free. It returns 0 if the task states no need, or the host no figure.
func (r *Request) memoryUse(h *fleet.Host) float64 {
	need := task.AmountOf(h.NeedOf(r.Spec), wire.Memory)
	if need == 0 || h.Load.FreeMemoryMiB == 0 {
		return 0
	}
	for _, p := range h.Plans {
		need += task.AmountOf(p.Need, wire.Memory)
	}
	for _, run := range h.Runs {
		if r.now.Sub(run.Since) < allocateTime {
			need += task.AmountOf(run.Need, wire.Memory)
		}
	}
	return float64(need) / (1 << 20) / float64(h.Load.FreeMemoryMiB)
}

// prefer keeps the hosts that match, or all if none does.
func prefer(hosts []*fleet.Host, match func(*fleet.Host) bool) []*fleet.Host {
	if !slices.ContainsFunc(hosts, match) {
		return hosts
	}
	return slices.DeleteFunc(hosts, func(h *fleet.Host) bool { return !match(h) })
}

// least keeps the hosts whose score is within TiePercent of the lowest.
func least(hosts []*fleet.Host, score func(*fleet.Host) float64) []*fleet.Host {
	lowest := math.Inf(1)
	for _, h := range hosts {
		lowest = min(lowest, score(h))
	}
	return prefer(hosts, func(h *fleet.Host) bool { return score(h) <= lowest*(1+TiePercent/100.0) })
}

// draw returns one of the hosts at random, or nil.
func draw(hosts []*fleet.Host, rng *rand.Rand) *fleet.Host {
	if len(hosts) == 0 {
		return nil
	}
	return hosts[rng.IntN(len(hosts))]
}

// StartsBySize reports whether the lines of a list start with the largest files, since a long task that
// begins last ends last. That helps only if the hosts can run two lines at once, so the answer can change.
func (c *Chooser) StartsBySize(spec *wire.Spec) bool {
	if len(spec.LineWeights) == 0 || task.NeedsOrder(spec) {
		return false
	}
	var total uint64
	for _, h := range c.fleet.Hosts() {
		if !h.Usable() || ledger.Objection(spec, h.Row) != "" {
			continue
		}
		need := h.NeedOf(spec)
		fit := uint64(h.Slots() / h.Width(need))
		for _, a := range need {
			fit = min(fit, h.Offered(a.Name)/max(a.Amount, 1))
		}
		total += fit
		if total >= 2 {
			return true
		}
	}
	return false
}
