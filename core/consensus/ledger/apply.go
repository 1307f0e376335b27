package ledger

import (
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger/locktable"
	"hb/core/wire"
)

// Apply carries out the commands of a committed entry and says what each came
// to, in order. Indexes only rise; an index without commands (the engine's own
// entries) is applied with a nil or empty entry. The entry's records become the
// ledger's: the caller must not change them afterwards. An entry that
// Understood objects to must not be applied.
func (s *State) Apply(index uint64, e *wire.Entry) []Outcome {
	if index <= s.applied {
		panic(fmt.Sprintf("ledger: index %d applied after %d", index, s.applied))
	}
	s.applied = index
	clear(s.tasks.fresh)
	if len(e.GetCommands()) == 0 {
		return nil
	}
	s.wall = e.WallNanos
	s.addToDigest(e)
	outcomes := make([]Outcome, len(e.Commands))
	for i, c := range e.Commands {
		o := &outcomes[i]
		*o = Outcome{Fence: core.NewFence(index, i), Command: c, By: s.asker(c), Verdict: judgeAsker(c)}
		if o.Verdict == nil {
			if o.Repeated = s.isRepeat(c); o.Repeated {
				continue
			}
			s.apply(o)
			s.amend(o)
		}
		s.propagate(o)
	}
	// Records leave only now, so that each command of the entry finds those that the earlier ones ended.
	s.forgetOldest()
	return outcomes
}

// amend completes the records that a command has changed, before anything reacts to them.
func (s *State) amend(o *Outcome) {
	// The incidents of a departed machine close before the ends of its tasks reach the alerts.
	oldRules(s).closeDeparted(o)
	// Only now is it certain that a failed task is queued again.
	s.delayRetry(o)
	Runs{s}.reviewRequeued(o)
	// Trimming measures the record, so it follows the last change to that.
	Pools{s}.trimAfter(o)
}

// propagate carries out what follows from a command for schedules and for other tasks. It also runs
// after a refusal, because a MemberUp may be refused in part. The order of the steps determines the
// IDs and the order of new tasks, so changing it needs a feature level.
func (s *State) propagate(o *Outcome) {
	// The events of members come before the ends, because the tasks that they make can end at once.
	s.answerEvents(o)
	// The act is recorded before the ends, so that hb events shows it before what those cause.
	s.note(o)
	// An end releases or cancels the tasks that wait for it, and fires schedules.
	s.followEnds(o)
	// Each step above may have freed a key, or left a task that can never run. The end of such a task
	// is followed like any other, and that may leave the next.
	for s.passKeys(o) || s.endHidden(o) || s.mayLeaveOrphans(o) && s.endOrphans(o) {
		s.followEnds(o)
	}
}

// apply carries out one command.
func (s *State) apply(o *Outcome) {
	if o.Verdict = s.whilePaused(o.Command); o.Verdict != nil {
		return
	}
	switch b := o.Command.GetBody().(type) {
	// Machines.
	case *wire.Command_MemberUp:
		Outages{s}.expectMembers(o, b.MemberUp)
		s.memberUp(o, b.MemberUp)
	case *wire.Command_MemberDown:
		s.memberDown(o, b.MemberDown)
	case *wire.Command_Forget:
		s.forgetWithToken(o, b.Forget)
	case *wire.Command_Drain:
		s.applyDrain(o, b.Drain)
		Outages{s}.giveUpDrained(o, b.Drain)
	case *wire.Command_Offer:
		earlier := s.directory.Find(core.NodeID(b.Offer.GetNode()))
		s.offer(o, b.Offer)
		jobs{s}.forgetUndefined(earlier)
	case *wire.Command_MoveAddress:
		o.Verdict = moveAddress(s, o, b.MoveAddress)
	case *wire.Command_ReportCopies:
		o.Verdict = reportCopies(s, b.ReportCopies)
	case *wire.Command_AwaitWorkers:
		o.Verdict = s.directory.AwaitWorkers(s.context(o), b.AwaitWorkers)
	case *wire.Command_SetHealth:
		events, verdict := s.directory.SetHealth(s.context(o), b.SetHealth)
		o.Verdict = verdict
		o.addEvents(events)
	case *wire.Command_SetVoters:
		o.Verdict = s.directory.SetVoters(b.SetVoters.GetTarget())
	case *wire.Command_SetVote:
		o.Members, o.Verdict = s.directory.SetVote(b.SetVote)

	// Tokens, credentials and keys.
	case *wire.Command_CreateToken:
		o.Verdict = s.authority.CreateToken(s.context(o), b.CreateToken)
	case *wire.Command_RevokeToken:
		o.Verdict = s.authority.RevokeToken(b.RevokeToken.GetId())
	case *wire.Command_Admit:
		o.Verdict = s.admit(o, b.Admit)
	case *wire.Command_Certify:
		o.Verdict = s.authority.Certify(b.Certify)
	case *wire.Command_Recertify:
		o.Verdict = s.authority.Recertify(core.NodeID(o.Command.Proposer), b.Recertify)
	case *wire.Command_Entrust:
		o.Verdict = s.authority.Entrust(b.Entrust)
	case *wire.Command_RotateKey:
		o.Verdict = s.authority.RotateKey(s.context(o), b.RotateKey)
	case *wire.Command_WrapKey:
		o.Verdict = s.authority.WrapKey(b.WrapKey)

	// Tasks.
	case *wire.Command_Submit:
		s.submit(o, b.Submit)
	case *wire.Command_Assign:
		s.assign(o, b.Assign)
		alerts{s}.cancelOvertaken(o)
	case *wire.Command_Finish:
		s.finish(o, b.Finish)
	case *wire.Command_Requeue:
		s.requeue(o, b.Requeue)
	case *wire.Command_ResumeAttempt:
		s.resumeAttempt(o, b.ResumeAttempt)
	case *wire.Command_Cancel:
		s.cancel(o, b.Cancel)
	case *wire.Command_Release:
		applyRelease(s, o, b.Release)
	case *wire.Command_Expire:
		s.expire(b.Expire)
	case *wire.Command_DeleteTask:
		s.deleteTask(o, b.DeleteTask)

	// Schedules.
	case *wire.Command_SetSchedule:
		s.withOrphansCancelled(o, func(s *State, o *Outcome) { s.setSchedule(o, b.SetSchedule) })
	case *wire.Command_DropSchedule:
		s.withOrphansCancelled(o, removeSchedule)
	case *wire.Command_ChangeSchedules:
		s.withOrphansCancelled(o, changeSchedules)
	case *wire.Command_PauseSchedule:
		s.pauseSchedule(o, b.PauseSchedule)
	case *wire.Command_Fire:
		s.applyFire(o, b.Fire)

	// Locks.
	case *wire.Command_AcquireLock:
		o.setLockResult(s.locks.Acquire(s.context(o), b.AcquireLock))
	case *wire.Command_ReleaseLock:
		o.setLockResult(s.locks.Release(s.context(o), b.ReleaseLock))
	case *wire.Command_SetLockReady:
		o.setLockResult(s.locks.SetReady(s.context(o), b.SetLockReady))
	case *wire.Command_MoveLock:
		o.setLockResult(s.locks.Move(s.context(o), b.MoveLock))
	case *wire.Command_WantLock:
		o.Verdict = locktable.CheckWant(b.WantLock)

	// The data of users and programs.
	case *wire.Command_SetValue:
		s.setValue(o, b.SetValue)
	case *wire.Command_ChangeStateMachine:
		o.Verdict = changeStateMachine(s, o, b.ChangeStateMachine)
	case *wire.Command_Note:
		if len(b.Note.GetText()) > MaxNoteBytes {
			o.Verdict = refuse(core.CodeBadInput, "the note has %d bytes: at most %d are allowed", len(b.Note.GetText()), MaxNoteBytes)
		}

	// The cluster as a whole.
	case *wire.Command_RaiseFeatures:
		s.raiseFeatures(o, b.RaiseFeatures)
	case *wire.Command_Unpause:
		s.unpause(o)
	case *wire.Command_Deed:
		o.Verdict = judgeDeed(b.Deed)

	default:
		if len(o.Command.ProtoReflect().GetUnknown()) > 0 {
			panic(fmt.Sprintf("ledger: index %d holds a command that Understood objects to", s.applied))
		}
		o.Verdict = refuse(core.CodeBadInput, "a command without content")
	}
}
