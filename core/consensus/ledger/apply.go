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
		outcomes[i] = Outcome{Fence: core.NewFence(index, i), Command: c, By: s.asker(c), Verdict: judgeAsker(c)}
		if outcomes[i].Verdict == nil {
			if outcomes[i].Repeated = s.isRepeat(c); outcomes[i].Repeated {
				continue
			}
			s.apply(&outcomes[i])
			alerts{s}.closeDeparted(&outcomes[i])
			s.delayRetry(&outcomes[i])
			Pools{s}.trimAfter(&outcomes[i])
		}
		s.answerEvents(&outcomes[i])
		s.note(&outcomes[i])
		s.followEnds(&outcomes[i])
		for s.endHidden(&outcomes[i]) || s.mayLeaveOrphans(&outcomes[i]) && s.endOrphans(&outcomes[i]) {
			s.followEnds(&outcomes[i])
		}
	}
	s.forgetOldest()
	return outcomes
}

// apply carries out one command.
func (s *State) apply(o *Outcome) {
	if fire := o.Command.GetFire(); fire.GetOverdue() && len(fire.Task) == 0 && s.features >= core.FeaturesJobState && !s.paused {
		s.markOverdue(o, fire)
		return
	}
	if o.Verdict = s.whilePaused(o.Command); o.Verdict != nil {
		return
	}
	if fire := o.Command.GetFire(); fire.GetRewind() && len(fire.Task) == 0 {
		s.rewind(o, fire)
		return
	} else if fire.GetMissed() && len(fire.Task) == 0 {
		s.markMissed(o, fire)
		return
	}
	switch b := o.Command.GetBody().(type) {
	case *wire.Command_MemberUp:
		s.memberUp(o, b.MemberUp)
	case *wire.Command_MemberDown:
		s.memberDown(o, b.MemberDown)
	case *wire.Command_Submit:
		s.submit(o, b.Submit)
	case *wire.Command_Assign:
		s.assign(o, b.Assign)
	case *wire.Command_Finish:
		s.finish(o, b.Finish)
	case *wire.Command_Requeue:
		s.requeue(o, b.Requeue)
	case *wire.Command_ResumeAttempt:
		s.resumeAttempt(o, b.ResumeAttempt)
	case *wire.Command_Cancel:
		s.cancel(o, b.Cancel)
	case *wire.Command_Release:
		s.release(o)
	case *wire.Command_Expire:
		s.expire(b.Expire)
	case *wire.Command_DeleteTask:
		s.deleteTask(o, b.DeleteTask)
	case *wire.Command_Drain:
		s.applyDrain(o, b.Drain)
	case *wire.Command_SetVoters:
		o.Verdict = s.directory.SetVoters(b.SetVoters.GetTarget())
	case *wire.Command_SetVote:
		o.Members, o.Verdict = s.directory.SetVote(b.SetVote)
	case *wire.Command_RaiseFeatures:
		s.raiseFeatures(o, b.RaiseFeatures)
	case *wire.Command_Forget:
		s.forgetWithToken(o, b.Forget)
	case *wire.Command_AcquireLock:
		o.setLockResult(s.locks.Acquire(s.context(o), b.AcquireLock))
	case *wire.Command_ReleaseLock:
		o.setLockResult(s.locks.Release(s.context(o), b.ReleaseLock))
	case *wire.Command_SetLockReady:
		o.setLockResult(s.locks.SetReady(s.context(o), b.SetLockReady))
	case *wire.Command_WantLock:
		o.Verdict = locktable.CheckWant(b.WantLock)
	case *wire.Command_MoveLock:
		o.setLockResult(s.locks.Move(s.context(o), b.MoveLock))
	case *wire.Command_SetValue:
		s.setValue(o, b.SetValue)
	case *wire.Command_ChangeStateMachine:
		o.Verdict = changeStateMachine(s, o, b.ChangeStateMachine)
	case *wire.Command_Offer:
		earlier := s.directory.Find(core.NodeID(b.Offer.GetNode()))
		s.offer(o, b.Offer)
		alerts{s}.closeUndefined(earlier)
	case *wire.Command_SetHealth:
		events, verdict := s.directory.SetHealth(s.context(o), b.SetHealth)
		o.Verdict = verdict
		o.addEvents(events)
	case *wire.Command_Unpause:
		s.unpause(o)
	case *wire.Command_MoveAddress:
		o.Verdict = moveAddress(s, o, b.MoveAddress)
	case *wire.Command_ReportCopies:
		o.Verdict = reportCopies(s, b.ReportCopies)
	case *wire.Command_Deed:
		o.Verdict = judgeDeed(b.Deed)
	case *wire.Command_Note:
		if len(b.Note.GetText()) > MaxNoteBytes {
			o.Verdict = refuse(core.CodeBadInput, "the note has %d bytes: at most %d are allowed", len(b.Note.GetText()), MaxNoteBytes)
		}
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
	default:
		orphans := Runs{s}.orphanedBy(o.Command)
		s.applyToSchedule(o)
		if o.Verdict == nil {
			Runs{s}.cancel(o, orphans, "its schedule was removed")
		}
	}
}
