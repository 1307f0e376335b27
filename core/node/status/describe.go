package status

import (
	"cmp"
	"fmt"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// commandsText describes the commands of an entry.
func (p *Part) commandsText(commands []*wire.Command) string {
	parts := make([]string, len(commands))
	for i, c := range commands {
		parts[i] = p.commandText(c)
	}
	return strings.Join(parts, "; ")
}

// commandText describes a command for hb log.
func (p *Part) commandText(c *wire.Command) string {
	switch b := c.Body.(type) {
	case *wire.Command_MemberUp:
		return "up: " + rowNames(b.MemberUp.Rows)
	case *wire.Command_MemberDown:
		names := make([]string, len(b.MemberDown.Ids))
		for i, id := range b.MemberDown.Ids {
			names[i] = p.view.Name(core.NodeID(id))
		}
		return fmt.Sprintf("down (%s): %s", b.MemberDown.Reason, strings.Join(names, " "))
	case *wire.Command_Drain:
		verb := "resume "
		if b.Drain.On {
			verb = "drain "
		}
		if b.Drain.Evict {
			verb += "and empty "
		}
		return verb + p.view.Name(core.NodeID(b.Drain.Node))
	case *wire.Command_SetHealth:
		return fmt.Sprintf("health: %d broken links, %d impaired members", len(b.SetHealth.GetLinks()), len(b.SetHealth.GetMembers()))
	case *wire.Command_AwaitWorkers:
		return fmt.Sprintf("workers that have yet to find the leader: %d", len(b.AwaitWorkers.GetWorkers()))
	case *wire.Command_Unpause:
		return "resume the cluster"
	case *wire.Command_ReportCopies:
		return "copies of results: counted by " + p.view.Name(core.NodeID(b.ReportCopies.GetNode()))
	case *wire.Command_MoveAddress:
		return fmt.Sprintf("address: %s is at %s", p.view.Name(core.NodeID(c.Proposer)), cmp.Or(b.MoveAddress.GetTo(), "no fallback"))
	case *wire.Command_Deed:
		return b.Deed.Subject + ": " + b.Deed.Text
	case *wire.Command_Note:
		return fmt.Sprintf("note: %s", b.Note.Text)
	case *wire.Command_ChangeStateMachine:
		return stateMachineText(b.ChangeStateMachine)
	case *wire.Command_SetVoters:
		return fmt.Sprintf("voters: %d shall vote", b.SetVoters.Target)
	case *wire.Command_SetVote:
		return fmt.Sprintf("voters: %s is %s", p.view.Name(core.NodeID(b.SetVote.Node)), directory.Vote(b.SetVote.Vote))
	case *wire.Command_RaiseFeatures:
		if b.RaiseFeatures.Force {
			return fmt.Sprintf("features: level %d, which older members must be upgraded to follow", b.RaiseFeatures.To)
		}
		return fmt.Sprintf("features: every member has level %d", b.RaiseFeatures.To)
	case *wire.Command_Offer:
		return p.view.Name(core.NodeID(b.Offer.Node)) + " runs " + OfferText(b.Offer)
	case *wire.Command_Forget:
		return "forget " + p.view.Name(core.NodeID(b.Forget.Node))
	}
	if text := keyText(c) + scheduleText(c) + valueText(c) + p.lockText(c); text != "" {
		return text
	}
	if text := p.admissionText(c); text != "" {
		return text
	}
	return p.taskText(c)
}

// taskText describes a command about a task. For any other command it returns "unknown".
func (p *Part) taskText(c *wire.Command) string {
	switch b := c.Body.(type) {
	case *wire.Command_Submit:
		return fmt.Sprintf("submit %s: %s", taskIDText(b.Submit.Task), specText(b.Submit.Spec))
	case *wire.Command_Assign:
		return fmt.Sprintf("assign %s attempt %d to %s", taskIDText(b.Assign.Task), b.Assign.Attempt, p.view.Name(core.NodeID(b.Assign.Node)))
	case *wire.Command_Finish:
		return fmt.Sprintf("finish %s: %s", taskIDText(b.Finish.Task), resultText(b.Finish.Result))
	case *wire.Command_Requeue:
		return fmt.Sprintf("requeue %s: %s", taskIDText(b.Requeue.Task), b.Requeue.Reason)
	case *wire.Command_ResumeAttempt:
		return fmt.Sprintf("resume %s: its machine is back", taskIDText(b.ResumeAttempt.Task))
	case *wire.Command_Cancel:
		return fmt.Sprintf("cancel %s by %s", taskIDText(b.Cancel.Task), b.Cancel.By)
	case *wire.Command_Release:
		return "let tasks begin whose time has come"
	case *wire.Command_DeleteTask:
		return "delete " + taskIDText(b.DeleteTask.Task)
	case *wire.Command_Expire:
		return fmt.Sprintf("expire %d records", len(b.Expire.Tasks))
	}
	return "unknown"
}

// resultText describes how an attempt ended. Only a success is "exit 0".
func resultText(r *wire.Result) string {
	switch {
	case r == nil:
		return "no result"
	case r.Exit != 0:
		return fmt.Sprintf("exit %d", r.Exit)
	case r.TimedOut:
		return "timed out"
	}
	return ledger.Ending(r)
}

// taskIDText formats a task ID, or returns "?" if b is not one.
func taskIDText(b []byte) string {
	if len(b) != len(core.TaskID{}) {
		return "?"
	}
	return core.TaskID(b).String()
}

// specText returns what a spec runs: a command line, or a named task and its arguments.
func specText(spec *wire.Spec) string {
	if len(spec.GetArgv()) > 0 {
		return strings.Join(spec.Argv, " ")
	}
	return strings.Join(append([]string{spec.GetName()}, spec.GetArgs()...), " ")
}

// rowNames returns the names of rows, separated by spaces.
func rowNames(rows []*wire.Row) string {
	names := make([]string, len(rows))
	for i, r := range rows {
		names[i] = r.Name
	}
	return strings.Join(names, " ")
}

// keyText describes a command about datagram keys, or returns "".
func keyText(c *wire.Command) string {
	switch b := c.Body.(type) {
	case *wire.Command_RotateKey:
		return fmt.Sprintf("key %d for datagrams, for %d members: %s", b.RotateKey.Generation, len(b.RotateKey.Wraps), b.RotateKey.Why)
	case *wire.Command_WrapKey:
		return fmt.Sprintf("key %d for datagrams, for %d more members", b.WrapKey.Generation, len(b.WrapKey.Wraps))
	}
	return ""
}

// valueText describes a command about a value without showing the value, or returns "".
func valueText(c *wire.Command) string {
	switch v := c.GetSetValue(); {
	case v == nil:
		return ""
	case v.Unset:
		return "unset " + v.Key
	case v.Generation != 0:
		return "set " + v.Key + ": a secret"
	default:
		return fmt.Sprintf("set %s: %d bytes", v.Key, len(v.Value))
	}
}

// stateMachineText describes a command about a state machine without showing its data.
func stateMachineText(c *wire.ChangeStateMachine) string {
	text := fmt.Sprintf("%d bytes of commands", len(c.GetBatch().GetData()))
	if part := c.GetCheckpoint(); part != nil {
		text = fmt.Sprintf("%d of %d bytes of a checkpoint", part.Offset+uint64(len(part.Data)), part.Size)
	} else if c.GetDelete() {
		text = "delete"
	} else if c.GetFailure().GetText() != "" {
		text = "a replica reports: " + c.GetFailure().Text
	} else if c.GetFailure() != nil {
		text = "a replica runs again"
	}
	return "state machine " + c.GetName() + ": " + text
}

// scheduleText describes a command about a schedule, or returns "".
func scheduleText(c *wire.Command) string {
	switch b := c.Body.(type) {
	case *wire.Command_SetSchedule:
		sc := b.SetSchedule.GetSchedule()
		return fmt.Sprintf("schedule %s: %s%s", sc.GetName(), sc.GetCron(), sc.GetEvent())
	case *wire.Command_ChangeSchedules:
		return fmt.Sprintf("schedules: set %d, remove %d", len(b.ChangeSchedules.GetSet()), len(b.ChangeSchedules.GetDrop()))
	case *wire.Command_DropSchedule:
		return fmt.Sprintf("schedule %s: remove", b.DropSchedule.Name)
	case *wire.Command_PauseSchedule:
		if b.PauseSchedule.On {
			return fmt.Sprintf("schedule %s: pause", b.PauseSchedule.Name)
		}
		return fmt.Sprintf("schedule %s: resume", b.PauseSchedule.Name)
	case *wire.Command_Fire:
		if b.Fire.Overdue {
			return fmt.Sprintf("schedule %s: overdue", b.Fire.Name)
		}
		if b.Fire.Rewind {
			return fmt.Sprintf("schedule %s: rewind", b.Fire.Name)
		}
		if len(b.Fire.Task) > 0 {
			return fmt.Sprintf("schedule %s: run now as %s", b.Fire.Name, taskIDText(b.Fire.Task))
		}
		return fmt.Sprintf("schedule %s: due at %d", b.Fire.Name, b.Fire.AtNanos/1e9)
	}
	return ""
}

// lockText describes a command about a lock, or returns "".
func (p *Part) lockText(c *wire.Command) string {
	switch b := c.Body.(type) {
	case *wire.Command_AcquireLock:
		return fmt.Sprintf("lock %s for session %x, behind %s", b.AcquireLock.Name, b.AcquireLock.Session, p.view.Name(core.NodeID(b.AcquireLock.Node)))
	case *wire.Command_WantLock:
		return fmt.Sprintf("lock %s: %s cannot serve it: %s", b.WantLock.Name, p.view.Name(core.NodeID(b.WantLock.Node)), b.WantLock.Reason)
	case *wire.Command_SetLockReady:
		return fmt.Sprintf("lock %s: %s is ready: %v", b.SetLockReady.Name, p.view.Name(core.NodeID(b.SetLockReady.Node)), b.SetLockReady.Ready)
	case *wire.Command_MoveLock:
		if b.MoveLock.Forget {
			return "forget lock " + b.MoveLock.Name
		}
		return fmt.Sprintf("move lock %s to %s", b.MoveLock.Name, p.view.Name(core.NodeID(b.MoveLock.Node)))
	case *wire.Command_ReleaseLock:
		if b.ReleaseLock.Lost {
			return fmt.Sprintf("unlock session %x, whose lease is over", b.ReleaseLock.Session)
		}
		return fmt.Sprintf("unlock session %x", b.ReleaseLock.Session)
	}
	return ""
}

// admissionText describes a command about tokens or certificates, or returns "".
func (p *Part) admissionText(c *wire.Command) string {
	switch b := c.Body.(type) {
	case *wire.Command_CreateToken:
		return fmt.Sprintf("token %x made", b.CreateToken.Id)
	case *wire.Command_RevokeToken:
		return fmt.Sprintf("token %x revoked", b.RevokeToken.Id)
	case *wire.Command_Admit:
		return fmt.Sprintf("%s (%v) asks to be let in, by token %x", b.Admit.Name, core.NodeID(b.Admit.Node), b.Admit.Token)
	case *wire.Command_Certify:
		return "certificate of " + p.view.Name(core.NodeID(b.Certify.Node)) + " until " + core.Stamp(b.Certify.UntilNanos)
	case *wire.Command_Recertify:
		return "further certificate asked for by " + p.view.Name(core.NodeID(b.Recertify.Node))
	case *wire.Command_Entrust:
		if len(b.Entrust.Sealed) == 0 {
			return "authority's key taken from " + p.view.Name(core.NodeID(b.Entrust.Node))
		}
		return "authority's key sealed for " + p.view.Name(core.NodeID(b.Entrust.Node))
	}
	return ""
}

// confText describes a change of the Raft configuration.
func (p *Part) confText(e *raftpb.Entry) string {
	var v2 *raftpb.ConfChangeV2
	if e.GetType() == raftpb.EntryConfChange {
		cc := &raftpb.ConfChange{}
		if wire.Unmarshal(e.Data, cc) != nil {
			return "voters: unreadable"
		}
		v2 = cc.AsV2()
	} else {
		v2 = &raftpb.ConfChangeV2{}
		if wire.Unmarshal(e.Data, v2) != nil {
			return "voters: unreadable"
		}
	}
	if len(v2.Changes) == 0 {
		return "voters: leave the joint change"
	}
	parts := make([]string, len(v2.Changes))
	for i, c := range v2.Changes {
		parts[i] = confVerb(c.GetType()) + " " + p.raftName(core.RaftID(c.GetNodeId()))
	}
	return "voters: " + strings.Join(parts, ", ")
}

func confVerb(t raftpb.ConfChangeType) string {
	switch t {
	case raftpb.ConfChangeAddNode:
		return "add"
	case raftpb.ConfChangeRemoveNode:
		return "remove"
	case raftpb.ConfChangeAddLearnerNode:
		return "add learner"
	}
	return "update"
}

// raftName returns the name of the member with a Raft ID, or the ID as text if it is unknown.
func (p *Part) raftName(raft core.RaftID) string {
	if id, ok := p.view.NodeOf(raft); ok {
		return p.view.Name(id)
	}
	return raft.String()
}

// OfferText describes what a member runs. The text continues "NAME runs ".
func OfferText(o *wire.Offer) string {
	words := []string{}
	if o.Free {
		words = append(words, "any command")
	}
	for _, d := range o.Tasks {
		words = append(words, d.Name)
	}
	if len(words) == 0 {
		words = append(words, "nothing")
	}
	text := strings.Join(words, ", ")
	for _, u := range o.Unable {
		text += "; " + UnableText(u)
	}
	if len(o.UnknownUsers) > 0 {
		text += "; no commands of " + strings.Join(o.UnknownUsers, ", ")
	}
	return text
}

// UnableText describes what a member cannot run, and why. The text continues "NAME ".
func UnableText(u *wire.Unable) string {
	words := []string{}
	if u.GetFree() {
		words = append(words, "any command")
	}
	return "cannot run " + strings.Join(append(words, u.GetTasks()...), ", ") + ": " + u.GetWhy()
}
