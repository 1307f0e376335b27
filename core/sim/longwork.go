package sim

import (
	"fmt"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// This file is the work of clients that outlasts their requests: schedules,
// rolling runs, and tasks with a line for each element.

const (
	// resumeEvery is how often, in quiet times, leftover drains and schedules are ended.
	resumeEvery = 2 * time.Second
	// crowdSchedule begins the names of the clients' schedules.
	crowdSchedule = "often-"
)

// longWork returns a request for such work now and then, and else nil.
func (c *crowd) longWork() node.Request {
	dice := c.luck.IntN(200)
	switch {
	case c.calm || dice > 4:
		return nil
	case dice == 0:
		spec := &wire.Spec{
			Name: "rolling", Argv: []string{Work, "100ms"}, All: true, Once: true, SkipDown: true, Parallel: uint32(1 + c.luck.IntN(2)),
			TimeLimitNanos: int64(20 * time.Second), Turns: &wire.Turns{Check: []string{Work, "50ms"}},
		}
		return tasks.Submit{Task: c.w.mintTask(), Spec: spec}
	case dice <= 2:
		spec := &wire.Spec{
			Name: "each", Argv: []string{Work, "10ms"}, Array: uint32(2 + c.luck.IntN(20)), Items: &wire.Blob{Id: make([]byte, 32), Size: 9}, MaxFailures: -1,
		}
		return tasks.Submit{Task: c.w.mintTask(), Spec: spec}
	}
	name := fmt.Sprint(crowdSchedule, c.luck.IntN(2))
	sc := &wire.Schedule{
		Name: name, Cron: fmt.Sprintf("@every %ds", 2+c.luck.IntN(4)), Spec: &wire.Spec{Name: name, Argv: []string{Work, "50ms"}},
		Overlap: []string{ledger.OverlapAllow, ledger.OverlapSkip, ledger.OverlapQueue}[c.luck.IntN(3)],
		CatchUp: []string{ledger.CatchUpSkip, ledger.CatchUpOnce}[c.luck.IntN(2)],
	}
	return tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc, Replace: true}}}}
}

// inTurn reports whether a member is drained by a rolling run that goes on.
func (c *crowd) inTurn(m *wire.Agreed) bool {
	if len(m.Turn) != len(core.TaskID{}) {
		return false
	}
	t := c.w.referee.task(core.TaskID(m.Turn))
	return t != nil && !ledger.IsFinal(t.Status)
}

// dropSchedules removes the clients' schedules once they begin nothing new, and has
// the run wait for the tasks that those made. No time may have made two.
func (c *crowd) dropSchedules() {
	if !c.closed {
		return
	}
	for i, sc := range c.w.referee.ledger.Schedules() {
		client := -1 - i
		if !strings.HasPrefix(sc.Name, crowdSchedule) && !isCombined(sc.Name) || c.doing[client] != "" {
			continue
		}
		made := map[int64]bool{}
		for _, t := range c.w.referee.ledger.Tasks() {
			if t.Schedule != sc.Name {
				continue
			}
			if t.DueNanos != 0 && made[t.DueNanos] {
				c.w.fail("a time of a schedule makes one task", "%s has made a second one for %d", sc.Name, t.DueNanos)
			}
			made[t.DueNanos] = true
			c.tasks = append(c.tasks, core.TaskID(t.Id))
		}
		c.doing[client] = "removal of " + sc.Name
		c.insist(client, tasks.ChangeSchedule{Command: &wire.Command{Admin: ledger.Closed(sc.Spec), Body: &wire.Command_DropSchedule{DropSchedule: &wire.DropSchedule{Name: sc.Name}}}})
	}
}
