package core

import "time"

// The lease of what only one may have: exclusive attempts and locks. Whoever has it
// may go on for Lease from the moment at which the question was sent that the
// leader has answered with yes; the leader lets LeaseGrace more pass, for clocks
// that go at other rates and for processes that take a moment to die, before it
// takes it for ended. LeaseLeast is how much of a lease is needed to begin.
const (
	Lease      = 10 * time.Second
	LeaseGrace = 2 * time.Second
	LeaseLeast = 2 * time.Second
)

// LeaseEvery is how often leases are renewed: several times in each, so that a
// lost message or a change of leader ends none.
const LeaseEvery = 1500 * time.Millisecond

// LeaseShortest is the least that a lock's lease may be, for those who would rather lose it
// on a machine that is out of breath than wait for long when one is lost. Everything about
// a shorter lease is as much shorter.
const LeaseShortest = 2 * time.Second

// Scaled is a time that belongs to Lease for another lease; 0 is Lease itself.
func Scaled(d, lease time.Duration) time.Duration {
	if lease == 0 {
		return d
	}
	return time.Duration(float64(d) * lease.Seconds() / Lease.Seconds())
}

// LeaseQuestions are those under way by which leases are renewed.
type LeaseQuestions struct {
	// Due is when the next is to be asked; Never while nobody needs one.
	Due Instant

	next func() uint64
	sent map[uint64]Instant
}

// NewLeaseQuestions returns a LeaseQuestions with no question pending or due. The function next numbers the
// questions.
func NewLeaseQuestions(next func() uint64) LeaseQuestions {
	return LeaseQuestions{Due: Never, next: next, sent: map[uint64]Instant{}}
}

// Ask numbers a question that is sent now, and sets when the next is due.
func (q *LeaseQuestions) Ask(now Instant) (id uint64) {
	for id, sent := range q.sent { // each on its own
		if now >= sent.Add(Lease) {
			delete(q.sent, id)
		}
	}
	id = q.next()
	q.sent[id] = now
	q.WaitFrom(now)
	return id
}

// WaitFrom sets when the next is due if none is asked now.
func (q *LeaseQuestions) WaitFrom(now Instant) { q.Due = now.Add(LeaseEvery) }

// Answered is until when a yes to a question counts: from when it was asked,
// however late the answer comes. A question is answered once.
func (q *LeaseQuestions) Answered(id uint64) (until Instant, ok bool) {
	sent, ok := q.sent[id]
	delete(q.sent, id)
	return sent.Add(Lease), ok
}

// The times of hb exec.
const (
	// ExecStartWithin is for how long after a machine's turn the leader permits the start.
	ExecStartWithin = 10 * time.Second
	// ExecPermit is how long such a permit is valid, from the machine's request for it.
	ExecPermit = 3 * time.Second
	// ExecPatience is how long the client, and machines that have not had their turn, wait for a
	// silent machine.
	ExecPatience = 30 * time.Second
	// ExecOpenFor is how long the task stays open while its machine is down.
	ExecOpenFor = time.Hour
)
