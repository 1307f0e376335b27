package copies

import (
	"slices"
	"time"

	"hb/core"
)

const (
	// BatchSize is the most keys in an Ask.
	BatchSize = 2048
	// maxRefusals is how many files of a pool a member may refuse in a row before it gets a pause.
	// One refusal says little, because a smaller file may fit.
	maxRefusals = 32
	// maxRepairs is how many transfers that nobody waits for run at a time, to all members together.
	maxRepairs = 24
)

// A class is a kind of request. Each has its own slots at each member, so no request waits for
// another member, a small file for no large one, and a task for no repair.
type class int

const (
	question class = iota
	newBlob
	handOver
	smallForward
	largeForward
	rescue // the repair of a file that a Release waits for
	smallRepair
	largeRepair
	classes
)

// slots returns how many requests of a class run at a time to one member, and how many for one pool.
func (c class) slots() (all, perPool int) {
	switch c {
	case newBlob:
		return 1 << 20, 1 << 20
	case handOver:
		return 8, 8
	case smallForward, largeForward:
		return 6, 4
	case rescue, smallRepair:
		return 2, 2
	}
	return 1, 1
}

func (c class) isRepair() bool { return c >= rescue }

// A pause keeps repairs away from a member after failures.
type pause struct {
	count int
	until core.Instant
	why   string
}

// A peer is a member, with what this machine has learned about it.
type peer struct {
	Member
	departed bool
	changed  core.Instant // when it last went down, came up or restarted
	running  [classes]int
	failures pause
	refusals map[string]pause // by pool
}

func (p *peer) resetPauses() { p.failures, p.refusals = pause{}, map[string]pause{} }

// A lane is a queue of requests.
type lane struct {
	peer    *peer
	class   class
	pool    string
	waiting []*item
	running int
}

// A request is an Ask or a Send that the driver has yet to answer.
type request struct {
	lane                 *lane
	items                []*item
	began                core.Instant
	delegate, progressed bool
	verify               bool

	id      uint64
	aborted bool // its answer says nothing about the member
	pace    pace // of a large blob
}

type requests struct {
	lanes   []*lane // those in use; the one that was served last is at the end
	open    map[uint64]*request
	lastID  uint64
	repairs int
}

func (m *Machine) enqueue(it *item, p *peer, c class, pool string) {
	r := &m.requests
	i := slices.IndexFunc(r.lanes, func(l *lane) bool { return l.peer == p && l.class == c && l.pool == pool })
	if i < 0 {
		i = len(r.lanes)
		r.lanes = append(r.lanes, &lane{peer: p, class: c, pool: pool})
	}
	r.lanes[i].waiting = append(r.lanes[i].waiting, it)
}

// ask queues the question whether a member has a result.
func (m *Machine) ask(it *item, p *peer) {
	it.set(p, asking)
	m.enqueue(it, p, question, "")
}

// offer queues a file for a member, unless this round has done so. It reports whether the member
// has the file, or may soon.
func (m *Machine) offer(it *item, p *peer) bool {
	s := it.state(p)
	if s != unknown && s != lacks {
		return s != failed && s != refused
	}
	if m.isExhausted(it) && p.ID != m.roster.Self {
		return false
	}
	it.set(p, queued)
	m.enqueue(it, p, m.classOf(it), it.Pool)
	return true
}

func (m *Machine) classOf(it *item) class {
	large := it.Size > MaxSmall
	switch {
	case it.first == nil && m.needsRescue(it):
		return rescue
	case it.first == nil && large:
		return largeRepair
	case it.first == nil:
		return smallRepair
	case m.opt.Kind == Blobs:
		return newBlob
	case it.first.handOver:
		return handOver
	case large:
		return largeForward
	}
	return smallForward
}

// closed reports whether the files in a lane must try other members, and why.
func (m *Machine) closed(l *lane) (why string, closed bool) {
	p := l.peer
	switch {
	case !p.Up:
		return "", true
	case m.now < p.failures.until && (l.class == question || l.class.isRepair()):
		return p.failures.why, true
	case m.now < p.refusals[l.pool].until && l.class.isRepair():
		return p.refusals[l.pool].why, true
	}
	return "", false
}

// dispatch empties the lanes that are closed, and starts the requests for which there are slots.
func (m *Machine) dispatch() {
	r := &m.requests
	for i := 0; i < len(r.lanes); i++ {
		if why, closed := m.closed(r.lanes[i]); closed && len(r.lanes[i].waiting) > 0 {
			m.divert(r.lanes[i], why)
			i = -1 // its files may now be in an earlier lane
		}
	}
	var passed, served []*lane
	for _, l := range r.lanes {
		before := l.running
		for len(l.waiting) > 0 && m.hasSlot(l) {
			m.start(l)
		}
		if l.running > before {
			served = append(served, l)
		} else if l.running+len(l.waiting) > 0 {
			passed = append(passed, l)
		}
	}
	r.lanes = append(passed, served...)
}

// divert fails the requests that wait in a lane.
func (m *Machine) divert(l *lane, why string) {
	waiting := l.waiting
	l.waiting = nil
	for _, it := range waiting {
		if s := it.state(l.peer); s == asking || s == queued {
			it.set(l.peer, failed)
			it.why = why
			m.advance(it)
		}
	}
}

func (m *Machine) hasSlot(l *lane) bool {
	all, perPool := l.class.slots()
	if l.class.isRepair() && m.requests.repairs >= maxRepairs {
		return false
	}
	return l.running < perPool && l.peer.running[l.class] < all
}

// start makes the next request of a lane.
func (m *Machine) start(l *lane) {
	n := 1
	if l.class == question {
		n = min(len(l.waiting), BatchSize)
	}
	q := &request{lane: l, items: l.waiting[:n], began: m.now}
	l.waiting = l.waiting[n:]
	it := q.items[0]
	if l.class != question && it.state(l.peer) != queued {
		return // it was dropped, or has moved to another lane
	}
	m.requests.lastID++
	id := m.requests.lastID
	q.id = id
	m.requests.open[id] = q
	m.occupy(l, 1)
	if l.class == question {
		keys := make([]Key, n)
		for i, it := range q.items {
			keys[i] = it.Key
		}
		q.verify = m.isReleasing()
		m.put(Ask{ID: id, To: l.peer.ID, Keys: keys, Verify: q.verify})
		return
	}
	it.set(l.peer, sending)
	q.delegate = m.delegates(it)
	m.noteStart(it)
	rival := m.beginTransfer(q)
	m.put(Send{ID: id, To: l.peer.ID, Key: it.Key, Delegate: q.delegate, Repair: l.class > rescue && !m.Leaving(), Rival: rival})
}

func (m *Machine) occupy(l *lane, n int) {
	l.running += n
	l.peer.running[l.class] += n
	if l.class.isRepair() {
		m.requests.repairs += n
	}
}

// finish closes a request, and returns it.
func (m *Machine) finish(id uint64) *request {
	q := m.requests.open[id]
	delete(m.requests.open, id)
	m.occupy(q.lane, -1)
	return q
}

// extend counts a failure, unless a pause is running: requests that fail together count once.
func (p pause) extend(now core.Instant, took time.Duration, free int, why string) pause {
	if now < p.until {
		return p
	}
	p.count++
	p.why = why
	if p.count > free {
		p.until = now.Add(max(backoff(p.count-free), min(took, maxPause)))
	}
	return p
}

// isStale reports whether a request began before its member last changed, so that its failure
// says nothing about that member now.
func (q *request) isStale() bool { return q.began < q.lane.peer.changed }

func (m *Machine) answered(ev Answered) {
	q := m.finish(ev.ID)
	p, ok := q.lane.peer, len(ev.Has) == len(q.items)
	if !ok && !q.isStale() {
		p.failures = p.failures.extend(m.now, m.now.Sub(q.began), 0, ev.Why)
	}
	for i, it := range q.items {
		switch {
		case it.state(p) != asking:
			continue
		case !ok || p.departed:
			it.set(p, failed)
			it.why = ev.Why
		case !q.verify && m.isReleasing():
			it.set(p, unknown) // the question is older than the release
		case ev.Has[i] && m.opt.Kind == Blobs:
			it.set(p, unknown)
			m.offer(it, p) // it counts once the member has checked and synced it
		case ev.Has[i]:
			it.set(p, holds)
		default:
			it.set(p, lacks)
		}
		m.advance(it)
	}
}

func (m *Machine) sent(ev Sent) {
	q := m.finish(ev.ID)
	p, it, took := q.lane.peer, q.items[0], m.now.Sub(q.began)
	it.endTransfer(q)
	if q.aborted || it.state(p) != sending {
		return
	}
	if ev.Outcome == Stored && p.departed {
		ev.Outcome, ev.Why = Failed, "the member that took them has left the cluster"
	}
	if ev.Outcome != Stored {
		it.set(p, failed)
		it.why, it.wasted = ev.Why, max(it.wasted, took)
	}
	switch ev.Outcome {
	case Stored:
		it.set(p, holds)
		p.failures = pause{}
		delete(p.refusals, it.Pool)
		if q.delegate {
			it.delegated, m.progress = ev.Copies, m.now
		}
	case Failed:
		if !q.isStale() {
			p.failures = p.failures.extend(m.now, took, 0, ev.Why)
		}
		m.noteBroken(q)
	case Refused:
		it.set(p, refused)
		p.refusals[it.Pool] = p.refusals[it.Pool].extend(m.now, 0, maxRefusals, ev.Why)
	case Unsendable:
		m.endPlacement(it, it.count(holds), ev.Why)
		it.ranked = []*peer{} // no other member would fare better in this round
	case Gone:
		m.removed(it, ev.Why)
	}
	m.advance(it)
}
