package sim

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/sim/combine"
	"hb/core/wire"
)

// combinerPause is the mean time between two requests of the combiner.
const combinerPause = 700 * time.Millisecond

// A combiner is a client whose tasks and schedules use all options together. It asks once, since
// many of its requests are rightly refused. The run waits for every task that was acknowledged.
type combiner struct {
	w *World
	g *combine.Generator
}

// startCombiner has a combiner work for as long as there are faults.
func (w *World) startCombiner() {
	blob := func() *wire.Blob { return &wire.Blob{Id: make([]byte, 32), Size: 1} }
	c := &combiner{w: w, g: &combine.Generator{Rand: w.chance("combiner"), Options: 15, Extremes: 5, Large: 2, Prompt: true}}
	c.g.Scene = combine.Scene{
		Commands: [][]string{{Work, "20ms"}, {Work, "200ms"}, {Work, "50ms", "exit=3"}},
		Hooks:    []string{Work},
		Need:     "gpu",
		Users:    []string{"root", "ann"},
		Files:    blob,
		Input:    blob,

		Environment: blob,

		Items: func(uint32) *wire.Blob { return blob() },
	}
	w.after(time.Second, c.next)
}

func (c *combiner) next() {
	w := c.w
	if w.crowd.calm {
		return
	}
	w.after(time.Duration(c.g.Rand.ExpFloat64()*float64(combinerPause)), c.next)
	if w.referee.ledger == nil {
		return
	}
	call := w.ask(combine.OneOf(c.g, w.hosts...), c.request(), func(call *Call) {
		if a, ok := call.Answer().(tasks.Submitted); ok {
			w.crowd.tasks = append(w.crowd.tasks, a.Task)
			c.g.Tasks = append(c.g.Tasks, a.Task)
		}
		if f := call.Fault(); f != nil && f.Code == core.CodeInternal {
			w.fail("clients get sensible answers", "%T: %s", call.Body, f)
		}
	})
	w.after(clientPatience, func() { w.leave(call) })
}

// request draws a task, a change to a schedule, or an event for schedules.
func (c *combiner) request() node.Request {
	g := c.g
	g.Now = int64(epoch + c.w.now)
	g.Members = nil
	for _, m := range c.w.referee.ledger.Directory().Members() {
		if m.State != directory.Left {
			g.Members = append(g.Members, m.Row)
		}
	}
	switch n := g.Rand.IntN(10); {
	case n == 0:
		return values.Set{Command: &wire.SetValue{Key: combine.ValueKey, Value: []byte{byte(g.Rand.Uint32())}}}
	case n == 1:
		id := c.w.mintTask()
		return tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: g.ScheduleName(), Task: id[:]}}}}
	case n <= 3:
		set := &wire.SetSchedule{Schedule: g.Schedule(), Replace: true}
		fitAnyLeader(set.Schedule.Spec, g.Need)
		return tasks.ChangeSchedule{Command: &wire.Command{Admin: ledger.Closed(set.Schedule.Spec), Body: &wire.Command_SetSchedule{SetSchedule: set}}}
	}
	spec := g.Spec()
	fitAnyLeader(spec, g.Need)
	if spec.OwnersOnly && spec.Key != "" { // such a key is its owner's alone, but the referee has one name space
		spec.Key += " of " + spec.By
	}
	return tasks.Submit{Task: c.w.mintTask(), Spec: spec, Admin: spec.Admin}
}

// fitAnyLeader lets a task for the leader need only one piece of a resource. Not every host has two,
// and the task would rightly wait for another leader.
func fitAnyLeader(spec *wire.Spec, resource string) {
	for _, need := range spec.GetNeed() {
		if spec.On == ledger.OnLeader && need.Name == resource {
			need.Amount = 1
		}
	}
}

// isCombined reports whether a schedule is the combiner's.
func isCombined(schedule string) bool { return slices.Contains(combine.ScheduleNames(), schedule) }
