package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestADrainSkipsWaitingElementsOfSkipDown(t *testing.T) {
	for _, c := range []struct {
		level    core.Features
		skipDown bool
		want     string
	}{{core.FeaturesNow, true, Succeeded}, {core.FeaturesNow, false, Running}, {core.FeaturesKeepGoing - 1, true, Running}} {
		b := newBook(t)
		b.up(3)
		b.features = c.level
		s := spec("rotate")
		s.All, s.SkipDown = true, c.skipDown
		b.yes(submit(1, s))
		b.yes(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 3, On: true}}})
		for n, result := range []*wire.Result{{}, {Cancelled: true}} { // the second is evicted
			id, node := ElementID(tid(1), uint32(n+1)), uint64(n+1)
			o := b.yes(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: id[:], Attempt: 1, Node: node, Instance: 1}}})
			b.yes(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: node, On: true, Evict: true}}})
			b.yes(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: id[:], Fence: uint64(o.Fence), Result: result}}})
		}
		if p := b.task(1); p.Status != c.want || c.want == Succeeded && len(p.Missing) != 2 {
			t.Errorf("%+v: %v", c, p)
		}
		if e, _ := b.Task(ElementID(tid(1), 3)); (ReasonCause(e) == core.CauseSkipped) != (c.want == Succeeded) {
			t.Errorf("%+v: the drained member's element has the cause %q", c, ReasonCause(e))
		}
	}
}

func TestAnEditedIntervalKeepsItsRhythm(t *testing.T) {
	for line, keeps := range map[string]bool{"@every 1h": true, "@every 60m": true, "@every 2h": false, "@hourly": false} {
		b := newBook(t)
		b.up(1)
		b.features = core.FeaturesNow
		first, second := schedule("s", spec("one")), schedule("s", spec("two"))
		first.Cron, second.Cron = "@every 1h", line
		b.scheduled(first)
		before, _ := b.Schedule("s")
		b.yes(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: second, Replace: true}}})
		if after, _ := b.Schedule("s"); (after.LastNanos == before.LastNanos) != keeps {
			t.Errorf("%s: it counts from %d, and did from %d", line, after.LastNanos, before.LastNanos)
		}
	}
}
