package dispatch

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/gate"
	"hb/core/wire"
)

// absentDesk leads two members with one slot and a third that is down. The first two have given back
// the lines of a list, whose files are on the awaited members.
func absentDesk(t *testing.T, awaited ...core.NodeID) *desk {
	d := newCurrentDesk(t, 1, 1, 1)
	d.apply(down(3, 1))
	d.after(time.Second)
	spec := listOf(5, 5, 5, 5, 5, 5)
	spec.Files = &wire.Blob{Id: make([]byte, 32), Size: 1 << 20}
	d.add(1, spec)
	for _, node := range []core.NodeID{1, 2} {
		line := d.state.OpenOn(node)[0]
		d.do(Refused{Node: node, Task: core.TaskID(line.Id), Fence: d.fenceOn(node), Reason: "no files", Awaits: awaited})
		d.settle()
	}
	return d
}

func (d *desk) grantsOpen() int { return len(d.state.OpenGrants()) }

func TestAListWhoseFilesAreAwayTakesNoSlotAndSaysWhy(t *testing.T) {
	d := absentDesk(t, 3)
	d.pass(2 * time.Minute)
	if n := d.grantsOpen(); n != 0 {
		t.Fatalf("%d lines have a slot, want none", n)
	}
	line, _ := d.state.Task(ledger.ElementID(tid(1), 6))
	want := "only on " + d.state.Directory().NameOf(3) + ", which is down"
	if got := d.Explain(d.now, line.Spec, core.TaskID(line.Id)).Waits; !strings.Contains(got, want) {
		t.Errorf("the line waits because %q, want %q", got, want)
	}
	d.add(2, job())
	if got := d.Stalled(); len(got) != 1 {
		t.Errorf("Stalled() = %v, want a line of the list", got)
	}
	if d.on(2) == 0 {
		t.Error("another task does not start")
	}
}

func TestAListWhoseFilesWereAwayGoesOn(t *testing.T) {
	for name, event := range map[string]func(*desk){
		"the member returns": func(d *desk) { d.boot(3, 2, 1) },
		"the member is forgotten": func(d *desk) {
			d.apply(&wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: 3, Instance: 1}}})
		},
		"time passes": func(d *desk) { d.pass(gate.AbsenceLife + ExpireEvery) },
	} {
		d := absentDesk(t, 3)
		event(d)
		d.settle()
		if len(d.linesOn(1)) != 1 || len(d.linesOn(2)) != 1 {
			t.Errorf("%s: the members have the lines %v and %v, want one each", name, d.linesOn(1), d.linesOn(2))
		}
	}
}

func TestAMemberThatOnlyTheRunnerTakesToBeDownHoldsNoListBack(t *testing.T) {
	for _, awaited := range [][]core.NodeID{{2}, {2, 3}, {99}} {
		if d := absentDesk(t, awaited...); d.grantsOpen() != 2 {
			t.Errorf("awaiting %v: %d lines have a slot, want 2", awaited, d.grantsOpen())
		}
	}
}

func TestAWorkerHoldsBackOnlyTheListsOfItsOwnPool(t *testing.T) {
	for pool, want := range map[string]bool{"spot": true, "": false} {
		d := pooledWith(t, core.FeaturesNow, &wire.WorkerRights{Pool: "spot", AnyTask: true})
		d.join(2, 1, "cpus=1")
		d.join(3, 1, "cpus=1")
		d.apply(down(3, 1))
		d.add(1, &wire.Spec{Name: "job", Argv: []string{"job"}, Pool: pool, Array: 20})
		line := d.state.OpenOn(2)[0]
		d.do(Refused{Node: 2, Task: core.TaskID(line.Id), Fence: d.fenceOn(2), Reason: "no files", Awaits: []core.NodeID{3}})
		if got := d.gates.AwaitsFiles(line); got != want {
			t.Errorf("pool %q: the list waits: %v, want %v", pool, got, want)
		}
	}
}
