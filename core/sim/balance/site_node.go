package balance

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

const (
	// roomWait is how long a daemon waits for room on its disk, and roomPoll how often it looks.
	roomWait = 3 * time.Second
	roomPoll = 500 * time.Millisecond
	// loadEvery is how often a node reports a load that has not changed.
	loadEvery = 10 * time.Second
)

// A siteNode drives the real runner on one machine of a Site, as a daemon does.
type siteNode struct {
	run      *siteRun
	machine  *machineState
	id       core.NodeID
	runner   *runner.Machine
	attempts map[core.Fence]*siteTask // those that it prepares or runs
	wakeAt   core.Instant             // of the timer that is set for the runner

	sample, reported core.Load
	reportedAt       core.Instant
}

func newSiteNode(r *siteRun, m *machineState, has []*wire.Amount) *siteNode {
	n := &siteNode{run: r, machine: m, id: core.NodeID(m.index + 1), attempts: map[core.Fence]*siteTask{}, wakeAt: core.Never}
	n.runner = runner.New(runner.Options{Node: n.id, Instance: 1, Slots: m.slots, Has: has}, nil)
	n.sample = n.measureLoad()
	r.after(time.Duration(m.index)*time.Millisecond, func() {
		n.answer(&wire.FromRunner_Memory{Memory: &wire.MemoryReport{}})
		n.reportLoad()
	})
	return n
}

// reportLoad reports, each second, the load of the second before if that has changed.
func (n *siteNode) reportLoad() {
	r := n.run
	if n.sample.MemoryHasMoved(n.reported) || r.now.Sub(n.reportedAt) >= loadEvery {
		n.reported = n.sample
		n.reportedAt = r.now
		r.tell(dispatch.Heard{Node: n.id, Load: n.reported, Known: true})
	}
	n.sample = n.measureLoad()
	n.step(runner.DiskMeasured{Bytes: n.machine.reportedRoom()})
	r.after(time.Second, n.reportLoad)
}

func (n *siteNode) measureLoad() core.Load {
	m := n.machine
	return core.Load{Slots: uint16(m.slots), FreeMemoryMiB: uint32(n.freeMemory() / mib), Strength: uint16(1000 * m.speed), Slowdown: 1000}
}

// memoryUsedBy returns how many bytes a task's process uses, which is less than it has reserved.
func memoryUsedBy(t *siteTask) uint64 {
	if t == nil || t.started == 0 || t.machine == nil {
		return 0
	}
	return min(t.job.need.memory/10*9, t.machine.room())
}

func (n *siteNode) freeMemory() uint64 {
	free := n.machine.room()
	for _, t := range n.machine.tasks {
		free -= min(free, memoryUsedBy(t))
	}
	return max(free, mib)
}

func (n *siteNode) granted(g *wire.Grant) {
	n.run.log(n.machine, g.Task, "is granted")
	n.step(runner.Granted{Grant: g, Uptime: time.Hour})
}

func (n *siteNode) killed(k *wire.Kill) { n.step(runner.Killed{Kill: k}) }

func (n *siteNode) answer(a wire.RunnerAnswer) { n.step(runner.Answer{Body: a}) }

// step passes an event to the runner, and sets its timer. No effect calls it, so effects keep their order.
func (n *siteNode) step(ev runner.Event) {
	r := n.run
	for _, f := range n.runner.Step(r.now, ev) {
		n.perform(f)
	}
	next := max(r.now, n.runner.Next())
	if next >= n.wakeAt {
		return
	}
	n.wakeAt = next
	r.at(next, func() {
		if n.wakeAt == next {
			n.wakeAt = core.Never
			n.step(runner.Tick{})
		}
	})
}

func (n *siteNode) stepAfter(d time.Duration, ev runner.Event) { n.run.after(d, func() { n.step(ev) }) }

func (n *siteNode) tellLeader(ev dispatch.Event) { n.run.after(hopTime, func() { n.run.tell(ev) }) }

func (n *siteNode) perform(f runner.Effect) {
	switch f := f.(type) {
	case runner.Journal:
		n.stepAfter(syncTime, runner.Journaled{Seq: f.Seq})
	case runner.Fetch:
		n.attempts[core.Fence(f.Grant.Fence)] = n.run.world.tasks[indexOf(f.Grant.Task)]
		n.fetch(f, 0)
	case runner.Start:
		n.start(f)
	case runner.Order:
		n.obey(f.Body)
	case runner.AskLease:
		n.run.after(hopTime, func() { n.renew(f) })
	case runner.Report:
		n.report(f.Done)
	case runner.Refuse:
		refusal := f.Refused
		n.run.log(n.machine, refusal.Task, "is given back: "+refusal.Reason)
		n.tellLeader(dispatch.Refused{Node: n.id, Task: core.TaskID(refusal.Task), Fence: core.Fence(refusal.Fence), Reason: refusal.Reason, NoRoom: refusal.NoRoom})
	case runner.Held:
		held := dispatch.Held{Node: n.id, Instance: 1, Fences: f.Fences, Waiting: f.Waiting, ShortOfMemory: f.ShortOfMemory, Memory: f.Memory, Disk: f.Disk, Ended: f.Ended}
		held.Begun = map[core.Fence]int64{}
		for _, b := range f.Begun {
			held.Begun[b.Fence] = b.Nanos
		}
		n.tellLeader(held)
	}
}

// fetch brings the files of an attempt, once the disk has room for them.
func (n *siteNode) fetch(f runner.Fetch, waited time.Duration) {
	fence := core.Fence(f.Grant.Fence)
	t := n.attempts[fence]
	switch {
	case t == nil: // it was given back
	case t.bytes <= n.machine.freeDisk():
		n.run.world.fetch(t, n.machine, func() { n.step(runner.Fetched{Fence: fence}) })
		n.run.judge.placed(t)
	case waited < roomWait && !f.NoWait:
		n.run.after(roomPoll, func() { n.fetch(f, waited+roomPoll) })
	default:
		n.stepAfter(100*time.Millisecond, runner.Fetched{Fence: fence, Why: "the disk is full", NoRoom: true})
	}
}

// start starts the process of an attempt. One that was given ahead of time waits for a slot.
func (n *siteNode) start(s runner.Start) {
	r := n.run
	fence := core.Fence(s.Grant.Fence)
	t := r.world.tasks[indexOf(s.Grant.Task)]
	n.attempts[fence] = t
	if t.machine == nil {
		r.world.place(t, n.machine)
		r.judge.placed(t)
	}
	running := n.machine.usageOf(func(other *siteTask) bool { return other.started > 0 })
	if s.Abreast > 0 && running.slots >= int(s.Abreast) {
		r.after(10*time.Millisecond, func() {
			if n.attempts[fence] != nil {
				n.start(s)
			}
		})
		return
	}
	record, _ := r.ledger.OpenGrant(fence)
	r.judge.starting(t, ledger.OpenAttempt(record).GetMemoryShort())
	r.log(n.machine, s.Grant.Task, "starts")
	began := int64(r.now)
	r.after(0, func() {
		n.answer(&wire.FromRunner_Started{Started: &wire.Started{Fence: uint64(fence), Pid: 1, StartedNanos: began}})
	})
	r.world.start(t, func() {
		delete(n.attempts, fence)
		r.log(n.machine, s.Grant.Task, "ends")
		result := &wire.Result{StartedNanos: began, EndedNanos: int64(r.now), CpuNanos: int64(r.now) - began}
		n.answer(&wire.FromRunner_Ended{Ended: &wire.Done{Fence: uint64(fence), Result: result}})
	})
}

// obey carries out an order for the runner process.
func (n *siteNode) obey(order wire.RunnerOrder) {
	switch o := order.(type) {
	case *wire.ToRunner_Measure:
		report := &wire.MemoryReport{AvailableBytes: n.freeMemory(), Fences: slices.Clone(o.Measure.Fences)}
		for _, f := range report.Fences {
			report.UsedBytes = append(report.UsedBytes, memoryUsedBy(n.attempts[core.Fence(f)]))
		}
		n.stepAfter(time.Millisecond, runner.Answer{Body: &wire.FromRunner_Memory{Memory: report}})
	case *wire.ToRunner_Drop:
		n.drop(core.Fence(o.Drop))
	case *wire.ToRunner_Recall:
		if t := n.attempts[core.Fence(o.Recall)]; t != nil && t.started == 0 {
			n.drop(core.Fence(o.Recall))
			n.stepAfter(0, runner.Answer{Body: &wire.FromRunner_Unbegun{Unbegun: o.Recall}})
		}
	}
}

// drop forgets an attempt that has not started, and deletes its files.
func (n *siteNode) drop(f core.Fence) {
	if t := n.attempts[f]; t != nil && t.machine == n.machine {
		n.run.world.remove(t)
	}
	delete(n.attempts, f)
}

func (n *siteNode) renew(ask runner.AskLease) {
	r := n.run
	if !r.isLed {
		return
	}
	refused := func(f core.Fence) bool { return !r.machine.Renew(r.now, n.id, f) }
	n.stepAfter(hopTime, runner.Leased{ID: ask.ID, Fences: slices.DeleteFunc(slices.Clone(ask.Fences), refused)})
}

// report commits the end of an attempt, and acknowledges it.
func (n *siteNode) report(d *wire.Done) {
	r := n.run
	fence := core.Fence(d.Fence)
	if t := r.world.tasks[indexOf(d.Task)]; !d.Result.Good() && !t.hasEnded {
		r.log(n.machine, d.Task, "fails: "+d.Result.Error)
		r.judge.failing(t, n.machine)
		r.world.end(t)
	}
	if !r.isLed { // the runner repeats the report
		return
	}
	r.finishing[fence] = true
	r.propose(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: d.Task, Fence: d.Fence, Result: d.Result}}})
	n.stepAfter(2*syncTime, runner.Acked{Fence: fence})
}
