package dispatch

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/queue"
	"hb/core/wire"
)

// hasDisk has a member report its attempts, and so much room for files.
func (d *desk) hasDisk(node core.NodeID, bytes uint64) {
	d.reportDisk(node, &wire.DiskRoom{TotalBytes: bytes})
}

// reportDisk is like hasDisk. The member also says that the attempts of the given tasks run.
func (d *desk) reportDisk(node core.NodeID, room *wire.DiskRoom, running ...int) {
	held := Held{Node: node, Instance: 1, Disk: room, Begun: map[core.Fence]int64{}}
	for _, n := range running {
		held.Begun[d.fence(n)] = 0
	}
	for _, t := range d.state.OpenOn(node) {
		held.Fences = append(held.Fences, core.Fence(ledger.OpenAttempt(t).Fence))
	}
	d.do(held)
	d.settle()
}

// diskDesk leads members with so many slots each, and the given room on their disks.
func diskDesk(t *testing.T, slots int, rooms ...uint64) *desk {
	all := make([]int, len(rooms))
	for i := range all {
		all[i] = slots
	}
	d := newCurrentDesk(t, all...)
	d.after(time.Second)
	for i, room := range rooms {
		d.hasDisk(core.NodeID(i+1), room)
	}
	return d
}

// sending returns a list whose lines have common bytes of shared files, and files of their own.
func sending(common uint64, sizes ...uint64) *wire.Spec {
	spec := listOf(sizes...)
	spec.LineSizes = wire.MeasureLines(common, sizes)
	spec.Files = &wire.Blob{Id: make([]byte, 32), Size: common}
	for _, size := range sizes {
		spec.Files.Size += size
	}
	return spec
}

func withFiles(bytes uint64) *wire.Spec {
	spec := job()
	spec.Files = &wire.Blob{Id: make([]byte, 32), Size: bytes}
	return spec
}

// mayFail reports whether the runner of a member's only attempt may fail it for lack of room.
func (d *desk) mayFail(node core.NodeID) bool {
	t := d.state.OpenOn(node)[0]
	return !d.chooser.HasRoomElsewhere(d.now, d.grants.Of(core.TaskID(t.Id)).Run)
}

func TestASmallDiskGetsTheLinesThatFitWithoutARefusal(t *testing.T) {
	d := diskDesk(t, 1, 1000, 100)
	d.add(1, sending(0, 900, 900, 900, 20, 10))
	d.wantLines(1, 1)
	for _, want := range []uint32{5, 4} {
		d.wantLines(2, want)
		d.end(d.state.OpenOn(2)[0], time.Second)
	}
	d.pass(time.Hour)
	d.wantLines(2)
	d.hasDisk(2, 900)
	d.wantLines(2, 2)
}

func TestTheFilesOfAMembersTasksShareItsDisk(t *testing.T) {
	d := diskDesk(t, 8, 1000)
	d.add(1, sending(200, 100, 100, 100, 100))
	d.wantLines(1, 1, 2, 3)
	d.wantPlaced(2<<8, withFiles(101), 0)
	d.wantPlaced(3<<8, withFiles(100), 1)
}

func TestAStaleReportCostsOneRefusalAndAPause(t *testing.T) {
	d := diskDesk(t, 1, 1000)
	d.add(1, sending(0, 900, 900, 10))
	d.wantLines(1, 1)
	d.refuseOn(1, true)
	d.wantLines(1, 3) // smaller files may still fit
	d.end(d.state.OpenOn(1)[0], time.Second)
	d.pass(fleet.DiskPause - time.Second)
	d.wantLines(1)
	d.pass(2 * time.Second)
	d.wantLines(1, 1)
}

func TestARefusedTaskGoesToAnotherMemberAtOnce(t *testing.T) {
	d := diskDesk(t, 1, 1000, 1000)
	d.add(1, withFiles(900))
	first := core.NodeID(d.on(1))
	d.refuseOn(first, true)
	d.wantOn(1, uint64(3-first))
}

// A runner fails a task only if it keeps getting it.
func TestEachTaskThatFitsNowhereIsTriedAgainAndAgainInOneSlot(t *testing.T) {
	d := diskDesk(t, 8, 100)
	for n := 1; n <= 4; n++ {
		d.add(n, withFiles(900+uint64(n)))
	}
	tries := map[int]int{}
	for range core.DiskStall / (3 * time.Second) {
		if open := d.state.OpenOn(1); len(open) > 1 {
			t.Fatalf("%d tasks are tried at once, want 1", len(open))
		} else if len(open) == 1 {
			tries[number(open[0].Id)]++
			d.refuseOn(1, true)
		}
		d.pass(3 * time.Second)
	}
	for n := 1; n <= 4; n++ {
		if tries[n] < 10 {
			t.Errorf("task %d was tried %d times, want once a minute at least", n, tries[n])
		}
	}
}

func TestATaskThatFitsNowhereStaysWithTheLargestDiskWhichMayFailIt(t *testing.T) {
	d := diskDesk(t, 8, 100, 300, 100)
	d.add(1, withFiles(900))
	for range 10 {
		d.wantOn(1, 2)
		if !d.mayFail(2) {
			t.Fatal("it may not fail although no member has room")
		}
		d.refuseOn(2, true)
		d.pass(RetryMost)
	}
}

func TestNoTaskWaitsForRoomThatAServiceHasAlreadyGivenUp(t *testing.T) {
	d := diskDesk(t, 4, 100)
	d.wantPlaced(1, withFiles(40), 1)
	d.reportDisk(1, &wire.DiskRoom{TotalBytes: 65, RemovedBytes: 40}, 1)
	d.wantPlaced(2, withFiles(30), 1) // it is tried, so that it can fail
	d.wantPlaced(3, withFiles(25), 1)
	d.wantPlaced(4, withFiles(1), 0)
}

func TestATaskIsCrowdedOnlyByRunningTasksWithFilesWhereItMayRun(t *testing.T) {
	d := diskDesk(t, 4, 100, 10)
	room := &wire.DiskRoom{TotalBytes: 100}
	want := func(when string, spec *wire.Spec, target core.NodeID, want bool) {
		t.Helper()
		if got := d.chooser.IsCrowded(spec, target); got != want {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	d.wantPlaced(1, jobOn("web1"), 1)
	d.wantPlaced(2, withFiles(40), 1)
	d.reportDisk(1, room, 1)
	want("before the task with files runs", withFiles(900), 0, false)
	d.reportDisk(1, room, 1, 2)
	want("while it runs", withFiles(900), 0, true)
	want("for an element on another member", withFiles(900), 2, false)
	want("with --on another member", jobOn("web2"), 0, false)
	d.succeed(2)
	want("when it has ended", withFiles(900), 0, false)
	writer := jobOn("web1")
	writer.Files = &wire.Blob{}
	d.wantPlaced(3, writer, 1)
	d.reportDisk(1, room, 1, 3)
	want("beside a task that was sent nothing, but has a directory", withFiles(900), 0, true)
}

func TestATaskThatFitsNowhereIsTriedOnABusyMember(t *testing.T) {
	for _, line := range []time.Duration{2 * time.Second, 4 * time.Minute} {
		d := diskDesk(t, 1, 100)
		d.add(1, listBy("sam", 1000))
		d.add(2, by("sue", withFiles(900)))
		for tries := 1; tries <= 3; tries++ {
			began := d.now
			for d.on(2) == 0 && d.now.Sub(began) < time.Hour {
				d.finishOldest(line)
			}
			if took, most := d.now.Sub(began), 2*max(queue.Patience, line); took < queue.Patience || took > most {
				t.Fatalf("beside lines of %v, try %d began after %v, want between %v and %v", line, tries, took, queue.Patience, most)
			}
			d.refuseOn(1, true)
		}
	}
}

func TestATryKeepsNoRoomFromFilesThatFit(t *testing.T) {
	d := diskDesk(t, 4, 100)
	d.add(1, sending(0, 900, 900, 900))
	d.wantLines(1, 1)
	d.wantPlaced(2<<8, withFiles(100), 1)
}

// The member may have the input already, or keep it on another disk, and all elements share it.
func TestStandardInputCountsOnlyAfterARefusal(t *testing.T) {
	d := diskDesk(t, 3, 100)
	array := job()
	array.Array = 2
	array.Input = &wire.Blob{Id: make([]byte, 32), Size: 120}
	d.add(1, array)
	d.wantLines(1, 1, 2)
	d.refuseOn(1, true)
	d.wantLines(1, 2)
	d.wantPlaced(2<<8, withFiles(100), 1)
}

func TestATaskDoesNotFailWhileABusyMemberHasRoom(t *testing.T) {
	d := diskDesk(t, 1, 1000, 1000)
	d.wantPlaced(2, jobOn("web2"), 2)
	d.wantPlaced(1, withFiles(900), 1)
	if d.mayFail(1) {
		t.Error("it may fail, want it to wait for the busy member")
	}
	d.hasDisk(2, 899)
	if !d.mayFail(1) {
		t.Error("it may not fail although the other member has no room")
	}
}

// A report cannot know every reason for a refusal, such as a quota.
func TestATaskMayFailOnceAllMembersHaveRefusedItDespiteTheirReports(t *testing.T) {
	d := diskDesk(t, 1, 1000, 1000)
	d.add(1, withFiles(900))
	first := core.NodeID(d.on(1))
	if d.mayFail(first) {
		t.Fatal("it may fail before the other member has had it")
	}
	d.refuseOn(first, true)
	if !d.mayFail(3 - first) {
		t.Error("it may not fail although the other member has refused it")
	}
}

func TestAMemberThatGivesATaskBackForAnotherReasonStillHasRoom(t *testing.T) {
	d := diskDesk(t, 1, 1000, 1000)
	d.add(1, withFiles(900))
	first := core.NodeID(d.on(1))
	d.refuseOn(first, false)
	if d.mayFail(3 - first) {
		t.Error("it may fail, want it to return to the first member")
	}
}

func TestTheReasonOfATaskWithoutRoomNamesTheBytes(t *testing.T) {
	d := diskDesk(t, 4, 5<<20)
	d.wantPlaced(2, withFiles(3<<20), 1)
	d.wantPlaced(1, withFiles(4<<20), 0)
	want := "web1 has room on its disk for 2M, and the files take 4M; it waits until other tasks with files have ended there"
	if got := d.Explain(d.now, d.task(1).Spec, tid(1)).Waits; !strings.HasSuffix(got, want) {
		t.Errorf("it waits because %q, want it to end in %q", got, want)
	}
}
