package ledger

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

func TestARetryDelayFollowsOnlyFailures(t *testing.T) {
	b := chained(t)
	s := spec("flaky")
	s.Retries, s.RetryDelayNanos = 2, int64(10*time.Minute)
	fence := b.out(1, s)
	b.yes(finish(1, fence, exit(1)))
	want := b.now + int64(10*time.Minute)
	b.yes(finish(1, fence, exit(1))) // a repeated report does not restart it
	if got := b.task(1).NotBeforeNanos; got != want {
		t.Errorf("the delay ends at %d, want %d", got, want)
	}
	b.yes(unstarted(1, b.again(1, 1)))
	if got := b.task(1).NotBeforeNanos; got != 0 {
		t.Errorf("an attempt that was given back is delayed until %d", got)
	}
	bookAt(t, core.FeaturesDelays-1).no(core.CodeBusy, submit(1, s))
	long := spec("flaky")
	long.RetryDelayNanos = int64(MaxDelay) + 1
	b.no(core.CodeBadInput, submit(2, long))
}

func TestJitterSpreadsRunsAndMachines(t *testing.T) {
	b := bookAt(t, core.FeaturesNow)
	sc := schedule("update", everywhere())
	sc.JitterNanos, sc.Overlap = int64(time.Hour), OverlapAllow
	bookAt(t, core.FeaturesDelays-1).no(core.CodeBusy, setSchedule(sc, false))
	sc = b.scheduled(sc)
	quarters, delays := map[int64]int{}, map[int64]bool{}
	for range 100 {
		run := b.yes(fireAt(sc, b.now+1)).Task
		for _, e := range b.Elements(core.TaskID(run.Id)) {
			delay := e.NotBeforeNanos - b.now
			if delay <= 0 || delay > int64(time.Hour) {
				t.Fatalf("a delay of %v", time.Duration(delay))
			}
			quarters[delay/int64(15*time.Minute)]++
			delays[delay] = true
		}
	}
	if len(delays) != 200 || min(quarters[0], quarters[1], quarters[2], quarters[3]) < 25 {
		t.Errorf("200 elements have %d different delays; by quarter of an hour: %v", len(delays), quarters)
	}
	for _, e := range b.Elements(core.TaskID(b.yes(fireByHand("update", 1)).Task.Id)) {
		if e.NotBeforeNanos != 0 {
			t.Error("a run by hand is delayed")
		}
	}
}

func TestAMemberMayBeAwayDuringTheJitterOfItsElement(t *testing.T) {
	leave := map[string]*wire.Command{directory.Down: down(Shutdown, 2, 1), Drained: drain(2, true, false)}
	for _, tt := range []struct {
		why            string
		skips, returns bool
		want           string
	}{
		{directory.Down, false, true, Queued},
		{directory.Down, false, false, Failed},
		{directory.Down, true, false, Cancelled},
		{Drained, true, true, Queued},
		{Drained, true, false, Cancelled},
		{Drained, false, false, Queued},
	} {
		b := bookAt(t, core.FeaturesNow)
		sc := schedule("update", everywhere())
		sc.JitterNanos, sc.Spec.SkipDown = int64(MaxDelay), tt.skips
		run := core.TaskID(b.yes(fireAt(b.scheduled(sc), b.now+1)).Task.Id)
		b.yes(leave[tt.why])
		b.reload()
		element := b.Elements(run)[1]
		if due, ok := b.NextDue(); element.Status != Queued || ok != (tt.skips || tt.why == directory.Down) || ok && due != element.NotBeforeNanos {
			t.Fatalf("%+v: the element is %s until %d, and the ledger is due at %d", tt, element.Status, element.NotBeforeNanos, due)
		}
		if tt.returns {
			row := proto.CloneOf(b.directory.Find(2).Row)
			row.Instance++
			b.do(up(row), drain(2, false, false))
		}
		b.now = element.NotBeforeNanos
		b.yes(releaseDue())
		if got := b.Elements(run)[1]; got.Status != tt.want {
			t.Errorf("%+v: after its delay the element is %s: %s", tt, got.Status, got.Reason)
		}
		if _, ok := b.NextDue(); ok {
			t.Errorf("%+v: something is still due", tt)
		}
	}
}

func TestAClockThatIsSetBackDoesNotProlongTheWaitForAnAbsentMember(t *testing.T) {
	for back, want := range map[time.Duration]string{5 * time.Second: Queued, time.Hour: Failed} {
		b := bookAt(t, core.FeaturesNow)
		b.now += int64(2 * time.Hour)
		sc := schedule("update", everywhere())
		sc.JitterNanos = int64(MaxDelay)
		run := core.TaskID(b.yes(fireAt(b.scheduled(sc), b.now+1)).Task.Id)
		b.yes(down(Shutdown, 2, 1))
		b.now -= int64(back)
		b.yes(drain(1, true, false)) // any entry tells the ledger the time
		if due, _ := b.NextDue(); (due <= b.now) != (want == Failed) {
			t.Errorf("%s back: at %d the ledger is due at %d", back, b.now, due)
		}
		b.do(releaseDue())
		if got := b.Elements(run)[1]; got.Status != want {
			t.Errorf("%s back: the element is %s, want %s", back, got.Status, want)
		}
	}
}
