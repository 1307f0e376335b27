package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestARunRecordsTheBootInWhichItRan(t *testing.T) {
	boots := func(b *book, boot uint64) {
		b.yes(&wire.Command{Proposer: 1, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: 1, Free: true, Boot: boot, Kernel: "6.1"}}})
	}
	b := chained(t)
	boots(b, 7)
	b.yes(byRoot(setSchedule(schedule("backup", spec("sh")), false)))
	b.yes(fireByHand("backup", 1))
	fence := b.again(1, 1)
	boots(b, 8) // the offer of a machine that has just started comes late
	b.yes(finish(1, fence, exit(1)))
	b.reload()
	if got := b.task(1).Circumstances; got.GetBoot() != 8 || got.Kernel != "6.1" || got.ScheduleSetBy != "root@web1" {
		t.Errorf("the run has recorded %v", got)
	}
	b.runToEnd(2, spec("true"), 0)
	if got := b.task(2).Circumstances; got != nil {
		t.Errorf("a plain command has recorded %v", got)
	}

	old := bookAt(t, core.FeaturesChanges-1)
	boots(old, 7)
	old.scheduled(schedule("backup", spec("sh")))
	old.runByHand("backup", 1, exit(0))
	if m, _ := old.directory.Member(1); m.Offer.GetBoot() != 0 || old.task(1).Circumstances != nil {
		t.Errorf("below its level, the offer is %v and the run has %v", m.Offer, old.task(1).Circumstances)
	}
}
