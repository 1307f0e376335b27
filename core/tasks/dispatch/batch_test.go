package dispatch

import (
	"slices"
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// elementsOn returns the numbers of the elements of task 1 that a member has.
func (d *desk) elementsOn(node uint64) (numbers []uint32) {
	for _, t := range d.state.Elements(tid(1)) {
		if ledger.OpenAttempt(t).GetNode() == node {
			numbers = append(numbers, t.N)
		}
	}
	return numbers
}

func (d *desk) endElement(n uint32, r *wire.Result) {
	id := ledger.ElementID(tid(1), n)
	t, _ := d.state.Task(id)
	d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: id[:], Fence: ledger.OpenAttempt(t).Fence, Result: r}}})
	d.settle()
}

func TestAHeldMemberGetsTheLastLineAfterItsPause(t *testing.T) {
	d := newCurrentDesk(t, 1, 1)
	spec := job()
	spec.Array = 9
	d.place(1, spec)
	d.endElement(d.elementsOn(2)[0], &wire.Result{Exit: 1})
	if got := d.elementsOn(2); len(got) > 0 {
		t.Fatalf("in its pause it has %v", got)
	}
	for range 15 {
		d.after(100 * time.Millisecond)
		d.settle()
	}
	if got := d.elementsOn(2); !slices.Equal(got, []uint32{9}) {
		t.Fatalf("after its pause it has %v", got)
	}
	d.endElement(9, &wire.Result{})
	if got := d.elementsOn(2); !slices.Equal(got, []uint32{3}) {
		t.Errorf("after a success it has %v", got)
	}
}

func TestARetryWaitsForTheOtherMembersOnlySoLong(t *testing.T) {
	d := newCurrentDesk(t, 1, 9)
	spec := job()
	spec.Array, spec.Avoid = 3, []uint64{2}
	d.place(1, spec)
	if at := d.place(2, job()); at != 2 {
		t.Errorf("another task is on %d", at)
	}
	for seconds := range 602 {
		if got := len(d.elementsOn(2)); seconds < 600 && got > 0 || seconds > 600 && got != 2 {
			t.Fatalf("after %d s, the avoided member has %d", seconds, got)
		}
		d.after(time.Second)
		d.settle()
	}
	d.do(Led{}) // a new leader sends all grants again
	if len(d.seen) == 0 {
		t.Fatal("no grant is sent, want some")
	}
	for _, f := range d.seen {
		if g, ok := f.(Grant); ok && len(g.Grant.Spec.Avoid) > 0 {
			t.Error("the runner is told whom the task avoids")
		}
	}
}

func TestAnUrgentTaskBesideTheSlotsLeavesThemFree(t *testing.T) {
	d := newCurrentDesk(t, 1)
	urgent := job()
	urgent.Urgent, urgent.Admin = true, true
	if got := []uint64{d.place(1, job()), d.place(2, urgent), d.place(3, job()), d.place(4, job())}; !slices.Equal(got, []uint64{1, 1, 0, 0}) {
		t.Fatalf("the tasks are on %v", got)
	}
	d.endWith(1, &wire.Result{})
	if d.on(3) != 1 || d.on(4) != 0 {
		t.Errorf("beside the urgent task, the others are on %d and %d", d.on(3), d.on(4))
	}
	d.endWith(2, &wire.Result{})
	if d.on(4) != 0 {
		t.Error("the end of the urgent task has freed a slot")
	}
}
