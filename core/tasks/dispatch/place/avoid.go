package place

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/exclude"
)

// This file decides which hosts a task avoids although the ledger would let it run there.

const (
	// ElsewhereWait is how long a task that has failed waits for a host that has not had it.
	ElsewhereWait = 5 * time.Second
	// WaitPerFailure is how long a retry is kept from a host that is held back, for each failure
	// of another task there. Half of it loses more lines than the tests of sim/balance allow.
	WaitPerFailure = time.Minute
)

// An avoidance says which hosts a request avoids. The zero value avoids none.
type avoidance struct {
	hadIt          []core.NodeID           // some of Info.Tried
	failing        []exclude.FailingMember // sorted by member; only the paused ones are avoided
	failedOriginal []uint64                // Spec.Avoid, or nil
	flapping       bool                    // the hosts that flap
	fullDisks      bool                    // those that lack room for its files
	shortOfMemory  bool                    // those that lack its memory, or have not reported
}

// avoid decides which hosts a task avoids now.
func (c *Chooser) avoid(r *Request) {
	r.fullDisks = r.Payload.Total() > 0
	if r.Pinned() {
		return
	}
	// Each of these counts only the hosts that the earlier ones leave.
	r.flapping = c.hasSteadyHost(r)
	r.failing = c.failingHosts(r)
	if c.hasOtherThanOriginal(r) {
		r.failedOriginal = r.Spec.Avoid
	}
	for i, f := range r.failing {
		r.failing[i].Paused = f.Paused || r.retryAwaitsOthers(f)
	}
	r.shortOfMemory = c.mayAwaitMemory(r)
	c.avoidTried(r)
}

// AvoidsUnreliable reports whether the task avoids the hosts that flap, or that fail its job.
func (r *Request) AvoidsUnreliable() bool { return len(r.failing) > 0 || r.flapping }

// AvoidsFreeHost reports whether a host has room for a task, but the task avoids hosts for their failures.
func (c *Chooser) AvoidsFreeHost(r *Request) bool {
	if !r.AvoidsUnreliable() && len(r.hadIt)+len(r.failedOriginal) == 0 {
		return false
	}
	return slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool { return c.HasRoom(r, h) && r.suits(h) })
}

// hasSteadyHost reports whether some hosts flap, and another may run the task. If most hosts flap, the
// network is at fault, and it reports false.
func (c *Chooser) hasSteadyHost(r *Request) bool {
	if !c.fleet.AnyFlaps(r.now) {
		return false
	}
	flapping := len(c.hostsThat(func(h *fleet.Host) bool { return r.now < h.Steady }))
	if 2*flapping > len(c.hostsThat((*fleet.Host).Usable)) {
		return false
	}
	return slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool {
		couldNotStart := r.Unstarted && slices.Contains(r.Tried, h.ID)
		isSteady := r.now >= h.Steady && h.Usable()
		return isSteady && r.suits(h) && !couldNotStart
	})
}

func (r *Request) avoidsAsFlapping(h *fleet.Host) bool { return r.flapping && r.now < h.Steady }

// isAble reports whether a host could run the task, unless it has failed it or its job.
func (r *Request) isAble(h *fleet.Host) bool {
	return h.Usable() && !r.avoidsAsFlapping(h) && r.suits(h)
}

// failingHosts returns the hosts that are failing a task's job.
func (c *Chooser) failingHosts(r *Request) []exclude.FailingMember {
	if !c.failures.HasFailures(r.Series) {
		return nil
	}
	var able []exclude.Member
	for _, h := range c.hostsThat(r.isAble) {
		member := exclude.Member{ID: h.ID}
		for _, run := range h.Runs {
			if run.Series == r.Series && run.Begun {
				member.Runs = true
				member.Start = max(member.Start, run.Since)
			}
		}
		if slices.ContainsFunc(h.Plans, func(p *fleet.Plan) bool { return p.Series == r.Series }) {
			member.Runs = true
			member.Start = r.now
		}
		able = append(able, member)
	}
	if len(able) < 2 { // there is nobody to compare it with
		return nil
	}
	return c.failures.Failing(r.now, r.Series, able)
}

// failuresOn returns what speaks against a host if it is failing the task's job, or zero.
func (r *Request) failuresOn(h *fleet.Host) exclude.FailingMember {
	i, found := slices.BinarySearchFunc(r.failing, h.ID, func(f exclude.FailingMember, id core.NodeID) int { return cmp.Compare(f.Last.Member, id) })
	if !found {
		return exclude.FailingMember{}
	}
	return r.failing[i]
}

// IsTrialOn reports whether a host is held back from the task's job, so that the task would be a trial there.
func (r *Request) IsTrialOn(h *fleet.Host) bool { return r.failuresOn(h).Held }

// retryAwaitsOthers reports whether a retry still waits for other hosts than one that is held back, since it
// may be the task's last. The task's own failures say nothing against the host.
func (r *Request) retryAwaitsOthers(f exclude.FailingMember) bool {
	others := max(0, f.Failures-r.Attempts)
	wait := min(time.Duration(others)*WaitPerFailure, exclude.MaxWait)
	return f.Held && len(r.Tried) > 0 && r.now.Sub(r.Since) < wait
}

// hasOtherThanOriginal reports whether a task still waits for a host that is not in Spec.Avoid. An element waits
// up to exclude.MaxWait, and a single task ElsewhereWait.
func (c *Chooser) hasOtherThanOriginal(r *Request) bool {
	patience := ElsewhereWait
	if r.N > 0 {
		patience = exclude.MaxWait
	}
	if len(r.Spec.Avoid) == 0 || r.now.Sub(r.Since) >= patience {
		return false
	}
	return slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool {
		return r.isAble(h) && !slices.Contains(r.Spec.Avoid, uint64(h.ID))
	})
}

// avoidTried keeps a task from as many of the hosts that have had it as leave another to run it soon.
func (c *Chooser) avoidTried(r *Request) {
	if len(r.Tried) == 0 {
		return
	}
	waited := r.now.Sub(r.Since)
	runsSoon := func(h *fleet.Host) bool {
		if !h.Usable() {
			return false
		}
		if r.Unstarted && waited < exclude.MaxWait {
			return r.suits(h) && !slices.Contains(r.hadIt, h.ID)
		}
		if c.Objection(r, h) != None {
			return false
		}
		return c.HasRoom(r, h) || h.RoomIn(r.now, h.NeedOf(r.Spec))+waited.Seconds() <= ElsewhereWait.Seconds()
	}
	r.hadIt = r.Tried
	for len(r.hadIt) > 0 && !slices.ContainsFunc(c.fleet.Hosts(), runsSoon) {
		r.hadIt = r.hadIt[:len(r.hadIt)-1]
	}
}
