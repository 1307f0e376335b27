package runner

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// grantWithFiles returns a grant for a line of a list that sends files.
func grantWithFiles(line, fence int) *wire.Grant {
	g := grant(line, fence, fence)
	g.Spec.Files = &wire.Blob{Id: make([]byte, 32), Size: 1}
	return g
}

// failsForRoom has a granted attempt find no room, and reports whether it fails instead of being given back.
func (b *bench) failsForRoom(g *wire.Grant) bool {
	b.do(Granted{Grant: g})
	b.do(Fetched{Fence: core.Fence(g.Fence), Why: "the disk is full", NoRoom: true})
	refused := strings.Contains(shape(b.seen), "refuse")
	b.sync()
	failed := strings.Contains(shape(b.seen), "exit 125")
	if refused == failed {
		b.Fatalf("attempt %d: refused = %v and failed = %v, want one of them", g.Fence, refused, failed)
	}
	return failed
}

func TestAJobWithoutRoomFailsAfterTenMinutes(t *testing.T) {
	b := newBench(t, 8)
	began := b.now
	for i, step := range []struct {
		minute, line int
		room, fails  bool
	}{
		{0, 1, false, false},
		{9, 1, false, false},
		{10, 1, false, true},
		{10, 2, false, true},
		{11, 3, true, false},
		{12, 2, false, false},
		{30, 2, false, false}, // it has not been here meanwhile
	} {
		b.now = began.Add(time.Duration(step.minute) * time.Minute)
		g := grantWithFiles(step.line, i+1)
		if step.room {
			b.do(Granted{Grant: g})
			b.do(Fetched{Fence: core.Fence(g.Fence)})
		} else if got := b.failsForRoom(g); got != step.fails {
			t.Errorf("step %d: fails = %v, want %v", i, got, step.fails)
		}
	}
}

func TestAJobWaitsLongerForRoomWhileOtherTasksWithFilesRun(t *testing.T) {
	for _, test := range []struct{ crowdedFor, failsAfter time.Duration }{
		{5 * time.Minute, 10 * time.Minute},
		{30 * time.Minute, 34 * time.Minute}, // the second attempt after them
		{2 * time.Hour, time.Hour},
	} {
		b := newBench(t, 8)
		began := b.now
		for fence := 1; b.now.Sub(began) < 3*time.Hour; fence++ {
			g := grantWithFiles(1, fence)
			g.Crowded = b.now.Sub(began) <= test.crowdedFor
			if b.failsForRoom(g) {
				break
			}
			b.now = b.now.Add(2 * time.Minute)
		}
		if got := b.now.Sub(began); got != test.failsAfter {
			t.Errorf("beside other tasks for %v, it fails after %v, want %v", test.crowdedFor, got, test.failsAfter)
		}
	}
}

func TestATaskDoesNotFailWhileAnotherMachineMayHaveRoom(t *testing.T) {
	b := newBench(t, 8)
	for fence := 1; fence < 30; fence++ {
		g := grantWithFiles(1, fence)
		g.RoomElsewhere = true
		if b.failsForRoom(g) {
			t.Fatalf("it fails after %d minutes, want it given back", fence-1)
		}
		b.now = b.now.Add(time.Minute)
	}
	if !b.failsForRoom(grantWithFiles(1, 30)) {
		t.Error("it is given back although no machine has room, want it to fail")
	}
}
