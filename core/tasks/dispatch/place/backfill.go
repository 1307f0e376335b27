package place

import (
	"slices"

	"hb/core"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file decides which tasks may start on a host that is reserved for another.

// reservationAgainst returns a reservation that keeps a task with these needs from a host, or nil.
func (c *Chooser) reservationAgainst(r *Request, h *fleet.Host, need []*wire.Amount) *Reservation {
	for _, res := range c.reserved[h] {
		if res.Lane == r.Lane && !r.Behind {
			break // later reservations do not count, or two tasks could wait for each other
		}
		if !c.goesBefore(r, res) && c.delays(r, need, res) {
			return res
		}
	}
	return nil
}

// goesBefore reports whether a task may ignore a reservation. The priorities decide for as long as they
// are worth, and then the longer wait does.
func (c *Chooser) goesBefore(r *Request, res *Reservation) bool {
	switch {
	case isTooSmall(res.Host, r.Info): // it would only be given back, again and again
		return false
	case res.Task.YieldsTo(res.reviewed, r.Spec.Priority):
		return true
	case r.YieldsTo(res.reviewed, res.Task.Spec.Priority):
		return false
	case r.Lane.Job == res.Lane.Job:
		return r.ReadyAt != 0 && r.ReadyAt < res.Task.ReadyAt
	}
	own, isQueued := c.queue.WaitOf(r.Lane)
	other, exists := c.queue.WaitOf(res.Lane)
	if !isQueued || !exists || other.Since == core.Never {
		return false
	}
	return max(r.Since, own.Turn) < max(other.Since, res.passed)
}

// NoteStart records that a task of a job starts on a host. While older tasks of a job pass its reservation,
// that job has its turn, so the reservation must not keep other jobs from theirs.
func (c *Chooser) NoteStart(now core.Instant, h *fleet.Host, job task.Job, readyAt int64) {
	for _, res := range c.reserved[h] {
		if res.Lane.Job == job && readyAt < res.Task.ReadyAt {
			res.passed = now
		}
	}
}

// delays reports whether a task would delay that of a reservation. It would not if it should end before
// there is room anyway, or if it leaves enough.
func (c *Chooser) delays(r *Request, need []*wire.Amount, res *Reservation) bool {
	h := res.Host
	length := c.fleet.Model.Length(r.Key)
	if fleet.InSeconds(length) && h.Seconds(length)*length.Risk <= res.left {
		return false
	}
	if res.losesMemoryTo(task.AmountOf(need, wire.Memory)) {
		return true
	}
	holdsSlots := res.holdsSlots()
	staying := res.claimsWhenDue()
	slots := h.Width(need) + h.Width(res.need)
	for _, claim := range staying {
		slots += claim.slots
	}
	if holdsSlots && slots > h.Slots() {
		return true
	}
	return slices.ContainsFunc(need, func(a *wire.Amount) bool {
		wanted := task.AmountOf(res.need, a.Name)
		if wanted == 0 || a.Name == wire.Processors && !holdsSlots {
			return false
		}
		for _, claim := range staying {
			wanted += task.AmountOf(claim.need, a.Name)
		}
		return a.Amount+wanted > h.Offered(a.Name)
	})
}

// losesMemoryTo reports whether so many bytes would leave the task too little of the memory that is really
// free. They would not while the older runs leave it too little anyway.
func (res *Reservation) losesMemoryTo(bytes uint64) bool {
	h := res.Host
	wanted := task.AmountOf(res.need, wire.Memory)
	if bytes == 0 || wanted == 0 {
		return false
	}
	return h.MemoryFits(wanted, h.MemoryOfOlder(res.cutoff)) && !h.MemoryFits(wanted, h.MemoryReserved()+bytes)
}

// holdsSlots reports whether the reservation keeps slots and processors. It keeps none while its task
// waits for memory. Nor does it keep a single slot that the end of another task will free anyway.
func (res *Reservation) holdsSlots() bool {
	h := res.Host
	if h.Width(res.need) == 1 {
		return h.HasRoom(res.need)
	}
	memory := []*wire.Amount{{Name: wire.Memory, Amount: task.AmountOf(res.need, wire.Memory)}}
	return h.HasRoomWithout(memory, nil)
}

// A claim is what a run or a plan takes of its host.
type claim struct {
	slots int
	need  []*wire.Amount
}

// claimsWhenDue returns the claims of the runs and plans that may still be on the host when there should be room.
func (res *Reservation) claimsWhenDue() []claim {
	h := res.Host
	claims := make([]claim, 0, len(h.Runs)+len(h.Plans))
	for _, run := range h.Runs {
		if left, known := run.KnownLeft(res.reviewed); !known || left > res.left {
			claims = append(claims, claim{run.Slots(), run.Need})
		}
	}
	for _, p := range h.Plans {
		claims = append(claims, claim{p.Width, p.Need})
	}
	return claims
}
