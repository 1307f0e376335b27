package dispatch

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/place"
	"hb/core/wire"
)

// crampedDesk leads web1, on which other programs leave 1 GiB, and web2, where task 9 has 4 of the 7 that they leave.
func crampedDesk(t *testing.T) *desk {
	d := stocked(t, "mem=16G", "mem=16G")
	d.after(fleet.LoadDelay)
	d.hasFree(1, 8, 1)
	d.hasFree(2, 8, 7)
	d.wantPlaced(9, d.needing("mem=4G"), 2)
	return d
}

// pass lets time pass in steps of a second, and applies what is proposed.
func (d *desk) pass(dt time.Duration) {
	for end := d.now.Add(dt); d.now < end; {
		d.after(time.Second)
		d.settle()
	}
}

func TestATaskWaitsForAMachineThatWillHaveItsMemory(t *testing.T) {
	for _, urgent := range []bool{false, true} {
		d := crampedDesk(t)
		spec := d.needing("mem=4G")
		spec.Urgent = urgent
		d.wantPlaced(1, spec, 0)
		d.pass(13 * time.Second)
		const want = "it waits up to 1m47s for web2, because other programs leave it too little memory on web1"
		if e := d.Explain(d.now, spec, tid(1)); !strings.HasSuffix(e.Waits, want) || e.Cause != core.CauseNoMemory {
			t.Errorf("it waits because %q (%s), want %q", e.Waits, e.Cause, want)
		}
		d.succeed(9)
		d.wantOn(1, 2)
		if a := ledger.OpenAttempt(d.task(1)); a.MemoryShort {
			t.Errorf("got %v, want no word of a shortage", a)
		}
	}
}

func TestTheWaitForARoomierMachineEnds(t *testing.T) {
	d := crampedDesk(t)
	d.wantPlaced(1, d.needing("mem=4G"), 0)
	d.pass(place.MemoryWait - time.Second)
	d.wantOn(1, 0)
	d.pass(time.Second)
	d.wantOn(1, 1)
	if a := ledger.OpenAttempt(d.task(1)); !a.MemoryShort || !strings.Contains(a.Why, "memory was short: other programs left 1G") {
		t.Errorf("got %v, want it to say that memory was short", a)
	}
}

func TestAListWaitsForARoomierMachineOnlyOnce(t *testing.T) {
	d := crampedDesk(t)
	spec := d.needing("mem=4G")
	spec.Array = 3
	d.add(1, spec)
	d.pass(place.MemoryWait)
	for range spec.Array {
		open := d.state.OpenOn(1)
		if len(open) != 1 {
			t.Fatalf("web1 has %d lines, want 1", len(open))
		}
		d.end(open[0], time.Second)
	}
}

func TestATaskDoesNotWaitIfNoSuitableMachineHasItsMemory(t *testing.T) {
	for name, set := range map[string]func(*desk, *wire.Spec){
		"too large for all": func(_ *desk, s *wire.Spec) { s.Need[0].Amount = 8 << 30 },
		"--on":              func(_ *desk, s *wire.Spec) { s.On = "web1" },
		"drained": func(d *desk, _ *wire.Spec) {
			d.apply(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 2, On: true}}})
		},
		"suspected": func(d *desk, _ *wire.Spec) { d.do(Lost{Node: 2}) },
	} {
		t.Run(name, func(t *testing.T) {
			d := crampedDesk(t)
			d.reportRoomOn(2, 7)
			spec := d.needing("mem=4G")
			set(d, spec)
			d.wantPlaced(1, spec, 1)
		})
	}
}

// reportRoomOn has a member report its room, without any attempts.
func (d *desk) reportRoomOn(node core.NodeID, gib uint64) {
	d.do(Held{Node: node, Instance: 1, Memory: &wire.MemoryRoom{TotalBytes: gib << 30}})
	d.settle()
}

func TestANewLeaderWaitsForReportsAndContinuesTheWait(t *testing.T) {
	d := crampedDesk(t)
	d.wall = func() int64 { return int64(d.now) }
	d.wantPlaced(1, d.needing("mem=4G"), 0)
	d.pass(time.Minute)
	d.do(Led{})
	d.settle()
	d.wantOn(1, 0)
	d.hasFree(1, 8, 1)
	d.wantOn(1, 0)
	d.hasFree(2, 8, 3) // the rest is what its task uses
	d.pass(time.Minute - time.Second)
	d.wantOn(1, 0)
	d.pass(2 * time.Second)
	d.wantOn(1, 1)
}

func TestANewLeaderDoubtsALoadThatShowsTooLittleMemory(t *testing.T) {
	for name, test := range map[string]struct {
		then    func(*desk)
		isShort bool
	}{
		"the runner has more":   {func(d *desk) { d.reportRoomOn(1, 7) }, false},
		"the runner agrees":     {func(d *desk) { d.reportRoomOn(1, 1) }, true},
		"a later load has more": {func(d *desk) { d.hasFree(1, 8, 7) }, false},
		"no report arrives":     {func(d *desk) { d.pass(fleet.LoadDelay) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			d := stocked(t, "mem=16G")
			d.do(Led{})
			d.hasFree(1, 8, 1)
			d.wantPlaced(1, d.needing("mem=4G"), 0)
			test.then(d)
			d.wantOn(1, 1)
			if got := ledger.OpenAttempt(d.task(1)).MemoryShort; got != test.isShort {
				t.Errorf("MemoryShort is %v, want %v", got, test.isShort)
			}
		})
	}
}

func TestAMemberThatNeverReportsGetsTasksAfterAll(t *testing.T) {
	d := crampedDesk(t)
	d.do(Led{})
	d.wantPlaced(1, d.needing("mem=8G"), 0)
	d.pass(fleet.ReportWait)
	if d.on(1) == 0 {
		t.Error("the task still waits, want it placed")
	}
}
