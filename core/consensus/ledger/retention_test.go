package ledger

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// newArchivingBook returns a ledger with two members that holds two ended tasks.
func newArchivingBook(t *testing.T) *book {
	b := newBook(t)
	b.up(2)
	b.features, b.bounds.recent = core.FeaturesHistory, 2
	return b
}

func (b *book) runToEnd(n byte, s *wire.Spec, code int32) {
	b.Helper()
	b.yes(finish(n, b.out(n, s), exit(code)))
}

func (b *book) wantMoved(want ...byte) {
	b.Helper()
	moved, _ := b.TakeMoved()
	if !slices.EqualFunc(moved.Records, want, func(r Record, n byte) bool { return core.TaskID(r.Task().Id) == tid(n) }) {
		b.Fatalf("%d records have moved, want the tasks %v", len(moved.Records), want)
	}
}

func (b *book) restart() {
	b.Helper()
	s, err := Decode(b.Encode())
	if err != nil {
		b.Fatal(err)
	}
	s.bounds, b.State = b.bounds, s
}

func withKey(key string, keep time.Duration) *wire.Spec {
	s := spec("pay")
	s.Key, s.KeepNanos = key, int64(keep)
	return s
}

func TestTheEndOfATaskFixesItsExpiry(t *testing.T) {
	b := newArchivingBook(t)
	b.bounds.recent = 10
	b.runToEnd(1, spec("usual"), 0)
	b.yes(&wire.Command{Proposer: 1, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: 1, Free: true, KeepNanos: int64(time.Hour)}}})
	b.runToEnd(2, spec("short"), 1)
	b.runToEnd(3, withKey("", 30*24*time.Hour), 0)
	b.runToEnd(4, withKey("k", 0), 1)
	b.yes(submit(5, spec("never")))
	b.yes(cancel(5))
	for n, want := range map[byte]time.Duration{1: DefaultKeep, 2: time.Hour, 3: 30 * 24 * time.Hour, 4: KeyAfterFailure, 5: DefaultKeep} {
		if task := b.task(n); time.Duration(Expires(task)-task.EndedNanos) != want {
			t.Errorf("task %d is kept for %v, want %v", n, time.Duration(Expires(task)-task.EndedNanos), want)
		}
	}
	if due := b.Due(b.now+int64(2*time.Hour), 10); !slices.Equal(due, []core.TaskID{tid(2)}) {
		t.Fatalf("due after two hours: %v", due)
	}
	b.yes(expire(2))
	b.wantMoved(2)
}

func TestALargeTaskMovesAloneAndAfterItsEntry(t *testing.T) {
	b := newArchivingBook(t)
	b.runToEnd(1, spec("small"), 0)
	large := spec("large")
	large.Array = 10
	b.yes(submit(2, large))
	b.yes(cancel(2))
	if b.task(2); !b.Overfull() {
		t.Fatal("eleven records are within the bound of two")
	}
	b.yes(expire())
	b.wantMoved(2)
	b.task(1)
}

func TestASubmitThatMayRepeatAMovedOneNeedsItsProposersWord(t *testing.T) {
	b := newArchivingBook(t)
	early := b.Applied()
	for n := range byte(3) {
		b.runToEnd(5+n, spec("job"), 0)
	}
	b.wantMoved(5)
	b.restart()
	again := submit(5, spec("job"))
	b.no(core.CodeBadInput, again)
	again.GetSubmit().AbsentAt = early // true then, and no longer
	b.no(core.CodeBadInput, again)

	late, before := submit(4, spec("late")), tid(5)
	late.GetSubmit().AbsentAt, late.GetSubmit().Spec.After = b.Applied(), [][]byte{before[:]}
	b.no(core.CodeUnheard, late)
	late.GetSubmit().Met = [][]byte{before[:]}
	if b.yes(late).Task.Held {
		t.Error("it waits for a task that has ended")
	}
}

func TestAKeyOutlastsTheMoveOfItsTaskAndEndsInTime(t *testing.T) {
	b := newArchivingBook(t)
	b.runToEnd(1, withKey("month", 30*24*time.Hour), 0)
	b.runToEnd(2, withKey("day", 0), 0)
	b.runToEnd(3, spec("other"), 0)
	b.runToEnd(4, withKey("recent", 0), 0)
	b.wantMoved(1, 2)
	b.restart()
	if o := b.yes(submit(10, withKey("day", 0))); core.TaskID(o.Earlier.Task) != tid(2) || o.Task != nil {
		t.Fatalf("the key gives %v and %v", o.Earlier, o.Task)
	}
	b.no(core.CodeBadInput, submit(11, withKey("day", time.Hour)))

	b.now += int64(KeyAfterSuccess + time.Minute)
	if o := b.yes(submit(10, withKey("day", 0))); o.Earlier == nil {
		t.Fatal("the time of an entry that is no Expire, which may be wrong, frees a key")
	}
	if due := b.Due(b.now, 9); !b.KeysDue(b.now) || !slices.Equal(due, []core.TaskID{tid(4)}) {
		t.Fatalf("due are %v, and held keys: %t", due, b.KeysDue(b.now))
	}
	b.yes(expire(4))
	for n, key := range []string{"day", "recent"} {
		if o := b.yes(submit(byte(12+n), withKey(key, 0))); core.TaskID(o.Task.Id) != tid(byte(12+n)) {
			t.Errorf("the key %s lasts for more than a day", key)
		}
	}
	b.now += int64(28 * 24 * time.Hour)
	b.yes(expire())
	if o := b.yes(submit(14, withKey("month", 30*24*time.Hour))); core.TaskID(o.Earlier.Task) != tid(1) {
		t.Errorf("after 29 days the key gives %v", o.Earlier)
	}
	b.restart()
}

func TestNewKeysAreRefusedBeforeOldOnesAreForgotten(t *testing.T) {
	b := newArchivingBook(t)
	b.bounds.keys = 4
	for n := range byte(4) {
		b.runToEnd(1+n, withKey(string('a'+rune(n)), 0), 0)
	}
	b.no(core.CodeBusy, submit(5, withKey("e", 0)))
	if o := b.yes(submit(6, withKey("a", 0))); core.TaskID(o.Earlier.Task) != tid(1) {
		t.Errorf("the oldest key gives %v", o.Earlier)
	}
	b.now += int64(KeyAfterSuccess)
	b.yes(expire())
	b.yes(submit(5, withKey("e", 0)))
}
