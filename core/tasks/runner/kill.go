package runner

import (
	"slices"

	"hb/core"
	"hb/core/wire"
)

// This file ends attempts before their time, and gives back those that have not started.

// killed takes the leader's wish to end an attempt.
func (m *Machine) killed(now core.Instant, k *wire.Kill) {
	f := core.Fence(k.GetFence())
	if a, ok := m.find(f); ok {
		if len(k.Task) == 0 && !k.Unstarted {
			m.kill(now, a, bySuperseded)
		} else if !k.Unstarted {
			m.kill(now, a, byKill)
		} else if a.phase <= starting && a.cause == byItself {
			m.giveBack(a, a.whyAskedBack())
		} else {
			m.repeated(now, a) // the leader has not heard that it has begun
		}
		return
	}
	// Who does not say which task it is knows that the grant is closed.
	if len(k.GetTask()) != len(core.TaskID{}) || f == 0 {
		return
	}
	task := core.TaskID(k.Task)
	if m.mayHaveRun(k.Instance, k.Repeatable || k.Exec) && !m.past.done(f) {
		m.giveUp(f, task, 1, k.Exec)
		return
	}
	m.past.add(f, task, 0)
	m.refuse(task, f, "it never came here")
}

// whyAskedBack returns the reason with which an attempt is given back on request.
func (a *attempt) whyAskedBack() string {
	if a.shortOfMemory {
		return "too little memory was left to start it"
	}
	return "it was asked back before it began"
}

// parting gives back what has not started: this run of the node ends, what runs
// goes on without it.
func (m *Machine) parting() {
	m.noteBegun()
	for _, a := range slices.Clone(m.live) {
		stuck := a.phase == waiting && (a.isExec() || a.shortOfMemory)
		if (a.revocable() || stuck) && a.cause == byItself {
			m.giveBack(a, "its member is started again")
		}
	}
}

// resumed gives back what has not started. It may have been cancelled meanwhile.
func (m *Machine) resumed() {
	for _, a := range slices.Clone(m.live) {
		if a.phase <= handed && a.cause == byItself {
			m.giveBack(a, "its member stood still before it began")
		}
	}
}

// stopping begins to end every attempt.
func (m *Machine) stopping(now core.Instant) {
	m.noteBegun()
	for _, a := range slices.Clone(m.live) {
		if a.phase != reporting {
			m.kill(now, a, byStop)
		}
	}
}

// kill begins to end an attempt.
func (m *Machine) kill(now core.Instant, a *attempt, why cause) {
	if why == byStop && a.stopBy == 0 {
		a.stopBy = now.Add(StopAfter)
	}
	switch {
	case a.outlasts(why):
	case a.phase == sending:
		m.limitSending(now, a)
	case a.phase == waiting, a.revocable() && a.cause == byItself:
		a.cause = why // of what was handed on: when it turns out to have begun
		m.giveBack(a, "it was ended before it began")
	case a.phase == reporting:
		m.report(now, a)
	case a.cause != byItself && (a.cause != byKill || why == byKill), a.phase == ending: // another cause cuts a kill's grace short
	default:
		a.cause = why // of starting and adopting: when there is news of it
		switch {
		case a.phase == running:
			m.terminate(a)
		case a.phase == intending && a.seq == 0:
			m.end(now, a, &wire.Result{Cancelled: true})
		}
	}
}

// terminate ends what runs, for the cause that is noted.
func (m *Machine) terminate(a *attempt) {
	m.order(&wire.ToRunner_Terminate{Terminate: &wire.RunnerTerminate{Fence: uint64(a.fence), GraceNanos: int64(a.cause.grace()), MayExtend: a.cause == byKill}})
}

// giveBack gives an attempt back, if it has not started.
func (m *Machine) giveBack(a *attempt, why string) {
	if a.phase == handed || a.phase == starting {
		m.order(&wire.ToRunner_Recall{Recall: uint64(a.fence)})
		return
	}
	m.withdraw(a, why)
}

// withdraw gives an attempt back that has not started. Should its intent outlive
// that, it is reported as lost once more, and nobody counts it.
func (m *Machine) withdraw(a *attempt, why string) {
	if brings(a.spec) {
		m.order(&wire.ToRunner_Drop{Drop: uint64(a.fence)})
	}
	m.forget(a)
	m.remove(a)
	m.past.add(a.fence, a.task, a.n)
	m.put(Refuse{&wire.Refused{Task: a.task[:], Fence: uint64(a.fence), Reason: why, NoRoom: a.lacksRoom, Awaits: a.awaits}})
	m.changed()
}

func (m *Machine) refuse(task core.TaskID, f core.Fence, why string) {
	m.put(Refuse{&wire.Refused{Task: task[:], Fence: uint64(f), Reason: why}})
}
