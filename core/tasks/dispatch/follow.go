package dispatch

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/grants"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file keeps the soft state in step with the ledger.

// applied takes in the outcome of one command.
func (m *Machine) applied(now core.Instant, o *ledger.Outcome) {
	for _, row := range o.Members {
		m.hostChanged(now, row)
	}
	if len(o.Members) > 0 || o.Task.GetSpec().GetRetry() != nil {
		m.endAbsences(now)
	}
	m.planReturned(now, o.Command.GetAssign())
	m.learnFinish(now, o)
	if o.Verdict != nil {
		m.grants.RequeueRefused(o.Command.GetRequeue())
	}
	m.unparkAfter(o)
	for _, t := range o.Also {
		isNew := t.Status == ledger.Queued && len(t.Attempts) == 0
		if isNew && len(o.Also) > m.opt.Slice {
			m.backlog.tasks = append(m.backlog.tasks, t)
			continue
		}
		m.refreshByID(now, core.TaskID(t.Id))
	}
	if o.Task != nil {
		m.refreshByID(now, core.TaskID(o.Task.Id))
	}
	if o.Command.GetRaiseFeatures() != nil { // below core.FeaturesOwnIDs, one task can hide another for a while
		m.followAll(now)
	}
}

// hostChanged follows a change of the directory.
func (m *Machine) hostChanged(now core.Instant, row *wire.Agreed) {
	h := m.fleet.Update(now, row)
	if h.Arrived == now {
		m.grants.AwaitReport(now, h)
	}
	m.takeInGrants(now, h)
	m.grants.HostChanged(now, h)
}

// removesWorker reports whether a worker has left by a command. The ledger may then drop older rows.
func removesWorker(o ledger.Outcome) bool {
	return slices.ContainsFunc(o.Members, func(m *wire.Agreed) bool { return m.State == directory.Left && directory.IsWorker(m) })
}

// dropUnlisted forgets the idle workers whose rows the ledger has dropped.
func (m *Machine) dropUnlisted() {
	for _, h := range m.fleet.DropUnlisted() {
		m.chooser.ForgetHost(h)
		m.grants.ForgetHost(h)
	}
}

// learnFinish learns from the result of an open grant. If its host now fails the job, the host gives back
// the job's tasks that it has got ahead of time.
func (m *Machine) learnFinish(now core.Instant, o *ledger.Outcome) {
	finish := o.Command.GetFinish()
	if finish == nil || o.Verdict != nil || o.Task == nil {
		return
	}
	g := m.grants.Of(core.TaskID(o.Task.Id))
	if g == nil || uint64(g.Fence) != finish.Fence || g.Host == nil {
		return
	}
	result := finish.Result
	wasInterrupted := g.Cancelled() || result.Lost || result.Cancelled && !result.Unstarted
	if wasInterrupted {
		return
	}
	isFailing := m.chooser.LearnResult(now, g.Run, o.Task, result)
	if !isFailing {
		return
	}
	for _, run := range g.Host.Runs {
		if run.Series == g.Series && !run.Begun {
			m.grants.Recall(m.grants.Of(run.Task))
		}
	}
}

// refreshByID looks a record up anew, because a later outcome of the same entry may have changed it.
func (m *Machine) refreshByID(now core.Instant, id core.TaskID) {
	if !m.grants.Follows(id) && ledger.OpenTask(m.opt.Ledger(), id) == nil {
		return // without unpacking its record
	}
	if t, ok := m.opt.Ledger().Task(id); ok {
		m.refresh(now, t)
	} else if g := m.grants.Of(id); g != nil { // one entry has both ended and removed it
		m.closeGrant(now, g)
	}
}

// refresh brings the soft state about a task up to date with its record.
func (m *Machine) refresh(now core.Instant, t *wire.Task) {
	id := core.TaskID(t.Id)
	m.grants.TrackSuspended(t)
	open := ledger.OpenAttempt(t)
	var closed *grants.Grant
	if g := m.grants.Of(id); g != nil && uint64(g.Fence) != open.GetFence() {
		m.closeGrant(now, g)
		closed = g
	}
	switch {
	case open != nil:
		m.followAttempt(now, t, open)
	case t.Status != ledger.Queued || t.Held:
	case m.fleet.Plan(id) != nil: // it has come back to the queue while a plan is under way, which decides
	case closed != nil && seeksOtherHost(closed, t):
		m.enqueue(now, t)
	default:
		m.enqueueAfter(now, t, backOff(t, m.opt.Wall()))
	}
}

// seeksOtherHost reports whether a grant was given back only because of its host's link or disk. Its task
// then needs no back-off, because the host is what has to pause.
func seeksOtherHost(g *grants.Grant, t *wire.Task) bool {
	hasChoice := !g.Spec.All
	return task.WasGivenBack(t) && hasChoice && (g.Moved() || g.LackedRoom)
}

// followAttempt tells the runner of an open attempt, or that the attempt is cancelled.
func (m *Machine) followAttempt(now core.Instant, t *wire.Task, open *wire.Attempt) {
	m.takeInGrants(now, m.fleet.Host(core.NodeID(open.Node))) // in the order of their fences
	g := m.grants.Of(core.TaskID(t.Id))
	if g == nil {
		m.openGrant(now, t, open)
	} else if t.Status == ledger.Cancelling {
		m.grants.Cancel(now, g)
	}
}

// openGrant counts a new grant against its host and its job, and has it sent.
func (m *Machine) openGrant(now core.Instant, t *wire.Task, open *wire.Attempt) {
	run := &fleet.Run{
		Claim: fleet.Claim{
			Task:   core.TaskID(t.Id),
			Parent: task.JobOf(t).Parent,
			Spec:   t.Spec,
			Host:   m.fleet.Host(core.NodeID(open.Node)),
			Extra:  open.Reserve,
		},
		Fence:    core.Fence(open.Fence),
		Instance: core.Instance(open.Instance),
		Granted:  now,
		Since:    now,
	}
	inherited := now == m.fleet.Led || m.backlog.incomplete() && run.Fence.Index() <= m.ledIndex
	if inherited {
		run.Granted = m.fleet.Led
	}
	if run.Host != nil {
		for _, share := range open.Has {
			run.Need = append(run.Need, &wire.Amount{Name: share.Name, Amount: share.Amount})
		}
		run.Width = run.Host.Width(run.Need)
		run.Key = task.KeyOf(t)
		run.Series = task.SeriesOf(m.opt.Ledger(), t)
		run.Payload = task.PayloadOf(t)
		run.Job = m.queue.Hold(task.JobOf(t), run.Width)
		m.fleet.AddRun(now, run)
	}
	m.grants.Open(now, t, run, inherited)
}

// closeGrant forgets a grant that is no longer open.
func (m *Machine) closeGrant(now core.Instant, g *grants.Grant) {
	m.grants.Close(g)
	m.queue.EndPromotion(task.UserOf(g.Spec), g.Task)
	if g.Host == nil {
		return
	}
	m.fleet.RemoveRun(now, g.Run)
	if !g.Sending {
		m.slotsFreed(g.Run)
	}
}

// noteSending frees the slots of a run that only hands over its results.
func (m *Machine) noteSending(now core.Instant, run *fleet.Run) {
	if m.fleet.MarkSending(now, run) {
		m.slotsFreed(run)
	}
}

// slotsFreed records that the fleet has freed the slots of a run.
func (m *Machine) slotsFreed(run *fleet.Run) {
	m.queue.Release(run.Job, run.Width)
	m.freed[run.Host] = true
}
