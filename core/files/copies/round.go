package copies

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
)

const (
	// maxAsked is how many members a round asks whether they have a result.
	maxAsked = 8
	// maxRanked is how many members are considered for a result until a round has failed, and how
	// many a round asks whether they have a large blob.
	maxRanked = 16
	// The pause after a failure doubles from minPause to maxPause. It grows further, up to DownWait,
	// if the tries are expensive: to restFactor times their duration, and to restPerFile for each file.
	minPause    = time.Second
	maxPause    = time.Minute
	restFactor  = 4
	restPerFile = 5 * time.Millisecond
)

// A linkState is what is known about a file on a member.
type linkState uint8

const (
	unknown linkState = iota
	asking
	lacks
	queued
	sending
	holds
	failed
	refused
)

type link struct {
	peer  *peer
	state linkState
}

// An item is a file whose copies the Machine works on.
type item struct {
	File
	links     []link
	ranked    []*peer    // nil until it is needed
	first     *placement // set while it gets its first copies
	delegated int        // the copies that the member has made which took it over
	forwarded bool       // its sender is making the other copies
	transfers []*request // the open Sends of a large blob to other members, the oldest first

	active bool          // a round is under way
	wake   core.Instant  // when the next begins, or 0
	rounds int           // that have failed in a row
	wasted time.Duration // by the longest failed transfer of this round
	since  core.Instant  // when the first of them began
	why    string        // of the last failure

	wasHere, searching, searched bool // see Machine.search
}

func (it *item) state(p *peer) linkState {
	for _, l := range it.links {
		if l.peer == p {
			return l.state
		}
	}
	return unknown
}

func (it *item) set(p *peer, s linkState) {
	it.links = slices.DeleteFunc(it.links, func(l link) bool { return l.peer == p })
	it.links = append(it.links, link{p, s})
}

// count returns how many members are in one of the states.
func (it *item) count(states ...linkState) (n int) {
	for _, l := range it.links {
		if slices.Contains(states, l.state) {
			n++
		}
	}
	return n
}

// forget removes the links that match, except those that wait for a request.
func (it *item) forget(match func(link) bool) {
	it.links = slices.DeleteFunc(it.links, func(l link) bool {
		waits := l.state == asking || l.state == queued || l.state == sending
		return !waits && match(l)
	})
}

func (it *item) isOlder(other *item) bool {
	return cmp.Or(cmp.Compare(it.since, other.since), compareKeys(it.Key, other.Key)) < 0
}

// itemFor returns the item of a file, which it adds or updates.
func (m *Machine) itemFor(f File) *item {
	it := m.items[f.Key]
	if it == nil {
		it = &item{since: m.now}
		m.items[f.Key] = it
	}
	it.File = f
	if !f.Absent || f.Damaged {
		it.wasHere, it.searched = true, false
	}
	return it
}

// drop forgets an item. Its open requests end without an effect.
func (m *Machine) drop(it *item) {
	m.abortTransfers(it)
	it.active, it.wake, it.links = false, 0, nil
	delete(m.items, it.Key)
	if len(m.items) == 0 {
		m.items = map[Key]*item{} // a map does not shrink after a scan
	}
	m.noteGone(it)
}

// removed handles a file that is not here any more. It may be nil.
func (m *Machine) removed(it *item, why string) {
	if it == nil {
		return
	}
	it.forget(func(l link) bool { return l.peer.ID == m.roster.Self })
	m.endPlacement(it, it.count(holds), why)
	m.drop(it)
	if m.opt.Kind == Blobs {
		m.itemFor(File{Key: it.Key, Absent: true, Damaged: true})
	}
}

// beginRound gives every member another chance to take a file.
func (m *Machine) beginRound(it *item) {
	if !it.active && it.rounds == 0 {
		it.since = m.now
	}
	it.active, it.forwarded, it.wake, it.wasted = true, false, 0, 0
	it.forget(func(l link) bool {
		if l.state == holds {
			return !l.peer.Up && !m.isAwaited(l.peer)
		}
		return l.state != refused || it.first == nil
	})
	m.advance(it)
}

// advance makes the next requests for a file, or ends its round.
func (m *Machine) advance(it *item) {
	if !it.active || it.Absent {
		return
	}
	if it.ranked == nil {
		it.ranked = m.ranking(it.Key)
		if m.opt.Kind == Results && it.rounds == 0 && len(it.ranked) > maxRanked {
			it.ranked = slices.Clone(it.ranked[:maxRanked])
		}
	}
	switch {
	case m.opt.Kind == Results:
		m.fillQuota(it)
	case m.isLargeBlob(it):
		m.advanceLargeBlob(it)
	default:
		m.advanceSmallBlob(it)
	}
	if m.isPlaced(it) {
		m.answerPlacement(it, cmp.Or(it.delegated, m.have(it).copies), "")
	}
	m.noteSafe(it)
	if it.count(asking, queued, sending) == 0 {
		m.endRound(it)
	}
}

func (m *Machine) isLargeBlob(it *item) bool { return m.opt.Kind == Blobs && it.Size > MaxSmall }

// advanceSmallBlob sends a small blob to all voters, and to the best members that take it.
func (m *Machine) advanceSmallBlob(it *item) {
	q := m.quota(it)
	places := q.copies
	if it.first != nil {
		places = MinCopies // so that one slow member does not hold up the task
	}
	for _, p := range m.order(it) {
		self := p.ID == m.roster.Self
		wanted := places > 0 || p.Voter && q.voters > 0
		switch {
		case self && m.Leaving():
		case self && it.first != nil:
			m.offer(it, p)
		case wanted && m.offer(it, p):
			places--
		}
	}
}

// advanceLargeBlob syncs this member's own copy of a large blob, and makes those that are missing.
func (m *Machine) advanceLargeBlob(it *item) {
	if self := m.peers[m.roster.Self]; self != nil && !m.Leaving() {
		m.offer(it, self)
	}
	if m.enough(it) && !m.needsRescue(it) {
		m.abortTransfers(it)
		return
	}
	m.fillQuota(it)
}

// fillQuota counts the copies of a result or a large blob, and then makes those that are missing.
func (m *Machine) fillQuota(it *item) {
	missing := m.quota(it).copies - m.have(it).copies
	switch {
	case it.delegated > 0:
		return
	case m.delegates(it), missing <= 0 && m.needsRescue(it):
		missing = 1
	case it.first != nil && it.first.trial.isRunning:
		missing++
	}
	missing -= it.count(queued, sending)
	isOther := func(p *peer) bool { return p.ID != m.roster.Self }
	if (it.first == nil || it.first.late) && !m.opt.Worker {
		asked := maxAsked
		if m.opt.Kind == Blobs {
			asked = maxRanked
		}
		for _, p := range it.ranked[:min(len(it.ranked), asked)] {
			if it.count(asking) < missing && it.state(p) == unknown && isOther(p) {
				m.ask(it, p)
			}
		}
		if it.count(asking) > 0 {
			return
		}
	}
	for _, p := range m.order(it) {
		s := it.state(p)
		mayTake := isOther(p) && (s == unknown || s == lacks)
		if missing > 0 && mayTake && m.offer(it, p) {
			missing--
		}
	}
}

// endRound finishes with a file, or plans its next round.
func (m *Machine) endRound(it *item) {
	it.active, it.ranked = false, nil
	first := it.first != nil
	if first && m.retryPlacement(it) {
		m.rest(it, minPause)
		return
	}
	again := m.noteRound(it)
	done := m.enough(it) && !again
	switch {
	case done && m.opt.Kind == Results:
		m.drop(it)
	case done && (first || it.count(failed, refused) == 0):
		it.rounds, it.why = 0, ""
	case again:
		m.rest(it, minPause)
	default:
		if done {
			it.since = m.now // a blob has its quota, but not on the best members
		}
		it.rounds++
		costly := max(restFactor*it.wasted, time.Duration(len(m.items))*restPerFile)
		m.rest(it, max(backoff(it.rounds), min(costly, DownWait)))
	}
}

// backoff returns the pause after n failures in a row.
func backoff(n int) time.Duration { return min(minPause<<min(n-1, 10), maxPause) }

// rest plans the next round of a file. Times are rounded up, so that files share their requests.
func (m *Machine) rest(it *item, d time.Duration) {
	grain := core.Instant(minPause / 4)
	if d >= forwardTime {
		grain = core.Instant(rescanAfter)
	}
	it.wake = (m.now.Add(d) + grain - 1) / grain * grain
	m.resting[it.wake] = append(m.resting[it.wake], it)
}

// wakeRested begins the rounds that are due.
func (m *Machine) wakeRested() {
	for _, at := range slices.Sorted(maps.Keys(m.resting)) {
		if at > m.now {
			return
		}
		for _, it := range m.resting[at] {
			if it.wake == at {
				m.beginRound(it)
			}
		}
		delete(m.resting, at)
	}
}
