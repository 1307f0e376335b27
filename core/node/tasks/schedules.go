package tasks

import (
	"cmp"
	"fmt"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/tasks/timetable"
	"hb/core/text/cron"
	"hb/core/wire"
)

// carryTimetable carries out one effect of the timetable.
func (n *Part) carryTimetable(f timetable.Effect) {
	if f.Note != "" {
		n.out.Log(true, f.Note)
	}
	if f.Propose != nil && n.view.Leading() {
		n.commit.Enqueue(f.Propose)
	}
}

// isScheduling says whether a command may change what is due.
func isScheduling(c *wire.Command) bool {
	return c.GetSetSchedule() != nil || c.GetDropSchedule() != nil || c.GetPauseSchedule() != nil || c.GetFire() != nil
}

// listSchedules answers with all, or with one.
func (n *Part) listSchedules(id uint64, q ListSchedules) {
	if q.Name == "" {
		n.clients.Reply(id, SchedulesView{Schedules: n.view.Ledger().Schedules()})
		return
	}
	n.commit.ReadFor(id, func() {
		if sc, known := n.view.Ledger().Schedule(q.Name); known {
			n.clients.Reply(id, SchedulesView{Schedules: []*wire.Schedule{sc}})
			return
		}
		n.clients.Reply(id, core.Faultf(core.CodeUnheard, "there is no schedule %q", q.Name).WithHint("hb schedule list lists them"))
	})
}

// changeSchedule puts a command in the log.
func (n *Part) changeSchedule(id uint64, q ChangeSchedule) {
	if err := wire.CheckText(q.Command); err != nil || !isScheduling(q.Command) {
		n.clients.Reply(id, core.Faultf(core.CodeBadInput, "the schedule's %v", err))
		return
	}
	if set := q.Command.GetSetSchedule(); set.GetSchedule().GetSpec() != nil {
		if f := cmp.Or(n.unknownSchedule(set.Schedule), n.readable(set.Schedule)); f != nil {
			n.clients.Reply(id, f)
			return
		}
		n.runnable(id, set.Schedule.Spec, func(spec *wire.Spec) {
			set.Schedule.Spec = spec
			n.proposeSchedule(id, q)
		})
		return
	}
	if sc, known := n.view.Ledger().Schedule(q.Command.GetFire().GetName()); known { // by hand
		n.runnable(id, sc.Spec, func(*wire.Spec) { n.proposeSchedule(id, q) })
		return
	}
	n.proposeSchedule(id, q)
}

// ScheduleChange is what a definition would change (ledger.ScheduleAdded and the like), and
// the definition as the log would have it.
type ScheduleChange struct {
	What     string
	Schedule *wire.Schedule
}

// replyChange tells what a definition would change.
func (n *Part) replyChange(id uint64, set *wire.SetSchedule) {
	what, refused := n.view.Ledger().Changes(set)
	if refused != nil {
		n.clients.Reply(id, refused.Fault())
		return
	}
	n.clients.Reply(id, ScheduleChange{What: what, Schedule: set.Schedule})
}

// unknownSchedule refuses a schedule with something that members of an older hb would leave out.
func (n *Part) unknownSchedule(sc *wire.Schedule) *core.Fault {
	switch level := n.view.Ledger().Features(); {
	case strings.Contains(sc.Event, ":") && level < core.FeaturesDownDetails:
		return cluster.Unsupported("how to tell events by their details")
	case sc.WithinNanos != 0 && level < core.FeaturesWithin:
		return cluster.Unsupported("how late a schedule is made good")
	case ledger.NeedsJobState(sc) && level < core.FeaturesJobState:
		return cluster.Unsupported("overdue and recovered schedules, and events for any job")
	case sc.Group != "" && level < core.FeaturesGroups:
		return cluster.Unsupported("groups of schedules")
	}
	return nil
}

// readable has a schedule's line read as every member can, as long as the cluster has
// members that know only the first way. A line that they cannot read at all is refused:
// one of them may lead, and would never make a task.
func (n *Part) readable(sc *wire.Schedule) *core.Fault {
	if sc.Cron == "" || n.view.Ledger().Features() >= core.FeaturesCronie {
		return nil
	}
	sc.Reading = uint32(cron.First)
	if _, err := cron.Parse(sc.Cron, sc.Zone, cron.First); err != nil {
		return cluster.Unsupported(fmt.Sprintf("how to read the cron line %q", sc.Cron))
	}
	return nil
}

func (n *Part) proposeSchedule(id uint64, q ChangeSchedule) {
	if q.Dry {
		n.commit.ReadFor(id, func() { n.replyChange(id, q.Command.GetSetSchedule()) })
		return
	}
	n.commit.ProposeFor(id, q.Command, func(a commit.Result) {
		if len(a.Task) != len(core.TaskID{}) {
			n.clients.Reply(id, nil)
			return
		}
		n.clients.Reply(id, Submitted{Task: core.TaskID(a.Task), Index: a.Fence.Index(), Node: a.Node, Name: n.view.Name(a.Node)})
	})
}

// ListSchedules is answered by a SchedulesView of what this node has applied,
// or, with a Name, of that one schedule, read linearizably.
type ListSchedules struct {
	request
	Name string
}

// SchedulesView is schedules by name.
type SchedulesView struct{ Schedules []*wire.Schedule }

// ChangeSchedule proposes a command about a schedule. It is answered by an
// empty Last once the log has it, a Fire by the Submitted of its task. With Dry a
// SetSchedule is only judged: the answer is a ScheduleChange.
type ChangeSchedule struct {
	request
	Command *wire.Command
	Dry     bool
}
