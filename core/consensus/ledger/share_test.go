package ledger

import (
	"fmt"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestLikeTasksHoldOneSpec(t *testing.T) {
	b := newBook(t)
	b.yes(submit(1, spec("true")))
	b.yes(submit(2, spec("true")))
	other := spec("true")
	other.Cwd = "/tmp"
	b.yes(submit(3, other))
	if b.task(1).Spec != b.task(2).Spec || b.task(3).Spec == b.task(1).Spec || b.task(3).Spec.Cwd != "/tmp" {
		t.Fatalf("they hold %p, %p and %p", b.task(1).Spec, b.task(2).Spec, b.task(3).Spec)
	}
	twin, err := Decode(b.Encode())
	if err != nil || twin.Tasks()[0].Spec != twin.Tasks()[1].Spec {
		t.Fatalf("read again they hold one each, %v", err)
	}
}

func TestFewSpecsAreRemembered(t *testing.T) {
	s := shared{}
	for n := range 3 * sharedMost {
		s.of(spec("true", fmt.Sprint(n)))
	}
	if len(s) > sharedMost {
		t.Fatalf("%d are", len(s))
	}
}

// The same cron line on two machines may submit as two users.
func TestWhoSubmitsIsNoPartOfWhatIsSubmitted(t *testing.T) {
	b := newBook(t)
	by := func(who string) *wire.Spec {
		return &wire.Spec{Name: "x", Argv: []string{"x"}, Key: "nightly", By: who}
	}
	b.yes(submit(1, by("alice")))
	if o := b.yes(submit(2, by("bob"))); core.TaskID(o.Task.Id) != tid(1) || o.Task.Spec.By != "alice" {
		t.Errorf("the same key and content gave %v", o.Task)
	}
	plan := func(who string) *wire.Command {
		s := by(who)
		s.Key = ""
		return setSchedule(schedule("plan", s), false)
	}
	b.yes(plan("alice"))
	b.yes(plan("bob"))
	if sc, _ := b.Schedule("plan"); sc.Spec.By != "alice" {
		t.Errorf("the same definition again gives it to %s", sc.Spec.By)
	}
}
