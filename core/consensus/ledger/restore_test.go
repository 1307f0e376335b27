package ledger

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func once(s *wire.Spec) *wire.Spec {
	s.Once = true
	return s
}

// restoreAfter begins a new epoch some time after the last entry.
func (b *book) restoreAfter(d time.Duration) {
	b.Helper()
	b.now += int64(d)
	b.Begin(b.epoch.Next(1), b.applied+1<<20, 1, 9)
	b.EndMayHaveRun(b.now)
	if err := Check(b.State); err != nil {
		b.Fatal(err)
	}
	b.State = reloaded(b)
}

func TestARestoreStartsNoOnceTaskThatMayHaveRun(t *testing.T) {
	b := windowed(t, 3)
	b.features = core.FeaturesNow
	in := func(d time.Duration) *wire.Spec { s := once(spec("pay")); s.AtNanos = b.now + int64(d); return s }
	after := func(s *wire.Spec, n byte) *wire.Spec { id := tid(n); s.After = [][]byte{id[:]}; return s }
	keyed := once(spec("pay"))
	keyed.Exclusive = "k"
	b.yes(submit(1, once(spec("pay"))))
	b.out(2, once(spec("pay")))
	b.yes(submit(3, in(time.Minute)))
	b.yes(submit(4, in(2*time.Hour)))
	b.yes(submit(5, after(once(spec("pay")), 4)))
	b.yes(submit(6, spec("again")))
	b.yes(submit(7, after(once(spec("pay")), 6)))
	b.yes(submit(8, after(spec("report"), 1)))
	b.yes(submit(9, once(lined(7))))
	b.run(9, 1, 1, exit(0))
	second := ElementID(tid(9), 2)
	b.yes(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: second[:], Attempt: 1, Node: 1, Instance: 1}}})
	fence := b.out(10, keyed)
	b.yes(setSchedule(schedule("once", once(spec("pay"))), false))
	b.yes(setSchedule(schedule("again", spec("again")), false))

	b.restoreAfter(time.Hour)
	back := row(1, 2)
	back.Features = uint32(core.FeaturesNow)
	b.yes(up(back))
	b.yes(unstarted(10, fence)) // not even on its member's word
	for n, want := range []string{Unknown, Unknown, Unknown, Queued, Queued, Queued, Unknown, Cancelled, Failed, Cancelled} {
		if got := b.task(byte(n + 1)); got.Status != want {
			t.Errorf("task %d is %s (%s), want %s", n+1, got.Status, got.Reason, want)
		}
	}
	if p := b.task(9); p.Elements != 7 || p.Failed != 6 {
		t.Errorf("of 7 lines one had succeeded: %v", p)
	}
	for _, sc := range b.Schedules() {
		if skips := b.now-sc.LastNanos < int64(time.Minute); skips != (sc.Name == "once") {
			t.Errorf("schedule %s skips the lost hour: %t", sc.Name, skips)
		}
	}
}

func TestWithAClockBehindTheLogNoTimeProvesThatATaskHasNotRun(t *testing.T) {
	b := windowed(t, 3)
	b.features = core.FeaturesNow
	s := once(spec("pay"))
	s.AtNanos = b.now + int64(time.Hour)
	b.yes(submit(1, s))
	b.restoreAfter(-24 * time.Hour)
	b.wantStatus(1, Unknown, reasonMayHaveRun)
}

func TestAPausedClusterStartsNothingUntilItIsResumed(t *testing.T) {
	b := windowed(t, 3)
	b.yes(submit(1, spec("a")))
	b.yes(setSchedule(schedule("s", spec("a")), false))
	b.Pause()
	b.State = reloaded(b)
	b.no(core.CodeNo, assign(1, 1, 1, 1))
	b.no(core.CodeNo, submit(2, spec("a")))
	b.no(core.CodeNo, fireByHand("s", 3))
	b.yes(&wire.Command{Body: &wire.Command_Unpause{Unpause: &wire.Unpause{}}})
	b.again(1, 1)
}

func TestDigestsTellHistoriesApartForGood(t *testing.T) {
	a, b := newBook(t), newBook(t)
	a.yes(note("old"))
	b.yes(note("old"))
	if _, known := a.Digest(a.applied); known {
		t.Error("there is a digest below its feature level")
	}
	a.features, b.features = core.FeaturesDigest, core.FeaturesDigest
	const parts = 3 * keepDigests
	for range parts + keepDigests/2 {
		a.yes(note("x"))
		if b.applied+1 != parts {
			b.yes(note("x"))
			continue
		}
		b.now++
		b.yes(note("y"))
		b.now--
	}
	for index := a.applied - keepDigests; index <= a.applied+1; index++ {
		x, known := a.Digest(index)
		y, _ := b.Digest(index)
		if known != (index <= a.applied) || known && (x == y) != (index < parts) {
			t.Fatalf("at %d: %x and %x, known: %t", index, x, y, known)
		}
	}
	want, _ := a.Digest(a.applied)
	if got, _ := reloaded(a).Digest(a.applied); got != want {
		t.Errorf("a snapshot has %x, not %x", got, want)
	}
	if _, known := a.Digest(5); known {
		t.Error("digests are kept for ever")
	}
}
