package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/exclude"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// Explanation is how a task would be placed now.
type Explanation struct {
	// Candidates are all members of the directory that have not left, sorted by ID.
	Candidates []Candidate
	// Choice is the member that would get the task; zero: it would wait.
	Choice core.NodeID
	// Demand is how long it is expected to take on an ordinary member; zero:
	// nobody knows.
	Demand time.Duration
	// Waits says why the task that was asked about waits; empty when it does not.
	Waits string
	// Cause classifies Waits.
	Cause core.Cause
	// Holder is the task that holds its exclusive key, if any.
	Holder string
}

// Candidate is a member as the choice sees it.
type Candidate struct {
	Node core.NodeID
	Name string
	// Slots is how many tasks it runs at once, Busy how many of them are
	// granted or planned. Known says that it has reported.
	Slots, Busy int
	Known       bool
	// Stress is the member's own figure for people, 0 to 1000.
	Stress int
	// OthersPermille is the share of the machine in use by anything but hb.
	OthersPermille int
	// Slowness is how many times longer than elsewhere tasks took here.
	Slowness float64
	// Completion is how long until the task would be done there; zero when
	// nobody knows how long it takes, or it may not run there.
	Completion time.Duration
	// Cost is proportional to the time a further task would need there; the
	// least wins among those of equal Completion. Zero when Why is set.
	Cost float64
	// Why says what keeps the task from starting there now; empty for nothing.
	Why string
	// Obstacle is set if it could run the task, were it not down or drained.
	Obstacle core.Cause
	// FreeMemoryMiB is what it reports, and Evidence how the job has lately fared there.
	FreeMemoryMiB uint32
	Evidence      string
}

// Explain weighs all members for a spec without planning anything; of a task that
// has it and waits (zero: none) it says why.
func (m *Machine) Explain(now core.Instant, spec *wire.Spec, task core.TaskID) Explanation {
	if g := m.grants[task]; g != nil && g.lacksMemory {
		return Explanation{Waits: "its machine does not have that much memory left, until other tasks there end", Cause: core.CauseNoMemory}
	}
	// A question must not change the draws of later decisions.
	defer func(decisions *rand.Rand) { m.opt.Rand = decisions }(m.opt.Rand)
	m.opt.Rand = rand.New(rand.NewPCG(uint64(now), 0))
	t, waits := m.opt.Ledger().Task(task)
	if waits = waits && t.Status == ledger.Queued; !waits {
		t = &wire.Task{Spec: spec}
	}
	w := m.waitingOf(now, t)
	var lane laneKey
	if l, i := m.queue.find(t); l != nil {
		w = *l.tasks.items[i]
		lane = l.key
	}
	p := m.placementIn(now, lane, w)
	only := m.only(p)
	length := p.length
	if length.Relative {
		length.Seconds = 0
	}
	length.Seconds = cmp.Or(length.Seconds, m.model.Typical())
	e := Explanation{Demand: inTime(length.Seconds), Candidates: make([]Candidate, 0, len(m.hosts))}
	for _, h := range m.hosts {
		if h.state == directory.Left {
			continue // another member may have its name by now
		}
		c := Candidate{
			Node: h.id, Name: h.name, Slots: h.slots(), Busy: h.busy(), Known: h.known,
			Stress: int(h.load.Stress), OthersPermille: int(h.load.BusyPermille), Slowness: h.speed.Slowness(), Why: m.against(p, h, only),
			FreeMemoryMiB: h.load.FreeMemoryMiB, Evidence: m.evidence(now, p, h), Obstacle: m.obstacle(p, h, only),
		}
		switch {
		case c.Why != "":
		case m.fits(p, h):
			c.Cost, c.Completion = h.cost(), inTime(length.Seconds*h.factor(length))
		default:
			c.Why = m.crowded(p, h)
			c.Completion = inTime(m.roomIn(now, h, ledger.NeedOn(spec, h.row.Offer)) + h.seconds(length))
		}
		e.Candidates = append(e.Candidates, c)
	}
	m.forgetEstimates()
	if waits {
		e.Waits, e.Cause = m.waits(now, p, t, e.Candidates)
		if e.Cause != core.CauseBackoff {
			e.Waits += m.keptFrom(p, t)
		}
		lacksRoom := e.Cause == core.CauseNoSlot || e.Cause == core.CauseNoMemory
		if text := m.roomierText(now, p); lacksRoom && text != "" {
			e.Waits += text
			e.Cause = core.CauseNoMemory
		}
		if holder, held := m.opt.Ledger().Holder(t.Spec.Exclusive); held {
			e.Holder = ledger.Name(holder)
		}
	}
	h, r := m.pick(now, p)
	if r.host != nil {
		h = m.choose(now, p, func(h *host) bool { return m.provenSlower(now, p, h, r, now) })
	}
	if h == nil && spec.Urgent {
		h = m.draw(m.filter(func(h *host) bool {
			return h.reserveAdmits(nil, true) && m.against(p, h, only) == "" && h.hasRoom(ledger.NeedOn(spec, h.row.Offer), nil)
		}))
	}
	if h != nil {
		e.Choice = h.id
	}
	m.forgetEstimates()
	return e
}

// evidence describes the recent runs of a task's job on a host.
func (m *Machine) evidence(now core.Instant, p *placement, h *host) string {
	switch n, least, most := m.model.Runs(now, p.key, h.speed); {
	case p.failures(h).Failures > 0:
		return fmt.Sprintf("%d failed", p.failures(h).Failures)
	case n == 1:
		return fmt.Sprintf("1 took %.4gs", math.Round(1000*least)/1000)
	case n > 1:
		return fmt.Sprintf("%d took %.4g-%.4gs", n, math.Round(1000*least)/1000, math.Round(1000*most)/1000)
	}
	return ""
}

// obstacle returns why a host gets no tasks, if it could run this one otherwise.
func (m *Machine) obstacle(p *placement, h, only *host) core.Cause {
	resumed := h.row
	if h.row.Drained {
		resumed = proto.CloneOf(h.row)
		resumed.Drained = false
	}
	switch {
	case p.target != 0 && h.id != p.target, p.on != "" && h != only, ledger.Objection(p.spec, resumed) != "":
	case h.state == directory.Down:
		return core.CauseDown
	case h.usable() && (h.row.Evict || h.row.Drained && p.target == 0 && p.unfit(h) != ""):
		return core.CauseDrained
	}
	return ""
}

// keptFrom names the free members that a waiting task is kept from, as the end of a sentence.
func (m *Machine) keptFrom(p *placement, t *wire.Task) (text string) {
	if i := slices.IndexFunc(p.failing, func(s exclude.FailingMember) bool { return s.Paused }); i >= 0 {
		text += fmt.Sprintf("; %s is held back after failures of this job", m.byID[p.failing[i].Last.Member].name)
	}
	if len(p.avoided) > 0 {
		text += "; it waits for other members than those on which the task that it repeats has failed"
	}
	if i := slices.IndexFunc(m.hosts, p.shuns); i >= 0 {
		text += fmt.Sprintf("; %s was lost again and again", m.hosts[i].name)
	}
	if i := slices.IndexFunc(m.hosts, func(h *host) bool { return p.objection(h) == tooLittleDisk }); i >= 0 {
		text += "; " + cmp.Or(t.Reason, m.hosts[i].name+" "+tooLittleDisk)
	}
	if p.unstarted && len(p.passed) > 0 {
		text += "; it " + t.Reason
		text += "; it waits up to " + core.FormatDuration(exclude.MaxWait) + " for another member"
	}
	return text
}

// waits says why a task waits.
func (m *Machine) waits(now core.Instant, p *placement, t *wire.Task, candidates []Candidate) (string, core.Cause) {
	if m.backlog.incomplete() {
		return "the leader is still reading the queue", core.CauseOther
	}
	if m.awaitsFiles(t) {
		return m.absenceText(t), core.CauseOther
	}
	if t.Spec.Leased() && m.opt.Ledger().Locks().OldLeasesMayLast() {
		return "a task from before the restore or recovery may hold its key for a few more seconds", core.CauseOther
	}
	if holder, held := m.opt.Ledger().Holder(t.Spec.Exclusive); held {
		return fmt.Sprintf("task %s holds %q", ledger.Name(holder), t.Spec.Exclusive), core.CauseKey
	}
	if (ledger.Runs{Of: m.opt.Ledger()}).IsHeld(t) {
		return "its schedule was paused during its delay, and holds it until hb schedule resume", core.CauseBackoff
	}
	if earlier, waits := m.opt.Ledger().EarlierRun(ledger.WholeID(t)); waits {
		if earlier.Status == ledger.Queued && earlier.NotBeforeNanos != 0 {
			return fmt.Sprintf("the earlier run %s of its schedule waits for its delay", ledger.Name(earlier)), core.CauseBackoff
		}
		return fmt.Sprintf("the earlier run %s of its schedule has not ended", ledger.Name(earlier)), core.CauseOther
	}
	if m.awaitsOlderAlert(t) {
		return "an older alert about the same job goes first", core.CauseOther
	}
	if key, n := m.opt.Ledger().Crowded(t.Spec, nil); key != "" {
		return fmt.Sprintf("--at-most %s: %d run already", key, n), core.CauseAtMost
	}
	if k := m.keyReservation(t.Spec); k != nil && k.task.id != core.TaskID(t.Id) {
		return fmt.Sprintf("its key is reserved for task %s, which has waited longer", k.task.id), core.CauseOther
	}
	for _, w := range m.queue.aside.items {
		if w.id == core.TaskID(t.Id) {
			again := fmt.Sprintf("it is tried again in %v", core.FormatDuration(max(time.Second, w.until.Sub(now).Round(time.Second))))
			if t.Reason != "" {
				again = t.Reason + "; " + again
			}
			if len(t.Attempts) == 0 {
				again = "the jitter of its schedule ends in " + core.FormatDuration(max(time.Second, w.until.Sub(now).Round(time.Second)))
			}
			return again, core.CauseBackoff
		}
	}
	if t.N > 0 && m.blocked(t.Spec, core.TaskID(t.Parent)) {
		return fmt.Sprintf("%d elements of its task run already", t.Spec.Parallel), core.CauseOther
	}
	if short := m.shortOf(p, candidates); short != "" {
		for _, pool := range m.pools {
			for _, r := range pool.reservations {
				if r.task.id == core.TaskID(t.Id) {
					short += "; " + r.host.name + " is kept for it, and begins nothing that would be in its way"
				}
			}
		}
		return short + m.aheadOf(t), m.shortageCause(p)
	}
	may, free, slots, last := 0, 0, 0, ""
	objections := map[string][]string{}
	var kept []string // the free members that are kept for other tasks
	only := m.only(p)
	for i := range candidates {
		h := m.byID[candidates[i].Node]
		if why := m.against(p, h, only); why != "" {
			objections[why] = append(objections[why], h.name)
			continue
		}
		may, slots, last = may+1, slots+h.slots(), h.name
		if h.ready() {
			free++
		}
		if h.ready() && m.reservationAgainst(p, h, nil) != nil {
			kept = append(kept, h.name+" is "+m.crowded(p, h))
		}
	}
	switch {
	case may == 0 && len(p.failing) > 0:
		return "the members that may run it pause", core.CauseOther
	case may == 0 && len(objections[unmeasured]) > 0:
		return hostlist.Some(objections[unmeasured]) + " " + unmeasured, core.CauseOther
	case may == 0 && len(objections[tooLittleDisk]) > 0:
		again := "it is tried again within " + core.FormatDuration(maxDiskPause)
		return cmp.Or(t.Reason, hostlist.Some(objections[tooLittleDisk])+" "+tooLittleDisk) + "; " + again, core.CauseBackoff
	case may == 0:
		return "no member may run it now: " + objectionsText(objections, p, only), core.CauseNoMember
	case free == 0 && may == 1:
		return last + " has no free slot" + m.aheadOf(t), core.CauseNoSlot
	case free == 0:
		return fmt.Sprintf("all %d slots of the %d members that may run it are taken", slots, may) + m.aheadOf(t), core.CauseNoSlot
	case free == len(kept):
		return kept[0] + m.aheadOf(t), core.CauseOther
	}
	return "other tasks go first, or a faster member will soon be free" + m.aheadOf(t), core.CauseOther
}

// objectionsText names the members for each objection. If the task is for one member, the others
// do not matter.
func objectionsText(members map[string][]string, p *placement, only *host) string {
	var parts []string
	for _, why := range slices.Sorted(maps.Keys(members)) {
		names := members[why]
		switch {
		case only != nil && !slices.Contains(names, only.name), p.target != 0 && why == notItsMember:
			continue
		case only != nil:
			names = []string{only.name}
		}
		if len(names) == 1 && !strings.Contains(why, " ") { // a state, like down
			parts = append(parts, names[0]+" is "+why)
		} else {
			parts = append(parts, hostlist.Some(names)+": "+why)
		}
	}
	return cmp.Or(strings.Join(parts, "; "), "its member has left")
}

// shortOf says what a task needs, if that is taken on all members that could run it.
func (m *Machine) shortOf(p *placement, candidates []Candidate) string {
	const named = 3 // so many members are enough to see why
	need, taken, more := "", []string{}, 0
	only := m.only(p)
	for _, c := range candidates {
		h := m.byID[c.Node]
		short := m.crowded(p, h)
		switch {
		case m.against(p, h, only) != "":
		case short == "" || len(ledger.NeedOn(p.spec, h.row.Offer)) == 0:
			return ""
		case len(taken) == named:
			more++
		default:
			need, taken = ledger.NeedText(p.spec, h.row.Offer), append(taken, short+" on "+h.name)
		}
	}
	if len(taken) == 0 {
		return ""
	}
	text := fmt.Sprintf("needs %s: %s", need, strings.Join(taken, ", "))
	if more > 0 {
		text += fmt.Sprintf(", and so on %d more", more)
	}
	return text
}

// only is the member that a placement names, if it names one.
func (m *Machine) only(p *placement) *host {
	if p.on == "" {
		return nil
	}
	return m.named(p.on)
}

// against is what keeps a task from a host whether it is busy or not.
func (m *Machine) against(p *placement, h, only *host) string {
	switch {
	case h.state != directory.Up:
		return h.state
	case p.on != "" && h != only:
		return "is not " + p.on
	case h.impaired != "":
		return h.impaired
	case h.lost:
		return "does not answer"
	case h.returning:
		return "has just returned"
	case h.known && h.slots() == 0:
		return "takes no tasks for now (hb doctor there says why)"
	}
	return p.objection(h)
}

// longest is the longest time that is worth telling.
const longest = 100 * 24 * time.Hour

func inTime(seconds float64) time.Duration {
	if seconds > longest.Seconds() || math.IsNaN(seconds) {
		return 0
	}
	return time.Duration(seconds * float64(time.Second))
}

// reason says in words why a host was chosen.
func (m *Machine) reason(p *placement, h *host) string {
	what := "the least loaded"
	switch {
	case p.on != "":
		what = "the member named by --on"
	case p.idle:
		what = fmt.Sprintf("the least stressed (%d)", h.load.Stress)
	case p.failures(h).Failures > 0:
		what = fmt.Sprintf("a trial after %d failures in a row", p.failures(h).Failures)
	case p.length.Seconds > 0 && !p.length.Relative:
		what = fmt.Sprintf("the first to finish, in about %s", core.FormatDuration(inTime(p.length.Seconds*h.factor(p.length)).Round(time.Millisecond)))
	}
	speed := "average speed"
	if factor := fmt.Sprintf("%.2g", h.speed.Slowness()); factor != "1" {
		speed = "tasks take " + factor + " times the average"
	}
	return fmt.Sprintf("%s; %d of %d slots in use, %s", what, h.busy(), h.slots(), speed)
}
