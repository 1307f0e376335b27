package dispatch

import (
	"cmp"
	"math"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// plan counts an assignment and makes the command for it.
func (m *Machine) plan(now core.Instant, place *placement, id core.TaskID, attempt uint32, h *host, why string) *wire.Command {
	spec := place.spec
	p := &plan{node: h.id, attempt: attempt, until: now.Add(ReplanAfter), holds: spec.Exclusive, series: place.series,
		need: ledger.NeedOn(spec, h.row.Offer), keys: spec.AtMost}
	p.width = h.width(p.need)
	p.payload = place.payload()
	isShort := h.isShortFor(spec)
	p.expected = cmp.Or(h.seconds(place.length), math.Inf(1))
	job := jobKey{user: userOf(spec)}
	arrived := m.opt.Wall()
	order := uint64(math.MaxUint64)
	if t, ok := m.opt.Ledger().Task(id); ok {
		job = jobOf(t)
		arrived = came(t)
		order = t.Order
		if t.N > 0 {
			p.parent = core.TaskID(t.Parent)
			m.flying[p.parent]++
		}
	}
	p.job = m.queue.shares.job(job)
	m.countOvertaken(now, spec, p.job, arrived, order, h)
	h.notePassing(now, job, arrived)
	m.plans[id] = p
	h.wide += p.width - 1
	if size := largeSize(p.need); size > 0 {
		h.pool.large += size
		h.pool.lastLarge = m.opt.Wall()
	}
	h.promise(p)
	if spec.Exclusive != "" {
		m.holding[spec.Exclusive] = id
	}
	for _, key := range p.keys {
		m.sharing[key.Name]++
	}
	m.queue.shares.serve(p.job, p.width)
	m.due = core.Earlier(m.due, p.until)
	assign := &wire.Assign{Task: id[:], Attempt: attempt, Node: uint64(h.id), Instance: uint32(h.instance), Why: why}
	if isShort {
		assign.Why += "; memory was short: other programs left " + memoryText(h.memoryRoom())
		assign.MemoryShort = m.opt.Ledger().Features() >= core.FeaturesAttemptNotes
	}
	return &wire.Command{Body: &wire.Command_Assign{Assign: assign}}
}

// planLater is the expected length, in seconds, from which one of many new tasks goes through the queue.
// That delays it by less than a hundredth of its length, and lets the longest of them start first.
const planLater = 0.5

// PlanFor chooses a member for a task that is about to be proposed. The Assign must follow the Submit
// in the same entry. It reports false if this node does not lead, if the task is known already, or if
// the task should go through the queue, for example because no slot is free.
func (m *Machine) PlanFor(now core.Instant, sub *wire.Submit) (*wire.Command, bool) {
	if !m.leading || len(sub.GetTask()) != len(core.TaskID{}) || sub.Spec == nil {
		return nil, false
	}
	if m.backlog.behind { // older tasks may have the right to a free slot
		return nil, false
	}
	id := core.TaskID(sub.Task)
	l := m.opt.Ledger()
	_, known := l.Task(id)
	_, keyed := l.Keyed(sub.Spec.Key)
	_, planned := m.plans[id]
	if known || keyed || planned || sub.Spec.Array > 0 || sub.Spec.All || ledger.Waits(sub.Spec) || m.blocked(sub.Spec, core.TaskID{}) {
		return nil, false
	}
	p := m.placementOf(now, m.waitingOf(now, &wire.Task{Spec: sub.Spec}))
	if p.length.Seconds >= planLater && len(m.plans) > 0 {
		return nil, false
	}
	h, _ := m.pick(now, p)
	m.forgetEstimates()
	if h == nil {
		return nil, false
	}
	return m.plan(now, p, id, 1, h, m.reason(p, h)), true
}
