package sim

import (
	"encoding/binary"
	"time"

	"github.com/cespare/xxhash/v2"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/cluster"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// referee watches the nodes from outside and fails the world when an invariant
// breaks (books.go has the invariants). It holds a ledger of its own, fed with
// the log that the nodes tell, each entry when the first node tells it.
type referee struct {
	w        *World
	records  *history.Tasks // what has left its ledger
	leaders  leaderBook
	log      logBook
	tasks    taskBook
	runs     runBook
	order    orderBook
	promises promiseBook
	reads    readBook
	locks    lockBook
	shares   shareBook
	let      admissionBook
	clocks   clockBook
	fences   fenceBook
	ledger   *ledger.State

	handOvers  handOverBook
	resumes    resumeBook
	fetchTakes time.Duration // see World.DelayFetches
	// onOutcome, if set, sees what each command of the agreed log has done.
	onOutcome func(*ledger.Outcome)
	// onStart, if set, sees each process that starts.
	onStart func(*child)
	// onExit, if set, sees each process that ends while its host has power.
	onExit func(*child)
	// onProposal, if set, sees each encoded proposal that a node sends to another.
	onProposal func(from *host, proposal []byte)

	// reconfigured is when the voters or learners changed last.
	reconfigured moment
	preVotes     int
	// forked says that some members have a history that the cluster has lost.
	forked bool
	// saved is the checksum of every snapshot's body, by index.
	saved map[uint64]uint64
	// who is the identity of each host's node, as its frames say.
	who  map[int]core.NodeID
	raft map[uint64]int // host by engine ID
}

func newReferee(w *World) *referee {
	return &referee{w: w, records: newRecords(), saved: map[uint64]uint64{}, who: map[int]core.NodeID{}, raft: map[uint64]int{}, handOvers: newHandOverBook()}
}

// found gives the referee the genesis of the cluster.
func (r *referee) found(index uint64, body []byte) error {
	s, err := ledger.Decode(body)
	if err != nil {
		return err
	}
	r.ledger, r.log.first = s, index+1
	return nil
}

func (r *referee) check(invariant string, err error) {
	if err != nil {
		r.w.fail(invariant, "%v", err)
	}
}

// follow asks a node that has just started for its whole log, and what comes.
func (r *referee) follow(h *host) {
	w := r.w
	w.calls++
	c := &Call{world: w, Host: h.i, Body: status.FollowLog{Follow: true}, id: w.calls}
	c.each = func(body any) {
		if rec, ok := body.(status.LogRecord); ok && rec.Kind != "gap" {
			r.told(h, rec)
		}
	}
	h.calls[c.id] = c
	h.deliver(h.life, node.Asked{ID: c.id, Body: c.Body})
}

// told is one node telling one committed entry.
func (r *referee) told(h *host, rec status.LogRecord) {
	if n := r.w.Node(h.i); n != nil && rec.Kind == "empty" { // an only voter sends no frame that shows it
		if p := n.Part(); p.Leads {
			r.frame(h, frameHead{from: uint64(n.ID()), leads: true, term: p.Term, raft: uint64(p.Raft)})
		}
	}
	entry := &wire.Entry{WallNanos: rec.Wall, Commands: rec.Commands}
	sum := xxhash.New()
	sum.WriteString(rec.Kind)
	var wall [8]byte
	binary.LittleEndian.PutUint64(wall[:], uint64(rec.Wall))
	sum.Write(wall[:])
	for _, c := range rec.Commands {
		sum.Write(wire.Marshal(c))
	}
	fresh, err := r.log.see(rec.Index, rec.Term, sum.Sum64())
	if err != nil {
		r.w.fail("committed prefixes agree", "%s: %v: %s %v", h.name, err, rec.Kind, rec.Commands)
	}
	if fresh && err == nil {
		r.apply(rec, entry)
	}
}

// apply feeds an entry to the referee's own ledger and looks at what changed.
func (r *referee) apply(rec status.LogRecord, entry *wire.Entry) {
	if rec.Kind != "commands" {
		entry = nil
	}
	if rec.Kind == "conf" {
		r.reconfigured = r.w.now
	}
	// The node keeps its commands; this ledger gets its own.
	if entry != nil {
		copied, err := wire.DecodeEntry(wire.EncodeEntry(entry))
		if err != nil {
			r.check("every entry can be read", err)
			return
		}
		entry = copied
		r.check("nothing is done by a wrong clock", r.clocks.see(r.w, rec.Wall))
	}
	for _, o := range r.ledger.Apply(rec.Index, entry) {
		r.check("a closed grant comes back only where that does no harm", r.resumes.see(&o, r.tasks.last(o.Task)))
		if r.onOutcome != nil {
			r.onOutcome(&o)
		}
		for _, t := range o.Also {
			r.check("a task has one final record, and its grants only advance", r.tasks.see(t))
		}
		if o.Task != nil {
			if r.w.options.Watch != nil {
				r.w.options.Watch(Seen{Asked: r.w.now, Answered: r.w.now, Answer: o.Task})
			}
			r.check("a task has one final record, and its grants only advance", r.tasks.see(o.Task))
			r.check("what is recorded is what happened", r.runs.confirm(o.Task))
			r.confirmHandOvers(o.Task)
		}
		if back := o.Command.GetRequeue(); back.GetUnstarted() && o.Verdict == nil {
			r.check("what never started never runs", r.runs.disown(core.Fence(back.Fence)))
		}
		if r.w.options.Tokens {
			r.check("nobody is in whom no token lets in, or who was forgotten", r.let.see(rec.Wall, &o))
		}
		if note := o.Command.GetNote(); note != nil && o.Verdict == nil {
			r.promises.told(rec.Index, note.Text)
		}
	}
	if r.w.options.Tokens {
		founders := []core.NodeID{core.NodeID(r.w.identityOf(0, 0).Node)}
		r.check("nobody is in whom no token lets in, or who was forgotten", r.let.ledger(r.ledger, founders))
	}
	if moved, ok := r.ledger.TakeMoved(); ok {
		r.records.Add(moved)
	}
	r.settle()
}

// settle checks what waited for the log to be known further.
func (r *referee) settle() {
	end := r.log.end()
	r.check("what was acknowledged is in the log", r.promises.check(end, r.task))
	r.check("nothing begins before what it waits for", r.order.check(end, r.task))
	r.check("every execution had a grant", r.runs.prove(end, r.tasks.grants, func(i int) core.NodeID { return r.who[i] }))
}

// task is a task's record in the agreed ledger.
func (r *referee) task(id core.TaskID) *wire.Task {
	if r.ledger == nil {
		return nil
	}
	t, ok := r.ledger.Task(id)
	if !ok && r.ledger.HasArchived() {
		var err error
		t, err = r.records.Task(id)
		r.check("a history can be read and written", err)
	}
	return t
}

// executed is a process that began.
func (r *referee) executed(k *child) {
	if earlier := r.runs.once[k.Task]; earlier != nil && mayRepeat(r.task(k.Task), earlier) {
		delete(r.runs.once, k.Task)
	}
	r.check("a grant is executed at most once", r.runs.execute(k))
	r.check("fences rise from epoch to epoch", r.fences.execute(k))
	r.order.execute(k)
	if k.alive {
		r.check("nothing is taken beyond what there is", r.shares.execute(k))
	}
	if r.onStart != nil {
		r.onStart(k)
	}
	r.settle()
}

// mayRepeat reports whether t may run again although the grant of its earlier execution had Once
// set. That is true only for the check step of a rolling run. A check that has failed is always
// repeated. A check whose result was lost is repeated unless the rolling run has --once.
func mayRepeat(t *wire.Task, earlier *child) bool {
	if t == nil || ledger.StepName(t) != "check" || earlier.alive {
		return false
	}
	return earlier.program.exit != 0 || !t.Spec.Once
}

// frame looks at a frame on its way out: whose it is, and whether it is a
// leader's.
func (r *referee) frame(h *host, f frameHead) {
	if f.from == 0 {
		return
	}
	if before := r.who[h.i]; before != core.NodeID(f.from) {
		r.who[h.i] = core.NodeID(f.from)
	}
	if f.proposal != "" && r.onProposal != nil {
		r.onProposal(h, []byte(f.proposal))
	}
	if f.preVote {
		r.preVotes++
	}
	if f.leads {
		r.raft[f.raft] = h.i
		r.check("one leader a term", r.leaders.claim(f.term, f.raft))
		if f.term > h.storage.term {
			r.w.fail("a leader's term is on its disk", "%s leads term %d, and has synced term %d", h.name, f.term, h.storage.term)
		}
	}
}

// snapshot compares a snapshot with those of other nodes at the same index.
func (r *referee) snapshot(h *host, index uint64, body []byte) {
	if r.forked {
		return
	}
	sum := xxhash.Sum64(body)
	if before, ok := r.saved[index]; ok && before != sum {
		r.w.fail("equal logs mean equal states", "%s: its snapshot at %d differs from another's", h.name, index)
	}
	r.saved[index] = sum
	if r.ledger != nil && r.ledger.Applied() == index && xxhash.Sum64(r.ledger.Encode()) != sum {
		r.w.fail("equal logs mean equal states", "%s: its snapshot at %d differs from the referee's", h.name, index)
	}
}

// bodyOf is what a snapshot holds.
func bodyOf(e node.SaveSnapshot) []byte {
	if e.Ledger != nil {
		return e.Ledger.Bytes()
	}
	return e.Body
}

// answered looks at the last answer of a call.
func (r *referee) answered(c *Call) {
	switch a := c.Answer().(type) {
	case tasks.Submitted:
		key := ""
		if s, is := c.Body.(tasks.Submit); is {
			key = s.Spec.GetKey()
		}
		r.check("a key names one task", r.promises.keep(promise{index: a.Index, task: a.Task, key: key}))
	case node.Appended:
		r.check("what is written comes after what was there", r.reads.written(c.seen, a.Index))
		r.check("an index has one note", r.promises.keep(promise{index: a.Index, note: string(c.Body.(node.AppendNote).Text)}))
	case cluster.LeaderView:
		if a.Confirmed {
			r.check("a confirmed leader leads", r.reads.leader(c.seen, a.Term))
		}
	}
	if ask, ok := c.Body.(tasks.Get); ok {
		t, _ := c.Answer().(*wire.Task)
		gone := c.Fault() != nil && c.Fault().Code == core.CodeUnheard
		r.check("reads are linearizable", r.reads.task(c.seen, ask.Task, t, gone))
	}
	r.settle()
}

// glance is what was known to have happened at a moment: a reading that begins
// then must not be of an earlier time.
type glance struct {
	term uint64
	end  uint64
	task *wire.Task
}

func (r *referee) glance(body node.Request) glance {
	g := glance{term: max(r.log.term(), r.reads.confirmed), end: r.log.end()}
	if ask, ok := body.(tasks.Get); ok {
		g.task = r.task(ask.Task)
	}
	return g
}

// Leader is the host that acts as leader of the highest term and whose process
// runs, or -1.
func (w *World) Leader() int {
	i, ok := w.referee.raft[w.referee.leaders.terms[w.referee.leaders.latest]]
	if !ok || !w.hosts[i].up() {
		return -1
	}
	return i
}
