package fakenode

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// keepBook begins a ledger of a cluster that can do whatever this hb can.
func (f *Node) keepBook() {
	if f.book != nil {
		return
	}
	f.book = ledger.New(core.ClusterID{0xab}, "lab")
	row := &wire.Row{Id: 1, Name: "a", Instance: 1, Features: uint32(core.FeaturesNow)}
	f.book.Apply(1, &wire.Entry{Commands: []*wire.Command{
		{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{row}}}},
		{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}},
	}})
}

// schedules answers from a ledger of the fake's own.
func (f *Node) schedules(q tasks.ListSchedules) any {
	f.keepBook()
	if q.Name == "" {
		return tasks.SchedulesView{Schedules: f.book.Schedules()}
	}
	sc, ok := f.book.Schedule(q.Name)
	if !ok {
		return core.Faultf(core.CodeUnheard, "there is no schedule %q", q.Name)
	}
	return tasks.SchedulesView{Schedules: []*wire.Schedule{sc}}
}

func (f *Node) changeSchedule(q tasks.ChangeSchedule) any {
	if spec := q.Command.GetSetSchedule().GetSchedule().GetSpec(); spec != nil && len(spec.Argv) == 0 {
		return core.Faultf(core.CodeUnheard, "no member defines a task named %q", spec.Name)
	}
	f.keepBook()
	if q.Dry && q.Command.GetChangeSchedules() != nil {
		if refused := ledger.JudgeChanges(f.book, q.Command); refused != nil {
			return refused.Fault()
		}
		return tasks.ScheduleChange{Atomic: true}
	}
	if q.Dry {
		set := q.Command.GetSetSchedule()
		what, refused := f.book.Changes(set)
		if refused != nil {
			return refused.Fault()
		}
		return tasks.ScheduleChange{What: what, Schedule: set.Schedule}
	}
	o := f.book.Apply(f.book.Applied()+1, &wire.Entry{WallNanos: instant, Commands: []*wire.Command{q.Command}})[0]
	switch {
	case o.Verdict != nil:
		return o.Fault()
	case o.Task != nil:
		return tasks.Submitted{Task: core.TaskID(o.Task.Id), Index: f.book.Applied()}
	}
	return nil
}
