package runner

import (
	"strings"
	"testing"

	"hb/core/wire"
)

// needy grants attempt 1 of task n with these gpus, and so much memory.
func (b *bench) needy(n int, mem uint64, gpus ...uint32) []Effect {
	g := grant(n, 1, n)
	if len(gpus) > 0 {
		g.Has = append(g.Has, &wire.Share{Name: "gpu", Pieces: gpus, Amount: uint64(len(gpus))})
	}
	if mem > 0 {
		g.Has = append(g.Has, &wire.Share{Name: wire.Memory, Amount: mem})
	}
	return b.do(Granted{Grant: g})
}

// equipped is a runner with eight slots, two gpus and 8 bytes of memory.
func equipped(t *testing.T) *bench {
	b := newBench(t, 8)
	b.opt.Has = []*wire.Amount{{Name: "gpu", Amount: 2}, {Name: wire.Memory, Amount: 8}}
	b.do(Resized{Slots: 8, Has: b.opt.Has})
	return b
}

func TestAnAttemptWaitsForTheEndOfWhatStillUsesItsPiece(t *testing.T) {
	b := equipped(t)
	b.needy(1, 0, 0)
	b.sync()
	b.want("exec 1;")
	b.do(started(1, 101))
	b.needy(2, 0, 1) // the other piece
	b.sync()
	b.want("exec 2;")
	b.needy(3, 0, 0) // the log has taken it back from the first
	b.sync()
	b.want("")
	b.grant(4) // who needs nothing does not wait
	b.sync()
	b.want("exec 4;")
	b.do(ended(1, &wire.Result{}))
	if b.sync(); !strings.Contains(shape(b.seen), "exec 3;") {
		t.Error("it does not begin when the piece is free")
	}
}

func TestAnAttemptWaitsForMemoryThatIsStillInUseAlsoAfterARestart(t *testing.T) {
	b := equipped(t)
	b.needy(1, 6)
	b.sync()
	b.do(started(1, 101))
	b.sync()
	b.restart()
	b.do(started(1, 101))
	b.needy(2, 6)
	if b.sync(); strings.Contains(shape(b.seen), "exec") {
		t.Fatal("12 of 8 are in use")
	}
	b.do(ended(1, &wire.Result{}))
	if b.sync(); !strings.Contains(shape(b.seen), "exec 2;") {
		t.Error("it does not begin when there is memory")
	}
}

func TestWhoHasLessThanAnAttemptWasGrantedRunsItAlone(t *testing.T) {
	b := equipped(t)
	b.do(Resized{Slots: 8, Has: []*wire.Amount{{Name: "gpu", Amount: 1}}})
	b.needy(1, 0, 0, 1)
	b.sync()
	b.want("exec 1;")
}

func TestAnAlarmOfTheReserveNeedsNoSlotAndTakesNone(t *testing.T) {
	b := newBench(t, 1)
	b.running(1)
	b.once(2) // waits, and nothing else may overtake it
	alarm := grant(3, 1, 3)
	alarm.Reserve, alarm.Spec.Once = true, true
	b.do(Granted{Grant: alarm})
	b.sync()
	b.want("exec 3;")
	b.do(started(3, 103))
	b.do(ended(1, &wire.Result{}))
	if got := shape(b.sync()); !strings.Contains(got, "exec 2;") {
		t.Errorf("with a free slot it did %q", got)
	}
}
