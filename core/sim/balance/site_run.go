package balance

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

const (
	// quietFor is how long a run goes on while tasks wait and nothing else happens. It is longer than
	// each of the waits that the manual bounds.
	quietFor = 15 * time.Minute
	// longestRun ends a run whatever is left to do.
	longestRun = 3 * time.Hour
)

// A siteRun is a Site with the real ledger, dispatcher and runners.
type siteRun struct {
	*leader
	world     *siteWorld
	judge     *judge
	nodes     []*siteNode
	rand      *rand.Rand          // of the dispatchers
	isLed     bool                // false during an election
	unsent    []func()            // the submits that wait for a leader
	finishing map[core.Fence]bool // the attempts whose ends were reported
	logged    int                 // how many findings the trace has
	trace     io.Writer           // nil: none
}

// A SiteResult is what the dispatcher made of a Site.
type SiteResult struct {
	Took     time.Duration // until the last task ended; 0 if none did
	Findings []Finding     // the first for each rule that was broken
}

// Run lets the dispatcher place the site's tasks, and judges that. If trace is not nil, it gets a
// line for each grant, refusal, start, end and election.
func (s *Site) Run(trace io.Writer) SiteResult {
	r := &siteRun{leader: &leader{now: begins, round: round{origin: begins}}, finishing: map[core.Fence]bool{}, trace: trace}
	r.world = newSiteWorld(s, r)
	r.judge = newJudge(r.world)
	r.found(s)
	first := 0
	for _, j := range r.world.jobs {
		index := first
		submit := func() { r.submitSpec(index, specOf(j.siteJob, index)) }
		r.after(j.at, func() { r.whenLed(submit) })
		first += len(j.tasks)
	}
	for _, e := range s.elections {
		r.after(e.from, r.depose)
		r.after(e.until, r.elect)
	}
	for over := false; !over; {
		second := false
		r.after(time.Second, func() { second = true })
		for !second {
			r.next()
		}
		r.judge.look()
		r.logFindings()
		over = r.isOver()
	}
	r.judge.conclude(s)
	return SiteResult{Took: r.world.lastEnd, Findings: r.judge.findings}
}

func (r *siteRun) elapsed() time.Duration { return r.now.Sub(begins) }

func (r *siteRun) after(d time.Duration, do func()) { r.at(r.now.Add(d), do) }

// found creates the cluster.
func (r *siteRun) found(s *Site) {
	r.ledger = ledger.New(core.ClusterID{1}, "laboratory")
	r.rand = rand.New(rand.NewPCG(s.Seed, 0xd15))
	r.deliver = r.send
	commands := (&Case{Members: len(s.machines)}).founded()
	for _, c := range commands {
		if offer := c.GetOffer(); offer != nil {
			m := s.machines[offer.Node-1]
			offer.Has = amountsOf(demand{cpus: uint64(m.slots), gpus: m.gpus, memory: m.memory})
			r.nodes = append(r.nodes, newSiteNode(r, r.world.machines[offer.Node-1], offer.Has))
		}
	}
	r.ledger.Apply(r.ledger.Applied()+1, &wire.Entry{WallNanos: int64(r.now), Commands: commands})
	r.lead()
}

// send carries a grant or a kill to its node.
func (r *siteRun) send(f dispatch.Effect) {
	switch f := f.(type) {
	case dispatch.Grant:
		r.after(hopTime, func() { r.nodes[f.Node-1].granted(f.Grant) })
	case dispatch.Kill:
		r.after(hopTime, func() { r.nodes[f.Node-1].killed(f.Kill) })
	}
}

// isOver reports whether all tasks have ended, or those that are left will stay as they are.
func (r *siteRun) isOver() bool {
	w := r.world
	lastEvent := max(w.lastEnd, w.jobs[len(w.jobs)-1].at, r.judge.led)
	for _, m := range w.machines {
		for _, f := range m.disk.fills {
			lastEvent = max(lastEvent, f.until)
		}
		if slices.ContainsFunc(m.tasks, func(t *siteTask) bool { return t.work != endless }) {
			lastEvent = r.elapsed()
		}
	}
	isOpen := func(t *siteTask) bool { return !t.hasEnded && (t.work != endless || t.started == 0) }
	return r.elapsed() > min(lastEvent+quietFor, longestRun) || !slices.ContainsFunc(w.tasks, isOpen)
}

func (r *siteRun) log(m *machineState, task []byte, what string) {
	if r.trace == nil {
		return
	}
	i := indexOf(task)
	t := r.world.tasks[i]
	r.logLine(fmt.Sprintf("%s: task %d (%s, %d KiB, %.1f s) %s", memberName(m.index), i, t.job.name, t.bytes>>10, t.work.Seconds(), what))
}

func (r *siteRun) logLine(line string) {
	if r.trace != nil {
		_, _ = fmt.Fprintf(r.trace, "%9.3f %s\n", r.elapsed().Seconds(), line) // a trace is only for reading
	}
}

// logFindings traces, after a new finding, why the first queued task of each name waits.
func (r *siteRun) logFindings() {
	if r.trace == nil || r.logged == len(r.judge.findings) {
		return
	}
	r.logged = len(r.judge.findings)
	explained := map[string]bool{}
	for _, t := range r.ledger.QueuedTasks() {
		if !explained[t.Spec.Name] {
			r.log(r.world.machines[0], t.Id, "waits: "+r.machine.Explain(r.now, t.Spec, core.TaskID(t.Id)).Waits)
		}
		explained[t.Spec.Name] = true
	}
}

// specOf returns what the user submits for a job, whose first task has the given index.
func specOf(j *siteJob, index int) *wire.Spec {
	spec := &wire.Spec{Name: j.name, Argv: []string{j.name}, By: j.user, Need: amountsOf(j.need), Exclusive: j.exclusive, Once: j.once}
	spec.Priority = int32(j.priority)
	if j.on != anywhere {
		spec.On = memberName(j.on)
	}
	var sizes []uint64
	var total uint64
	for _, line := range j.lines {
		sizes = append(sizes, line.bytes)
		total += line.bytes
	}
	blob := fmt.Appendf(nil, "%032d", index)
	if total > 0 {
		spec.Files = &wire.Blob{Id: blob, Size: total}
	}
	if j.isList {
		spec.Array = uint32(len(j.lines))
	}
	if j.isList && total > 0 {
		spec.Items = &wire.Blob{Id: blob}
		spec.LineWeights = wire.WeighLines(sizes)
		spec.LineSizes = wire.MeasureLines(0, sizes)
	}
	return spec
}

func amountsOf(d demand) []*wire.Amount {
	all := []*wire.Amount{{Name: processors, Amount: d.cpus * processor}, {Name: "gpu", Amount: d.gpus}, {Name: wire.Memory, Amount: d.memory}}
	return slices.DeleteFunc(all, func(a *wire.Amount) bool { return a.Amount == 0 })
}
