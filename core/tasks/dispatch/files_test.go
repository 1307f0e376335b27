package dispatch

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/place"
	"hb/core/wire"
)

// end lets the open attempt of a task succeed, after its command has run for some time.
func (d *desk) end(t *wire.Task, ran time.Duration) {
	result := &wire.Result{StartedNanos: 1, EndedNanos: 1 + int64(ran)}
	d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: t.Id, Fence: ledger.OpenAttempt(t).Fence, Result: result}}})
	d.settle()
}

// refuseOn has a member give back its only attempt.
func (d *desk) refuseOn(node core.NodeID, noRoom bool) {
	t := d.state.OpenOn(node)[0]
	d.do(Refused{Node: node, Task: core.TaskID(t.Id), Fence: d.fenceOn(node), Reason: "no", NoRoom: noRoom})
	d.settle()
}

// linesOn returns the numbers of the lines that a member has.
func (d *desk) linesOn(node core.NodeID) (lines []uint32) {
	for _, t := range d.state.OpenOn(node) {
		lines = append(lines, t.N)
	}
	return lines
}

func (d *desk) wantLines(node core.NodeID, want ...uint32) {
	d.Helper()
	if got := d.linesOn(node); !slices.Equal(got, want) {
		d.Fatalf("member %d has the lines %v, want %v", node, got, want)
	}
}

// sendingDesk leads two members with one slot, and has submitted a list with files of these sizes. It
// returns the member with the second line in order, and the other.
func sendingDesk(t *testing.T, change func(*wire.Spec), sizes ...uint64) (d *desk, second, first core.NodeID) {
	d = newCurrentDesk(t, 1, 1)
	d.checkStarts(func(core.Fence) bool { return false })
	d.after(time.Second)
	spec := listOf(sizes...)
	spec.Files = &wire.Blob{Id: make([]byte, 32), Size: 1 << 20}
	spec.LineSizes = wire.MeasureLines(0, sizes)
	change(spec)
	d.add(1, spec)
	if slices.Contains(d.linesOn(1), 2) {
		return d, 1, 2
	}
	return d, 2, 1
}

func asItIs(*wire.Spec) {}

// fenceOn returns the fence of a member's only attempt.
func (d *desk) fenceOn(node core.NodeID) core.Fence {
	return core.Fence(ledger.OpenAttempt(d.state.OpenOn(node)[0]).Fence)
}

// awaitRecall has a member report for so long that it fetches its line, and reports whether the line is asked back.
func (d *desk) awaitRecall(node core.NodeID, limit time.Duration) bool {
	fence := d.fenceOn(node)
	for range limit / time.Second {
		d.do(Held{Node: node, Instance: 1, Fences: []core.Fence{fence}})
		isRecall := func(f Effect) bool {
			k, ok := f.(Kill)
			return ok && k.Node == node && k.Kill.Unstarted
		}
		if slices.ContainsFunc(d.after(time.Second), isRecall) {
			return true
		}
	}
	return false
}

func TestALineMovesFromASlowLinkToAnIdleMember(t *testing.T) {
	d, slow, fast := sendingDesk(t, func(s *wire.Spec) { s.Once = true }, 900, 900)
	if d.awaitRecall(slow, 3*time.Second) {
		t.Fatal("the line is asked back while no member is idle")
	}
	d.end(d.state.OpenOn(fast)[0], 3*time.Second)
	if !d.awaitRecall(slow, 3*time.Second) {
		t.Fatal("the line is not asked back, want it moved")
	}
	d.refuseOn(slow, false)
	d.wantLines(fast, 2)
}

func TestALineStaysIfTheIdleMemberIsAboutAsFarAway(t *testing.T) {
	d, slow, other := sendingDesk(t, asItIs, 900, 900)
	d.do(Held{Node: slow, Instance: 1, Fences: []core.Fence{d.fenceOn(slow)}})
	d.awaitRecall(other, 31*time.Second)
	d.end(d.state.OpenOn(other)[0], time.Second)
	if d.awaitRecall(slow, 29*time.Second) {
		t.Error("the line is asked back before twice the other member's time, want it left alone")
	}
}

func TestALineMovesOnlyTwice(t *testing.T) {
	d := newCurrentDesk(t, 1, 1, 1, 1, 1)
	d.checkStarts(func(core.Fence) bool { return false })
	d.after(time.Second)
	spec := listOf(900, 900, 900, 900, 900, 900)
	spec.Files = &wire.Blob{Id: make([]byte, 32), Size: 1 << 20}
	d.add(1, spec)
	for _, line := range d.state.OpenGrants() { // all members seem fast
		d.end(line, time.Millisecond)
	}
	holder := func() core.NodeID { return core.NodeID(ledger.OpenAttempt(d.state.OpenGrants()[0]).Node) }
	moves := 0
	for ; moves < 10 && d.awaitRecall(holder(), time.Minute); moves++ {
		d.refuseOn(holder(), false)
	}
	if moves != place.MaxMoves {
		t.Errorf("the line has moved %d times, want %d", moves, place.MaxMoves)
	}
}
