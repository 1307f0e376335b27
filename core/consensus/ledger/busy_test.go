package ledger

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// hungOnSecond returns a ledger with two members, and a schedule for both whose run hangs on the second.
func hungOnSecond(t *testing.T, level core.Features, parallel uint32) (b *book, hung core.TaskID, fence core.Fence) {
	b = newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
	b.yes(raise(uint32(level)))
	sc := schedule("backup", &wire.Spec{Name: "backup", Argv: []string{"backup"}, All: true, Once: true, Parallel: parallel, By: "root", Admin: true})
	sc.OverdueAfterNanos = int64(90 * time.Minute)
	b.scheduled(sc)
	b.due(time.Minute)
	hung = ElementID(core.TaskID(b.lastOf("backup").Id), 2)
	b.succeedOnFirst()
	return b, hung, b.yes(assignTo(hung, 1, 2, 1)).Fence
}

func (b *book) succeedOnFirst() {
	b.runs(b.Elements(core.TaskID(b.lastOf("backup").Id))[0], exit(0))
}

func TestAScheduleSkipsOnlyTheBusyMachineAndStillBecomesOverdue(t *testing.T) {
	b, hung, fence := hungOnSecond(t, core.FeaturesNow, 0)
	for range 2 {
		b.due(time.Hour)
		b.due(time.Minute) // both are busy
		b.succeedOnFirst()
		b.reload()
		run := b.lastOf("backup")
		if run.Status != Succeeded || run.Elements != 1 || len(run.Missing) != 1 || run.Missing[0].Name != "web2" {
			t.Fatalf("got %v, want a success on web1 that names web2", run)
		}
	}
	b.no(core.CodeNo, fireByHand("backup", 9))
	b.yes(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "backup", Overdue: true}}})
	if sc := b.wantCounts("backup", 3, 2); sc.BusyOn != "web2" || !IsOverdue(sc) {
		t.Errorf("got %v, want it overdue and busy on web2", sc)
	}
	b.yes(finishOf(hung, fence, exit(0)))
	if sc, _ := b.Schedule("backup"); sc.BusyOn != "" || IsOverdue(sc) {
		t.Errorf("got %v, want it neither overdue nor busy", sc)
	}
	b.due(time.Hour)
	if run := b.lastOf("backup"); run.Elements != 2 {
		t.Errorf("got %v, want a run on both members", run)
	}
}

func TestABusyMachineSkipsTheWholeRunWithParallelOrAtLevel10(t *testing.T) {
	for parallel, level := range map[uint32]core.Features{1: core.FeaturesNow, 0: 10} {
		b, _, _ := hungOnSecond(t, level, parallel)
		b.due(time.Hour)
		b.wantCounts("backup", 1, 1)
	}
}

// An ordinary user could otherwise make a run succeed, by keeping the machine busy on which it fails.
func TestARunThatSkipsTheMachineOfAUsersRunIsThatUsersDoing(t *testing.T) {
	b, hung, fence := hungOnSecond(t, core.FeaturesNow, 0)
	b.yes(finishOf(hung, fence, exit(1)))
	b.yes(fireByHand("backup", 9))
	b.succeedOnFirst()
	b.due(time.Hour)
	if run := b.lastOf("backup"); run.Elements != 1 || !run.ByNonAdmin {
		t.Errorf("got %v, want a run on one member that is marked as an ordinary user's", run)
	}
}
