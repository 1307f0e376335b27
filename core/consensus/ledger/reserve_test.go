package ledger

import (
	"fmt"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/wire"
)

// fill applies commands until one is refused as busy, and returns how many were taken.
func (b *book) fill(next func(i int) *wire.Command) int {
	b.Helper()
	for i := 0; ; i++ {
		b.now++
		if v := b.Apply(b.applied+1, &wire.Entry{WallNanos: b.now, Commands: []*wire.Command{next(i)}})[0].Verdict; v != nil {
			if err := Check(b.State); err != nil || core.Code(v.Code) != core.CodeBusy {
				b.Fatal(v, err)
			}
			return i
		}
	}
}

func (b *book) taskBy(user string) *wire.Command {
	id := core.MintTaskID(b.now/1e6+1, [10]byte([]byte(fmt.Sprintf("%010d", b.applied))))
	return &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: &wire.Spec{Argv: []string{"true"}, By: user}}}}
}

func TestAFullQueueHasReserves(t *testing.T) {
	b := sharedBook(t)
	b.bounds.open = 1000
	b.yes(scheduleBy("sam", "alarm", "set:alarm"))
	want := func(user string, n int) {
		t.Helper()
		if got := b.fill(func(int) *wire.Command { return b.taskBy(user) }); got != n {
			t.Errorf("%s got %d tasks in, want %d", user, got, n)
		}
	}
	want("sam", 1000)
	if user, open := b.Busiest(); !b.QueueFull() || user != "sam" || open != 1000 {
		t.Errorf("full: %v, with %d of %s", b.QueueFull(), open, user)
	}
	b.features = core.FeaturesReserves - 1
	want("root", 0)
	b.features = core.FeaturesReserves
	for i := range 10 {
		want(fmt.Sprint("user", i), 10)
	}
	want("late", 0)
	b.yes(valueBy("sue", "alarm", []byte("1")))
	if sc, _ := b.Schedule("alarm"); sc.Fired != 1 {
		t.Errorf("the schedule was skipped: %v", sc)
	}
	want("root", 199)
}

func TestSchedulesAndValuesHaveReserves(t *testing.T) {
	b := sharedBook(t)
	for _, c := range []struct {
		user              string
		schedules, values int
	}{{"sam", 1000, 255}, {"sue", 10, 2}, {"root", 290, 75}} {
		schedules := b.fill(func(i int) *wire.Command { return scheduleBy(c.user, fmt.Sprint(c.user, i), Drained) })
		values := b.fill(func(i int) *wire.Command {
			return valueBy(c.user, fmt.Sprint(c.user, i), make([]byte, valuetable.MaxValueBytes))
		})
		if schedules != c.schedules || values != c.values {
			t.Errorf("%s got %d schedules and %d values in, want %+v", c.user, schedules, values, c)
		}
	}
	b.yes(valueBy("sam", "sam0", []byte("shorter")))
	if _, err := Decode(b.Encode()); err != nil {
		t.Errorf("a ledger that uses its reserves does not open: %v", err)
	}
}
