package dispatch

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// equippedDesk leads members 1 and 2 with eight slots each; 1 has two gpus, 2 has one.
func equippedDesk(t *testing.T) *desk {
	d := newDesk(t, 8, 8)
	d.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{
		levelled(1), levelled(2),
	}}}}, &wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	d.has(1, 2)
	d.has(2, 1)
	return d
}

func levelled(id uint64) *wire.Row {
	r := up(id, 1).GetMemberUp().Rows[0]
	r.Features = uint32(core.FeaturesNow)
	return r
}

func (d *desk) has(node, gpus uint64) {
	d.Helper()
	offer := &wire.Offer{Node: node, Free: true, Has: []*wire.Amount{{Name: "gpu", Amount: gpus}}}
	d.apply(&wire.Command{Proposer: node, Body: &wire.Command_Offer{Offer: offer}})
}

func gpus(n uint64) *wire.Spec {
	return &wire.Spec{Name: "train", Argv: []string{"train"}, Need: []*wire.Amount{{Name: "gpu", Amount: n}}}
}

func TestTasksGoWhereThereIsWhatTheyNeedAndTheOthersWait(t *testing.T) {
	d := equippedDesk(t)
	for n := 1; n <= 5; n++ {
		d.submit(n, gpus(1))
		d.settle()
	}
	out := map[uint64]int{}
	for n := 1; n <= 5; n++ {
		out[d.on(n)]++
	}
	if out[1] != 2 || out[2] != 1 || out[0] != 2 {
		t.Fatalf("by member: %v", out)
	}
	for _, f := range d.after(time.Minute) {
		if p, proposes := f.(Propose); proposes && p.Command.GetAssign() != nil {
			t.Errorf("there is no gpu, and it proposes %v", p.Command)
		}
	}
	if got := d.Explain(d.now, gpus(1), tid(5)).Waits; got != "needs 1 gpu: 2 of 2 gpu taken on web1, 1 of 1 gpu taken on web2" {
		t.Errorf("it waits because it %s", got)
	} else if cause := d.Explain(d.now, gpus(1), tid(5)).Cause; cause != "no-slot" {
		t.Errorf("%q has the cause %v", got, cause)
	}
	d.submit(6, &wire.Spec{Name: "plain", Argv: []string{"plain"}})
	if d.settle(); d.on(6) == 0 {
		t.Error("what needs no gpu waits for one")
	}
	for n := 1; n <= 5; n++ {
		if d.on(n) == 1 {
			d.apply(finish(n, d.fence(n), &wire.Result{}))
			break
		}
	}
	if d.settle(); d.on(4) != 1 {
		t.Error("the gpu that came free is not used")
	}
}

func TestManyTasksOfOneStepTakeNoMoreThanThereIs(t *testing.T) {
	d := equippedDesk(t)
	var submits []*wire.Command
	for n := 1; n <= 6; n++ {
		submits = append(submits, submit(n, gpus(1)))
	}
	assigns := 0
	for _, f := range d.apply(submits...) {
		if p, proposes := f.(Propose); proposes && p.Command.GetAssign() != nil {
			assigns++
		}
	}
	if assigns != 3 {
		t.Errorf("%d are given at once, and there are 3 gpus", assigns)
	}
}

func TestAnAtMostKeyOfALostMemberCountsUntilItsLeaseIsOver(t *testing.T) {
	d := newDesk(t, 8, 8)
	crowd := func() *wire.Spec {
		return &wire.Spec{Name: "load", Argv: []string{"load"}, AtMost: []*wire.Amount{{Name: "db", Amount: 1}}}
	}
	d.submit(1, crowd())
	d.settle()
	d.submit(2, crowd())
	if d.settle(); d.on(1) == 0 || d.on(2) != 0 {
		t.Fatalf("task 1 is on %d, task 2 on %d", d.on(1), d.on(2))
	}
	if got := d.Explain(d.now, crowd(), tid(2)).Waits; !strings.Contains(got, "--at-most db") {
		t.Errorf("it waits because %s", got)
	}
	d.apply(down(d.on(1), 1))
	d.settle()
	d.after(core.Lease)
	if d.settle(); d.on(2) != 0 {
		t.Error("another begins while the first may still run")
	}
	d.after(core.LeaseGrace)
	if d.settle(); d.on(1) == 0 && d.on(2) == 0 {
		t.Error("none runs once the lease is over")
	}
}
