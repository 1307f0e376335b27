package ledger

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func releaseDue() *wire.Command {
	return &wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}}
}

// after is a spec that comes after tasks that must have succeeded.
func after(before ...byte) *wire.Spec {
	s := spec("load")
	for _, n := range before {
		id := tid(n)
		s.After = append(s.After, id[:])
	}
	return s
}

func afterEnded(n byte) *wire.Spec {
	s, id := spec("clean"), tid(n)
	s.AfterEnded = [][]byte{id[:]}
	return s
}

func (b *book) wantHeld(n byte, held bool) *wire.Task {
	b.Helper()
	t := b.task(n)
	if t.Held != held || t.Status != Queued {
		b.Fatalf("task %d is %s, held: %t", n, t.Status, t.Held)
	}
	return t
}

func TestATaskBeginsOnceAllBeforeItHaveSucceeded(t *testing.T) {
	b := newBook(t)
	b.up(1)
	one, two := b.out(1, spec("extract")), b.out(2, spec("extract"))
	b.yes(submit(3, after(1, 2)))
	b.wantHeld(3, true)
	b.no(core.CodeBusy, assign(3, 1, 1, 1))
	if b.Waiting() != 0 || b.Held() != 1 || b.Open() != 3 {
		t.Fatalf("%d wait for a member, %d are held, %d are open", b.Waiting(), b.Held(), b.Open())
	}
	b.yes(finish(1, one, exit(0)))
	b.wantHeld(3, true)
	o := b.yes(finish(2, two, exit(0)))
	if got := b.wantHeld(3, false); got.ReleasedNanos != b.now || len(o.Also) != 1 || o.Also[0] != got {
		t.Fatalf("it was let go at %d, and the end of the last one changed %v", got.ReleasedNanos, o.Also)
	}
	if b.Waiting() != 1 || b.Held() != 0 {
		t.Fatalf("%d wait for a member, %d are held", b.Waiting(), b.Held())
	}
	b.again(3, 1)
}

func TestWhatComesAfterAFailureIsCancelledAtOnceWithAllThatComesAfterThat(t *testing.T) {
	b := newBook(t)
	b.up(1)
	f := b.out(1, spec("extract"))
	b.out(9, spec("slow"))
	b.yes(submit(2, after(1, 9)))
	b.yes(submit(3, after(2)))
	b.yes(submit(4, afterEnded(3)))
	b.yes(finish(1, f, exit(3)))
	b.wantStatus(2, Cancelled, fmt.Sprintf("after %v: failed", tid(1)))
	b.wantStatus(3, Cancelled, fmt.Sprintf("after %v: cancelled", tid(2)))
	b.wantHeld(4, false)
}

func TestWhatHasEndedIsNotWaitedFor(t *testing.T) {
	b := newBook(t)
	b.up(1)
	b.yes(finish(1, b.out(1, spec("true")), exit(0)))
	b.yes(finish(2, b.out(2, spec("false")), exit(1)))
	b.yes(submit(3, after(1)))
	b.yes(submit(4, afterEnded(2)))
	b.wantHeld(3, false)
	b.wantHeld(4, false)
	says(t, b.no(core.CodeNo, submit(5, after(1, 2))), tid(2).String()+", which has ended: failed, exit 1", "--after-ended")
	says(t, b.no(core.CodeUnheard, submit(5, after(7))), "there is no task")
	b.yes(expire(1))
	says(t, b.no(core.CodeUnheard, submit(5, after(1))), "its record has expired")
	s := after(2)
	s.After[0] = s.After[0][:15]
	b.no(core.CodeBadInput, submit(5, s))
}

func TestATaskWaitsForItsTime(t *testing.T) {
	b := newBook(t)
	at := func(d time.Duration, s *wire.Spec) *wire.Spec { s.AtNanos = b.now + int64(d); return s }
	b.up(1)
	b.yes(submit(1, at(time.Hour, spec("true"))))
	b.yes(submit(2, at(time.Minute, spec("true"))))
	f := b.out(3, spec("true"))
	b.yes(submit(4, at(time.Second, after(3))))
	if next, ok := b.NextDue(); !ok || next != b.task(2).Spec.AtNanos {
		t.Fatalf("the next is due at %d", next)
	}
	b.yes(releaseDue())
	b.wantHeld(2, true)
	b.now += int64(time.Minute)
	b.yes(releaseDue())
	b.wantHeld(1, true)
	b.wantHeld(2, false)
	b.wantHeld(4, true)
	b.yes(finish(3, f, exit(0)))
	b.wantHeld(4, false)
	b.yes(submit(5, at(-time.Hour, spec("true"))))
	b.wantHeld(5, false)
	b.now += int64(time.Hour)
	b.yes(releaseDue())
	if _, ok := b.NextDue(); ok || b.Held() != 0 {
		t.Fatalf("%d are held still", b.Held())
	}
}

func TestAKeyNamesATaskAlsoForWhoeverCountsFromNow(t *testing.T) {
	b := newBook(t)
	in := func(d time.Duration) *wire.Spec {
		s := spec("true")
		s.Key, s.AtNanos = "nightly", b.now+int64(d)
		return s
	}
	b.yes(submit(1, in(time.Hour)))
	if o := b.yes(submit(2, in(time.Hour))); core.TaskID(o.Task.Id) != tid(1) {
		t.Fatalf("it is %v", o.Task)
	}
	other := in(time.Hour)
	other.AtNanos = 0
	b.no(core.CodeBadInput, submit(3, other))
}

func TestATaskWithElementsHasThemWhenItBegins(t *testing.T) {
	b := newBook(t)
	b.up(2)
	b.bounds.open = 7
	f := b.out(1, spec("extract"))
	all, array := after(1), after(1)
	all.All, array.Array = true, 2
	b.yes(submit(2, all))
	b.yes(submit(3, array))
	if len(b.Elements(tid(2))) != 0 || b.Open() != 7 {
		t.Fatalf("there are %d elements, and %d tasks are open", len(b.Elements(tid(2))), b.Open())
	}
	b.no(core.CodeBusy, submit(4, spec("true")))
	b.yes(up(row(3, 1)))
	b.yes(finish(1, f, exit(0)))
	if n := len(b.Elements(tid(2))); n != 3 || b.task(2).Status != Running {
		t.Fatalf("on three members it has %d elements, and is %s", n, b.task(2).Status)
	}
	if n := len(b.Elements(tid(3))); n != 2 || b.Waiting() != 5 {
		t.Fatalf("it has %d elements, and %d wait for a member", n, b.Waiting())
	}
}

func TestAHeldTaskCanBeCancelledAndItsSuccessorsGoWithIt(t *testing.T) {
	b := newBook(t)
	b.up(1)
	f := b.out(1, spec("extract"))
	many := after(1)
	many.Array = 4
	b.yes(submit(2, many))
	b.yes(submit(3, after(2)))
	if o := b.yes(cancel(2)); o.Task.Status != Cancelled || o.Task.Elements != 0 {
		t.Fatalf("it is %v", o.Task)
	}
	b.wantStatus(3, Cancelled, fmt.Sprintf("after %v: cancelled", tid(2)))
	b.yes(finish(1, f, exit(0)))
	b.no(core.CodeNo, submit(4, after(2)))
}

func TestATaskMayComeAfterAnElement(t *testing.T) {
	b := newBook(t)
	b.up(1)
	many := spec("render")
	many.Array = 2
	b.yes(submit(1, many))
	s, id := spec("show"), ElementID(tid(1), 2)
	s.After = [][]byte{id[:]}
	b.yes(submit(2, s))
	b.run(1, 1, 1, exit(0))
	b.wantHeld(2, true)
	b.run(1, 2, 1, exit(0))
	b.wantHeld(2, false)
}

func TestATaskThatMayNotQueueIsCancelledWhenNobodyIsUpAtItsTurn(t *testing.T) {
	b := newBook(t)
	b.up(1)
	f := b.out(1, spec("extract"))
	s := after(1)
	s.NoQueue, s.On = true, "web2"
	b.yes(submit(2, s))
	b.yes(finish(1, f, exit(0)))
	if got := b.task(2); got.Status != Cancelled || !strings.Contains(got.Reason, "no member") {
		t.Fatalf("it is %v", got)
	}
}

func TestWhatWaitsForATaskIsKnownFromASnapshot(t *testing.T) {
	b := newBook(t)
	b.up(1)
	f := b.out(1, spec("extract"))
	b.yes(submit(2, after(1)))
	many := after(2)
	many.All = true
	b.yes(submit(3, many))
	again, err := Decode(b.Encode())
	if err != nil {
		t.Fatal(err)
	}
	b.State = again
	b.yes(finish(1, f, exit(0)))
	b.wantHeld(2, false)
	b.wantHeld(3, true)
}
