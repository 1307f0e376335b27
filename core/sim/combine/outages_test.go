package combine

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/sim/replay"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// TestPinnedJobsFollowTheModel draws cuts, restarts, full disks, pauses, edits and new leaders.
func TestPinnedJobsFollowTheModel(t *testing.T) {
	seeds := uint64(max(24, *minCommands/20_000))
	if testing.Short() {
		seeds = 6
	}
	seen := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+seeds; seed++ {
		p := &outagePlay{world: newWorld(seed, coverage{}), model: outageModel{seen: seen}, ends: map[uint64]int64{}}
		p.faults = []fault{cutOff, fullDisk, quickRestart, slowRestart}
		if seed%6 == 0 {
			p.faults = []fault{quickRestart}
		}
		if seed%12 != 7 { // the checks against a restarted twin take most of the time
			p.log = &replay.Log{}
		}
		if err := catch(p.play); err != nil {
			t.Errorf("seed %d, entry %d: %v", seed, p.state.Applied(), err)
		}
	}
	t.Log(seen)
	for _, rule := range []string{"run", "skip", "miss", "move", "backlog", "reported silence", "reported wait"} {
		if seen[rule] == 0 {
			t.Errorf("the model had nothing to check for %q", rule)
		}
	}
}

// An outagePlay stands in for the machines and the users of a world.
type outagePlay struct {
	*world
	model  outageModel
	faults []fault
	hosts  []*modelMachine // all but the leader, which sends the alerts
	jobs   []*pinnedJob
	ends   map[uint64]int64 // when the process of each fence ends
}

func (p *outagePlay) play() {
	p.setUp()
	calmFrom := p.Now + int64(30*time.Minute)
	for p.Now < calmFrom+int64(20*time.Minute) {
		p.pass(2 * time.Second)
		for _, job := range p.jobs {
			if p.Now%int64(time.Minute) == 0 && !job.paused {
				p.model.due(job, p.Now)
			}
		}
		p.leader.tick()
		p.commit()
		p.model.check(p.Now)
		p.runProcesses()
		p.changeMachines(p.Now < calmFrom)
		for _, job := range p.jobs {
			p.changeJob(job, p.Now < calmFrom)
		}
		p.model.check(p.Now)
	}
	p.model.checkEnd()
}

func (p *outagePlay) setUp() {
	p.foundPlain(1, 2, 5) // the latter two have three slots
	p.hosts = []*modelMachine{{id: 2}, {id: 5}}
	for _, alert := range [][2]string{{firstAlert, "failing:*"}, {allClear, "recovered:*"}} {
		name := alert[0]
		spec := &wire.Spec{Name: name, Argv: []string{name}, On: "m1"}
		p.commit(setCommand(&wire.Schedule{Name: name, Event: alert[1], Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce, Spec: spec}))
	}
	for _, name := range []string{"x", "y", "z"} {
		job := &pinnedJob{name: name, overlap: OneOf(p.Generator, "skip", "allow", "queue"), noQueue: p.Chance(50)}
		job.machines = []*modelMachine{OneOf(p.Generator, p.hosts...)}
		if job.overlap != "queue" && p.Chance(40) {
			job.machines = p.hosts
		}
		p.jobs = append(p.jobs, job)
		p.define(job)
	}
}

// define sets the schedule of a job, with a new command.
func (p *outagePlay) define(job *pinnedJob) {
	spec := &wire.Spec{Name: job.name, Argv: []string{job.name, fmt.Sprint(p.Now)}, Once: true, NoQueue: job.noQueue}
	if len(job.machines) == 1 {
		spec.On = fmt.Sprint("m", job.machines[0].id)
	} else {
		spec.All = true
		spec.Among = []uint64{p.hosts[0].id, p.hosts[1].id}
	}
	set := setCommand(&wire.Schedule{Name: job.name, Cron: "* * * * *", Overlap: job.overlap, CatchUp: ledger.CatchUpOnce, Spec: spec})
	set.GetSetSchedule().Replace = true
	p.commit(set)
}

// commit applies commands and all that the leader then proposes, and shows the records to the model.
func (p *outagePlay) commit(commands ...*wire.Command) {
	for entry := append(p.leader.take(), commands...); len(entry) > 0; entry = p.leader.take() {
		for _, o := range p.apply(entry...) {
			for _, t := range changedBy(&o) {
				if d := p.dutyOf(t); d != nil && d.task.GetFinal() == 0 {
					d.task = t
				}
			}
		}
	}
}

// dutyOf returns the duty of a run or an element, or nil.
func (p *outagePlay) dutyOf(t *wire.Task) *duty {
	seconds, err := strconv.ParseInt(variable(t, "HB_SCHEDULED_TIME"), 10, 64)
	if err != nil {
		return nil
	}
	for _, d := range p.model.duties {
		here := !t.Spec.All || t.Target == d.machine.id
		if here && t.Spec.Name == d.job.name && d.due == seconds*int64(time.Second) {
			return d
		}
	}
	return nil
}

// runProcesses starts what was granted, and reports what has ended, on the machines that answer.
func (p *outagePlay) runProcesses() {
	for _, t := range p.state.OpenGrants() {
		fence := ledger.OpenAttempt(t).Fence
		switch d := p.dutyOf(t); {
		case isAlert(t):
			p.deliver(t)
			p.commit(finishCommand(t.Id, fence, &wire.Result{}))
		case d.machine.fault.silences():
		case p.ends[fence] == 0:
			p.model.start(d)
			p.ends[fence] = p.Now + int64(OneOf(p.Generator, 4*time.Second, 4*time.Second, 30*time.Second, 80*time.Second))
		case p.Now >= p.ends[fence]:
			p.commit(finishCommand(t.Id, fence, &wire.Result{}))
		}
	}
}

// deliver shows an alert to the model.
func (p *outagePlay) deliver(alert *wire.Task) {
	if !slices.ContainsFunc(p.faults, fault.excuses) {
		failf("quick restarts have raised the alert %v", alert)
	}
	for _, job := range p.jobs {
		if job.name == variable(alert, "HB_EVENT_NAME") {
			job.failing = alert.Schedule == firstAlert
		}
	}
	p.model.check(p.Now)
}

// changeMachines ends the faults that are over and, while the play is rough, begins others.
func (p *outagePlay) changeMachines(rough bool) {
	for _, m := range p.hosts {
		switch {
		case m.fault != healthy && p.Now >= m.until:
			p.setFault(m, healthy)
			if rough && p.Chance(20) {
				p.setFault(m, OneOf(p.Generator, p.faults...))
			}
		case m.fault == healthy && rough && p.Chance(2):
			p.setFault(m, OneOf(p.Generator, p.faults...))
		}
	}
	// A new leader would measure the minute of a full disk anew.
	anyFull := slices.ContainsFunc(p.hosts, func(m *modelMachine) bool { return m.fault == fullDisk })
	if !anyFull && p.Chance(1) {
		p.leader = newLeader(p.world)
	}
}

// setFault changes the state of a machine, and tells the leader.
func (p *outagePlay) setFault(m *modelMachine, f fault) {
	old := m.fault
	m.fault = f
	m.since = p.Now
	m.until = p.Now + int64(OneOf(p.Generator, 14*time.Second, 100*time.Second, 5*time.Minute))
	if f == quickRestart {
		m.until = p.Now + int64(20*time.Second)
	}
	row := p.state.Directory().Find(core.NodeID(m.id))
	switch {
	case f == fullDisk || old == fullDisk:
		health := &wire.Health{}
		for _, other := range p.hosts {
			if other.fault == fullDisk {
				health.NoSlots = append(health.NoSlots, other.id)
			}
		}
		p.leader.stepDispatch(dispatch.Impaired{Node: core.NodeID(m.id), Why: string(f)})
		p.commit(&wire.Command{Body: &wire.Command_SetHealth{SetHealth: health}})
	case f == healthy:
		p.commit(p.comeUp(row, old != cutOff))
	case f == cutOff:
		p.commit(downCommand(ledger.Crash, row))
	default:
		p.commit(downCommand(ledger.Restart, row))
	}
}

// changeJob now and then pauses, resumes, edits or moves a job. It pauses all once the play is calm.
func (p *outagePlay) changeJob(job *pinnedJob, rough bool) {
	paused := job.paused
	switch n := p.Rand.IntN(300); {
	case !rough || n == 0:
		paused = true
	case n < 8:
		paused = false
	case n < 11:
		if len(job.machines) == 1 {
			job.machines = []*modelMachine{OneOf(p.Generator, p.hosts...)}
		}
		p.define(job)
		p.model.checkFreed(job)
	}
	if paused != job.paused {
		job.paused = paused
		job.resumed = p.Now
		p.commit(&wire.Command{Body: &wire.Command_PauseSchedule{PauseSchedule: &wire.PauseSchedule{Name: job.name, On: paused}}})
	}
}
