package place

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file says where a reservation can be made, what it holds back, and when it expires.

const (
	// FirstHold is how long a reservation waits at least for the tasks that are in its way. Each
	// expiry makes the next hold for that task four times as long.
	FirstHold = 2 * time.Minute
	// secondMargin is added to twice the expected wait for room. After that, a second host may be reserved.
	secondMargin = 10 * time.Second
)

// A Reservation keeps room on a host for the first task of a lane, for which smaller tasks would
// never leave enough. Other tasks start there only if they do not delay it, as in EASY backfilling
// (Lifka, 1995).
//
// The runs that were granted up to the cutoff are older than the task. They may never end, so a host is
// reserved only if the task fits beside them. Every reservation expires, and the runs that are still
// in the way then count as older.
type Reservation struct {
	Task *task.Info
	Lane task.Lane
	Host *fleet.Host
	// KeysUntil is until when the task's keys are reserved, too, or 0. The dispatcher sets it.
	KeysUntil core.Instant

	need    []*wire.Amount
	made    core.Instant
	cutoff  core.Instant
	expires core.Instant
	// secondAt is when the runs in the way have outlasted what was expected, so that the job may reserve a second host.
	secondAt core.Instant
	// passed is when an older task of the same job last started on the host.
	passed core.Instant

	// Review has set these.
	reviewed core.Instant
	left     float64 // the seconds until there should be room
}

// MayReserve reports whether a host can be reserved for a task, whose older runs are those up to the cutoff.
func (c *Chooser) MayReserve(r *Request, h *fleet.Host, cutoff core.Instant) bool {
	if !h.Known || !h.Usable() {
		return false
	}
	if slices.ContainsFunc(c.reserved[h], func(res *Reservation) bool { return res.Lane == r.Lane }) {
		return false
	}
	return h.FitsBesideOlder(h.NeedOf(r.Spec), cutoff) && c.MayKeep(r, h)
}

// MayKeep reports whether a task could start on a host once that has room.
func (c *Chooser) MayKeep(r *Request, h *fleet.Host) bool {
	if isTooSmall(h, r.Info) {
		return false
	}
	return c.MayRun(r, h) && c.reservationAgainst(r, h, h.NeedOf(r.Spec)) == nil
}

// NewReservation returns a reservation of the host in a pool that should have room for a task soonest,
// or nil. Expiries is how many earlier ones for the task have expired. It counts only after Review and Add.
func (c *Chooser) NewReservation(r *Request, pool *fleet.Pool, cutoff core.Instant, expiries int) *Reservation {
	now := r.now
	var best *fleet.Host
	soonest := math.Inf(1)
	for _, h := range c.fleet.Hosts() {
		if h.Pool != pool || !c.MayReserve(r, h, cutoff) {
			continue
		}
		if in := h.RoomIn(now, h.NeedOf(r.Spec)); best == nil || in < soonest {
			best = h
			soonest = in
		}
	}
	if best == nil {
		return nil
	}
	return &Reservation{
		Task:     r.Info,
		Lane:     r.Lane,
		Host:     best,
		need:     best.NeedOf(r.Spec),
		made:     now,
		cutoff:   cutoff,
		expires:  now.Add(holdTime(now, best, cutoff, expiries)),
		secondAt: now.Add(min(holdTime(now, best, 0, 0), 2*fleet.Duration(soonest)+secondMargin)),
	}
}

// holdTime returns how long a reservation waits for those runs of a host that were granted after the cutoff.
func holdTime(now core.Instant, h *fleet.Host, cutoff core.Instant, expiries int) time.Duration {
	longest := 0.0
	for _, run := range h.Runs {
		if left, known := run.KnownLeft(now); known && run.Granted > cutoff {
			longest = max(longest, left)
		}
	}
	return FirstHold<<(2*expiries) + 2*fleet.Duration(longest)
}

// Add puts a reservation into effect.
func (c *Chooser) Add(res *Reservation) {
	c.reservations = append(c.reservations, res)
	c.reserved[res.Host] = append(c.reserved[res.Host], res)
}

// Cancel ends a reservation.
func (c *Chooser) Cancel(res *Reservation) {
	isThis := func(other *Reservation) bool { return other == res }
	c.reservations = slices.DeleteFunc(c.reservations, isThis)
	c.reserved[res.Host] = slices.DeleteFunc(c.reserved[res.Host], isThis)
	if len(c.reserved[res.Host]) == 0 {
		delete(c.reserved, res.Host)
	}
}

// Reservations returns the reservations in a pool, the oldest first.
func (c *Chooser) Reservations(pool *fleet.Pool) (list []*Reservation) {
	for _, res := range c.reservations {
		if res.Host.Pool == pool {
			list = append(list, res)
		}
	}
	return list
}

// Follow moves the reservations of a task to its new lane.
func (c *Chooser) Follow(id core.TaskID, lane task.Lane) {
	for _, res := range c.reservations {
		if res.Task.ID == id {
			res.Lane = lane
		}
	}
}

// Expires returns when the reservation expires.
func (res *Reservation) Expires() core.Instant { return res.expires }

// Renew gives an expired reservation another hold, for which all present runs count as older.
func (res *Reservation) Renew(now core.Instant, expiries int) {
	res.cutoff = now
	res.secondAt = now
	res.expires = now.Add(holdTime(now, res.Host, now, expiries))
}

// Review updates the estimate of when there will be room. It reports false if the task does not fit beside the older runs.
func (res *Reservation) Review(now core.Instant) bool {
	if !res.Host.FitsBesideOlder(res.need, res.cutoff) {
		return false
	}
	res.reviewed = now
	res.left = res.secondsLeft(now)
	return true
}

// AllowsSecond reports whether a reservation has lasted so long that its job may reserve another host.
// To limit a job to two hosts of a pool, it reports false if the job has another reservation there.
func (c *Chooser) AllowsSecond(now core.Instant, res *Reservation) bool {
	isSibling := func(other *Reservation) bool {
		return other != res && other.Host.Pool == res.Host.Pool && other.Lane.Job == res.Lane.Job
	}
	return now >= res.secondAt && !slices.ContainsFunc(c.reservations, isSibling)
}

// secondsLeft returns when the runs from before the reservation should leave room for its task. Later
// runs do not count, or each that takes longer than expected would let in further ones.
func (res *Reservation) secondsLeft(now core.Instant) float64 {
	h := res.Host
	var earlier []*fleet.Run
	var ended [][]*wire.Amount
	slots := h.Width(res.need)
	for _, run := range h.Runs {
		if run.Granted >= res.made {
			ended = append(ended, run.Need)
			continue
		}
		earlier = append(earlier, run)
		slots += run.Slots()
	}
	for _, p := range h.Plans {
		ended = append(ended, p.Need)
	}
	slices.SortFunc(earlier, func(a, b *fleet.Run) int { return cmp.Compare(a.Left(now), b.Left(now)) })
	left := 0.0
	for _, run := range earlier {
		if slots <= h.Slots() && h.HasRoomWithout(res.need, ended) {
			break
		}
		left = run.Left(now)
		slots -= run.Slots()
		ended = append(ended, run.Need)
	}
	return left
}

// KeyReservedFor returns the other task for which a key of a task is reserved, or nil. A task for
// which keys are reserved waits for no other reservation, because two could wait for each other.
func (c *Chooser) KeyReservedFor(spec *wire.Spec) (other *task.Info) {
	for _, res := range c.reservations {
		switch {
		case res.KeysUntil == 0:
		case res.Task.Spec == spec:
			return nil
		case task.ShareKey(spec, res.Task.Spec):
			other = res.Task
		}
	}
	return other
}
