package combine

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/locktable"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// This file draws the commands that users ask for.

// by signs a command as the node of a user does.
func by(user string, ownersOnly bool, c *wire.Command) *wire.Command {
	c.User, c.Admin, c.OwnersOnly = user, user == "root", ownersOnly
	return c
}

func (w *world) byAnyone(c *wire.Command) *wire.Command {
	user := OneOf(w.Generator, w.Users...)
	return by(user, user != "root" && w.Chance(10), c)
}

func submitCommand(c *wire.Submit) *wire.Command {
	return &wire.Command{Body: &wire.Command_Submit{Submit: c}}
}

func cancelCommand(task []byte) *wire.Command {
	return &wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: task}}}
}

func dropCommand(schedule string) *wire.Command {
	return &wire.Command{Body: &wire.Command_DropSchedule{DropSchedule: &wire.DropSchedule{Name: schedule}}}
}

func (w *world) newID() []byte {
	id := w.RandomID()
	if w.Chance(w.counted) {
		id = w.CountedID()
	}
	if w.Chance(w.counted) && w.Chance(10) {
		id = ledger.FollowUpID(id)
	}
	return id[:]
}

// runnable makes the checks of a node before it proposes a spec.
func (w *world) runnable(s *wire.Spec) bool {
	meant := func(m *wire.Agreed) bool { return ledger.MeantFor(s, m.Row) }
	return w.state.Hopeless(s) == nil && slices.ContainsFunc(w.directory(), meant)
}

func (w *world) drawTaskRequest() *wire.Command {
	id := w.RecentTask()
	switch w.Rand.IntN(10) {
	case 0, 1:
		c := cancelCommand(id[:])
		t, _ := w.state.Task(id)
		if t.GetSpec().GetAll() && t.N == 0 && w.state.Features() >= core.FeaturesStopTurns {
			c.GetCancel().QueuedOnly = w.Chance(50)
		}
		return w.byAnyone(c)
	case 2:
		return w.byAnyone(&wire.Command{Body: &wire.Command_DeleteTask{DeleteTask: &wire.DeleteTask{Task: id[:]}}})
	case 3:
		t, known := w.state.Task(id)
		if !known {
			return nil
		}
		if array := w.lastEndedArray(); array != nil && w.Chance(25) { // only an array can have a repetition
			t = array
		}
		spec, fault := tasks.RetrySpec(t)
		if fault != nil {
			return nil
		}
		if spec.Array > 0 && t.Schedule == "" && w.state.Features() >= core.FeaturesRepetitions {
			spec.Repetition = !spec.Once
		}
		return w.retry(t, spec)
	}
	spec := w.Spec()
	w.addSource(spec)
	if len(spec.Argv) > 0 && spec.Place == nil && w.Chance(20) { // it shares its name with a schedule
		spec.Name = w.ScheduleName()
		spec.Argv[0] = "/bin/" + OneOf(w.Generator, spec.Name, "other")
	}
	if w.state.Features() < core.FeaturesLineWeights { // as the node does
		spec.LineWeights = nil
	}
	if w.state.Features() < core.FeaturesLineSizes { // as the node does
		spec.LineSizes = nil
	}
	if ledger.CheckRolloutLevel(spec, w.state.Features()) != nil { // the node refuses it
		spec.Turns = nil
		spec.Exclusive = ""
	}
	if w.state.Features() < core.FeaturesRequired { // as the node does
		spec.Required = nil
	}
	return w.submit(spec, "")
}

// retry returns the submit of a retry of t. It may have been planned without knowledge of other retries.
func (w *world) retry(t *wire.Task, spec *wire.Spec) *wire.Command {
	if w.state.Features() < core.FeaturesPipelines { // as the node does
		return w.submit(ledger.WithoutRetryLink(spec), t.Schedule)
	}
	original := ledger.OriginalOf(t)
	spec.Retry = &wire.Retry{Of: t.Id, Original: original[:], ByOwnerOrAdmin: t.Order%2 == 0}
	c := w.submit(spec, t.Schedule)
	if c != nil && spec.Retry.ByOwnerOrAdmin {
		c.GetSubmit().NoRetryAfter = t.Order
	}
	return c
}

// addSource has a task with a directory take the results of the first task that it waits for.
func (w *world) addSource(spec *wire.Spec) {
	if len(spec.After) == 0 || spec.Files == nil || spec.Place != nil || w.state.Features() < core.FeaturesPipelines {
		return
	}
	spec.From = []*wire.Source{{Task: spec.After[0], Original: spec.After[0], Element: uint32(len(spec.After) - 1), Path: spec.Key}}
	spec.Follows = spec.After
}

// lastEndedArray returns the latest list or array among the tasks that have ended recently, or nil.
func (w *world) lastEndedArray() *wire.Task {
	const recent = 20
	for _, t := range slices.Backward(w.state.Recent(recent)) {
		if t.Spec.Array > 0 {
			return t
		}
	}
	return nil
}

func (w *world) submit(s *wire.Spec, schedule string) *wire.Command {
	if !w.runnable(s) {
		return nil
	}
	c := &wire.Submit{Task: w.newID(), Spec: w.state.AtMostOnce(s), Schedule: schedule, AbsentAt: w.state.Applied()}
	c.NameGiven = w.state.Features() >= core.FeaturesUsersApart && w.Chance(20)
	for _, id := range s.AfterEnded {
		if w.state.Archived(core.TaskID(id)) {
			c.Met = append(c.Met, id)
		}
	}
	return by(s.By, s.OwnersOnly, submitCommand(c))
}

// definition draws a schedule that a node would propose, or returns nil.
func (w *world) definition() *wire.SetSchedule {
	for range 10 {
		if sc := w.Schedule(); w.runnable(sc.Spec) {
			return &wire.SetSchedule{Schedule: sc, Replace: w.Chance(80)}
		}
	}
	return nil
}

func (w *world) drawScheduleRequest() *wire.Command {
	name := w.ScheduleName()
	switch w.Rand.IntN(10) {
	case 0:
		return w.byAnyone(dropCommand(name))
	case 1:
		return w.byAnyone(&wire.Command{Body: &wire.Command_PauseSchedule{PauseSchedule: &wire.PauseSchedule{Name: name, On: w.Chance(30)}}})
	case 2, 3, 4, 5:
		return w.byAnyone(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: name, Task: w.newID()}}})
	}
	set := w.definition()
	if set == nil {
		return nil
	}
	spec := set.Schedule.Spec
	if w.Chance(70) {
		return by(spec.By, spec.OwnersOnly, &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: set}})
	}
	// A file of schedules often has several that differ only in their names.
	twin := &wire.Schedule{Name: w.ScheduleName(), Event: set.Schedule.Event, Cron: set.Schedule.Cron, Overlap: set.Schedule.Overlap, CatchUp: set.Schedule.CatchUp, Spec: spec}
	changes := &wire.ChangeSchedules{Drop: []string{name}, Set: []*wire.SetSchedule{set, {Schedule: twin, Replace: true}}}
	return by(spec.By, spec.OwnersOnly, &wire.Command{Body: &wire.Command_ChangeSchedules{ChangeSchedules: changes}})
}

func (w *world) addBulkySchedules() *wire.Command {
	w.bulky--
	set := &wire.SetSchedule{Schedule: w.BulkySchedule(fmt.Sprint("bulky", w.bulky), w.longEvents)}
	return by("root", false, &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: set}})
}

// drawValueRequest draws a change to a value, a secret or the state machine of a program, or a note.
func (w *world) drawValueRequest() *wire.Command {
	data := []byte{byte(w.Rand.IntN(3))}
	if w.Chance(w.Large) {
		data = make([]byte, valuetable.MaxValueBytes)
	}
	switch w.Rand.IntN(8) {
	case 0:
		return w.byAnyone(&wire.Command{Body: &wire.Command_Note{Note: &wire.Note{Text: data}}})
	case 1, 2, 3:
		return w.byAnyone(&wire.Command{Body: &wire.Command_ChangeStateMachine{ChangeStateMachine: w.stateMachineChange(data)}})
	}
	set := &wire.SetValue{Key: OneOf(w.Generator, ValueKey, ValueKey, "other"), Value: data, Unset: w.Chance(15), IfAbsent: w.Chance(10)}
	if w.Chance(15) {
		set.Generation = w.state.Authority().DatagramKey().GetGeneration()
	}
	if w.Chance(10) {
		set.IfIndex = w.state.Applied()
	}
	return w.byAnyone(&wire.Command{Body: &wire.Command_SetValue{SetValue: set}})
}

func (w *world) stateMachineChange(data []byte) *wire.ChangeStateMachine {
	c := &wire.ChangeStateMachine{Name: "counter"}
	writer, version := uint64(1+w.Rand.IntN(2)), uint32(w.Rand.IntN(2))
	switch w.Rand.IntN(10) {
	case 0:
		c.Change = &wire.ChangeStateMachine_Delete{Delete: true}
	case 1:
		c.Change = &wire.ChangeStateMachine_Failure{Failure: &wire.ReplicaFailure{Text: "broken", Stopped: w.Chance(50)}}
	case 2, 3, 4, 5:
		m := ledger.StateMachines(w.state).Summary(c.Name)
		size := uint64(len(data))
		c.Change = &wire.ChangeStateMachine_Checkpoint{Checkpoint: &wire.Checkpoint{
			Writer: writer, History: m.History, Position: m.Position, Version: version, Rewrite: w.Chance(20),
			Size: OneOf(w.Generator, size, 2*size), Offset: OneOf(w.Generator, 0, 0, size), Data: data,
		}}
	default:
		c.Change = &wire.ChangeStateMachine_Batch{Batch: &wire.Batch{Writer: writer, Number: w.serial + 1, Data: data, Version: version}}
	}
	return c
}

func (w *world) drawLockRequest() *wire.Command {
	node := OneOf(w.Generator, w.state.Directory().Members()...).Row.Id
	l := OneOf(w.Generator, w.state.Locks().All()...)
	switch n := w.Rand.IntN(12); {
	case n < 4 || l == nil:
		session := w.RandomID()
		c := &wire.AcquireLock{Name: OneOf(w.Generator, "l", "l", "m"), Session: session[:], Node: node, Wait: w.Chance(80), Shared: w.Chance(25)}
		if !c.Shared && w.Chance(60) {
			c.Service = &wire.LockService{NeedsReady: w.Chance(50)}
		}
		return w.byAnyone(&wire.Command{Body: &wire.Command_AcquireLock{AcquireLock: c}})
	case n < 9 && len(l.Sessions) > 0:
		return releaseCommand(OneOf(w.Generator, l.Sessions[0], OneOf(w.Generator, l.Sessions...)), w.Chance(40))
	case n < 11 && w.Chance(20):
		return &wire.Command{Body: &wire.Command_WantLock{WantLock: &wire.WantLock{Name: l.Name, Node: node, Reason: "no carrier"}}}
	case n < 11:
		c := &wire.SetLockReady{Name: l.Name, Node: node, Fence: locktable.Holder(l).GetFence(), Ready: w.Chance(75)}
		return &wire.Command{Body: &wire.Command_SetLockReady{SetLockReady: c}}
	}
	c := &wire.MoveLock{Name: l.Name, Node: node, Force: w.Chance(40), Forget: w.Chance(20)}
	return by("root", false, &wire.Command{Body: &wire.Command_MoveLock{MoveLock: c}})
}

func releaseCommand(x *wire.LockSession, lost bool) *wire.Command {
	return &wire.Command{Body: &wire.Command_ReleaseLock{ReleaseLock: &wire.ReleaseLock{Session: x.Session, Node: x.Node, Lost: lost}}}
}
