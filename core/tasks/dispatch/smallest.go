package dispatch

import (
	"slices"
	"time"

	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/place"
	"hb/core/tasks/dispatch/queue"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// The tasks of a lane are only about equal. This file finds the small ones for the hosts that
// cannot take the first.

const (
	// hiddenFor is how long a lane's first task may stand in the way of tasks with smaller needs.
	hiddenFor = 10 * time.Second
	// scanEvery is how often the lanes are searched for those.
	scanEvery = time.Second
)

// startSmallest gives the slots that are still free to the smallest tasks of the lanes whose first does not fit.
func (p *pass) startSmallest() {
	scansNeeds := p.now >= p.nextScan
	if scansNeeds {
		p.nextScan = p.now.Add(scanEvery)
	}
	var tooLarge []*queue.Lane
	for _, l := range slices.Clone(p.queue.Lanes()) {
		for p.hidesSmallerFiles(l) {
			if !p.serveSmallest(l, queue.ByFiles) {
				tooLarge = append(tooLarge, l)
				break
			}
		}
		if _, differ := l.LeastNeed(); !differ || l.Len() < 2 {
			continue
		}
		p.passAgainAt(p.nextScan)
		if scansNeeds && p.now.Sub(l.WaitsSince()) >= hiddenFor {
			p.serveSmallerNeeds(l)
		}
	}
	for _, l := range tooLarge { // last, because these tries would keep the slots from work that fits
		p.passAgainAt(p.now.Add(scanEvery)) // a pause may end
		for p.hidesSmallerFiles(l) && p.serveMisfit(l) {
		}
	}
}

// serveSmallerNeeds starts the tasks behind the first of a lane for whose needs there is room.
func (p *pass) serveSmallerNeeds(l *queue.Lane) {
	least, _ := l.LeastNeed()
	hasRoom := func(h *fleet.Host) bool { return h.Ready() && h.HasRoom(least) }
	for l.Len() > 1 && slices.ContainsFunc(p.free, hasRoom) {
		if !p.serveSmallest(l, queue.ByNeeds) {
			break
		}
	}
	// The older runs may never end, and only the first task of a lane has turns, grows overdue and gets reservations.
	fits := func(need []*wire.Amount) bool { return p.fitsBesideOlder(l, need) }
	if l.Len() > 1 && !fits(l.First().Spec.Need) && fits(least) {
		for _, e := range l.Split(fits) {
			p.push(e)
		}
	}
}

// fitsBesideOlder reports whether a task of a lane with the given needs would have room beside the older runs of some host.
func (p *pass) fitsBesideOlder(l *queue.Lane, need []*wire.Amount) bool {
	r := p.plain(l)
	return slices.ContainsFunc(p.fleet.Hosts(), func(h *fleet.Host) bool {
		return h.FitsBesideOlder(need, l.Cutoff()) && p.chooser.MayRun(r, h)
	})
}

// hidesSmallerFiles reports whether a host has a free slot, but no room for the files of a lane's first task.
func (p *pass) hidesSmallerFiles(l *queue.Lane) bool {
	if l.Len() == 0 || l.First().Payload.Total() == 0 || l.First().Target != 0 {
		return false
	}
	return slices.ContainsFunc(p.free, func(h *fleet.Host) bool {
		return h.Ready() && !h.DiskFits(p.now, l.First().Payload) && p.chooser.Objection(p.plain(l), h) == place.None
	})
}

// serveSmallest starts the smallest task behind the first of a lane. It returns false if it cannot.
func (p *pass) serveSmallest(l *queue.Lane, size func(*queue.Entry) float64) bool {
	r, i := p.requestSmallest(l, size)
	return i > 0 && p.startOutOfTurn(l, i, r, p.chooser.Candidates(r))
}

// serveMisfit starts the smallest task of a lane if its files fit nowhere. It returns false if it does not.
func (p *pass) serveMisfit(l *queue.Lane) bool {
	r, i := p.requestSmallest(l, queue.ByFiles)
	return r != nil && p.chooser.FitsNowhere(r) && p.startOutOfTurn(l, i, r, p.chooser.MisfitCandidates(r))
}

// tryOvertakenMisfits assigns the first task of each overtaken lane if its files fit on no host, at most
// once per queue.Patience. Only a runner can fail such a task, and serveMisfit assigns it only to an
// unused slot, which a busy cluster does not have.
func (p *pass) tryOvertakenMisfits() {
	isDue := func(l *queue.Lane) bool {
		return l.Len() > 0 && l.WasOvertaken() && p.now.Sub(l.WaitsSince()) >= queue.Patience && p.chooser.FitsNowhere(p.plain(l))
	}
	var lanes []*queue.Lane
	for _, l := range p.queue.Lanes() {
		if isDue(l) {
			lanes = append(lanes, l)
		}
	}
	slices.SortStableFunc(lanes, queue.LongerWaiting)
	for _, l := range lanes {
		if !p.prepare(p.now, l) || !isDue(l) || p.yieldsToPriority(l) {
			continue
		}
		r := p.request(p.now, l, l.First())
		if h := p.chooser.Best(r, p.chooser.MisfitCandidates(r), p.opt.Rand); h != nil {
			p.assign(p.now, l, 0, r, h, inTurn)
		}
	}
}

// requestSmallest prepares a lane, and returns the request and the index of its smallest task. It returns nil and 0
// if the lane can start nothing.
func (p *pass) requestSmallest(l *queue.Lane, size func(*queue.Entry) float64) (*place.Request, int) {
	if p.windowFull() || !p.prepare(p.now, l) {
		return nil, 0
	}
	i := l.Smallest(size, p.mayStartOutOfTurn)
	r := p.request(p.now, l, l.At(i))
	r.Behind = i > 0
	return r, i
}

// startOutOfTurn starts the task at an index of a lane on the best of some candidates. It returns false if there is none.
func (p *pass) startOutOfTurn(l *queue.Lane, i int, r *place.Request, candidates []*fleet.Host) bool {
	h := p.chooser.Best(r, candidates, p.opt.Rand)
	if h == nil {
		p.noteMemoryWait(p.now, l, r)
		return false
	}
	p.assign(p.now, l, i, r, h, outOfTurn)
	return true
}

// mayStartOutOfTurn reports whether a task still waits, and nothing but its place in its lane holds it back.
func (p *pass) mayStartOutOfTurn(e *queue.Entry) bool {
	t := p.waitingRecord(e)
	keepsOrder := e.Alarm || e.N > 0 && task.NeedsOrder(e.Spec)
	if t == nil || keepsOrder {
		return false
	}
	return !p.gates.IsParked(t) && !p.gates.IsClosed(&e.Info)
}
