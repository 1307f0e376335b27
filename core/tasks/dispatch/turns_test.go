package dispatch

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

// refuseElement has a member give back an element of task 1.
func (d *desk) refuseElement(n uint32) {
	id := ledger.ElementID(tid(1), n)
	open := ledger.OpenAttempt(ledger.OpenTask(d.state, id))
	d.do(Refused{Node: core.NodeID(open.Node), Task: id, Fence: core.Fence(open.Fence), Reason: "too little memory was left to start it"})
	d.settle()
}

func TestAMachineThatGivesItsElementBackKeepsItsTurn(t *testing.T) {
	d := stocked(t, "mem=16G", "mem=16G", "mem=16G")
	spec := d.needing("mem=7G")
	spec.All = true
	spec.Once = true
	spec.Among = []uint64{1, 2, 3}
	spec.Parallel = 2
	d.submit(1, spec)
	d.settle()
	d.reportRoom(4, 1) // another task has reserved some of what other programs leave
	d.refuseElement(1)
	if got := slices.Concat(d.elementsOn(1), d.elementsOn(3)); len(got) > 0 {
		t.Fatalf("while member 1 lacks memory, the elements %v are granted; want member 3 to wait for it", got)
	}
	d.reportRoom(16, 1)
	d.settle()
	if got := d.elementsOn(1); !slices.Equal(got, []uint32{1}) {
		t.Errorf("once it has room, member 1 has the elements %v, want 1", got)
	}
}

func TestAnElementThatIsGivenBackTwiceIsNotOvertaken(t *testing.T) {
	d := stocked(t, "mem=16G")
	spec := d.needing("mem=7G")
	spec.Array = 3
	spec.Parallel = 1
	d.submit(1, spec)
	d.settle()
	for range 2 {
		d.refuseElement(1)
	}
	d.wait(3 * time.Second)
	if got := d.elementsOn(1); !slices.Equal(got, []uint32{1}) {
		t.Errorf("after its pause, the elements %v are granted, want 1", got)
	}
}
