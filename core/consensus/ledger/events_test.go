package ledger

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// chained is a book whose members know that the end of a task is an event.
func chained(t *testing.T) *book {
	b := newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(raise(uint32(core.FeaturesNow)))
	return b
}

// onEvent takes in a schedule that runs a program of its own name at each event.
func (b *book) onEvent(name, event string) {
	b.Helper()
	sc := schedule(name, spec(name))
	sc.Cron, sc.Event, sc.Overlap = "", event, OverlapAllow
	b.yes(setSchedule(sc, false))
}

// lastOf is the last task that a schedule has made.
func (b *book) lastOf(name string) *wire.Task {
	b.Helper()
	sc, _ := b.Schedule(name)
	t, ok := b.Task(core.TaskID(append(sc.GetTask(), make([]byte, 16)...)))
	if !ok {
		b.Fatalf("schedule %s has made no task", name)
	}
	return t
}

// runs ends a task that waits for a member.
func (b *book) runs(t *wire.Task, r *wire.Result) Outcome {
	b.Helper()
	id := core.TaskID(t.Id)
	return b.yes(finishOf(id, b.yes(assignTo(id, 1, 1, 1)).Fence, r))
}

func TestASchedulesTaskFollowsTheEndOfAnother(t *testing.T) {
	b := chained(t)
	b.onEvent("load", "succeeded:extract")
	b.onEvent("page", "failed:extract,load")
	b.onEvent("report", "succeeded:nightly,load")
	b.yes(submit(1, spec("extract")))
	b.runs(b.task(1), exit(0))
	made := b.lastOf("load")
	env := []string{"HB_SCHEDULE=load", "HB_EVENT_KIND=succeeded", "HB_EVENT_SUBJECT=" + tid(1).String(), "HB_EVENT_DETAIL=succeeded", "HB_EVENT_NAME=extract"}
	if !slices.Equal(made.Spec.Env, env) || made.Status != Queued {
		t.Fatalf("it made %v", made)
	}
	b.wantCounts("page", 0, 0)
	b.runs(made, exit(3))
	if made = b.lastOf("page"); !slices.Contains(made.Spec.Env, "HB_EVENT_DETAIL=failed: exit 3") || !slices.Equal(made.Chain, []string{"load", "page"}) {
		t.Fatalf("it made %v", made)
	}
	b.wantCounts("report", 0, 0)
	b.scheduled(schedule("nightly", spec("sh"))) // by the schedule's name
	b.yes(fireByHand("nightly", 2))
	b.runs(b.task(2), exit(0))
	b.wantCounts("report", 1, 0)
	b.yes(submit(3, spec("extract")))
	b.yes(cancel(3))
	b.wantCounts("load", 1, 0)
	b.wantCounts("page", 1, 0)
}

func TestARepetitionFiresItsFailureButNotItsSuccess(t *testing.T) {
	b := chained(t)
	b.onEvent("load", "succeeded:extract")
	b.onEvent("page", "failing:extract")
	b.onEvent("calm", "recovered:extract")
	repetition := spec("extract")
	repetition.Repetition = true
	b.yes(submit(1, repetition))
	b.runs(b.task(1), exit(3))
	b.wantCounts("page", 1, 0)
	b.runs(b.lastOf("page"), exit(0))
	b.yes(submit(2, repetition))
	b.runs(b.task(2), exit(0))
	b.wantCounts("load", 0, 0)
	b.wantCounts("calm", 0, 0)
	b.yes(submit(3, spec("extract")))
	b.runs(b.task(3), exit(0))
	b.wantCounts("load", 1, 0)
	b.wantCounts("calm", 1, 0)
}

func TestAScheduleDoesNotLeadToItself(t *testing.T) {
	b := chained(t)
	b.onEvent("ping", "succeeded:pong,start")
	b.onEvent("pong", "succeeded:ping")
	b.yes(submit(1, spec("start")))
	b.runs(b.task(1), exit(0))
	b.runs(b.lastOf("ping"), exit(0))
	o := b.runs(b.lastOf("pong"), exit(0))
	b.wantCounts("ping", 1, 1)
	want := Event{"schedule-skipped", "ping", "it would go round in a circle: ping, pong, ping"}
	if !slices.Contains(o.Events, want) {
		t.Fatalf("the events are %v", o.Events)
	}
	b.yes(fireByHand("pong", 2))
	b.runs(b.task(2), exit(0))
	b.runs(b.lastOf("ping"), exit(0))
	b.wantCounts("pong", 2, 1)
}

func TestAFailuresTaskLeadsToNoCircleEither(t *testing.T) {
	b := chained(t)
	sc := schedule("retry", spec("extract"))
	sc.Cron, sc.Event, sc.Overlap, sc.Spec.OnFailure = "", "failed:page", OverlapAllow, "/bin/page"
	b.yes(setSchedule(sc, false))
	b.yes(submit(1, spec("page")))
	b.runs(b.task(1), exit(1))
	failed := b.lastOf("retry")
	b.runs(failed, exit(1))
	page, _ := b.Task(FollowUpID(core.TaskID(failed.Id)))
	b.runs(page, exit(1))
	b.wantCounts("retry", 1, 1)
}

// A task for members that are all down ends at once, which is an event again: ten
// schedules that all wait for each other would make millions of tasks in one command.
func TestSchedulesThatLeadToEachOtherAtOnceAreBounded(t *testing.T) {
	b := chained(t)
	b.downDatabase()
	for i := range 10 {
		s := onDatabases("none")
		sc := schedule(fmt.Sprintf("s%d", i), s)
		sc.Cron, sc.Event, sc.Overlap = "", "failed:none", OverlapAllow
		b.yes(setSchedule(sc, false))
	}
	b.yes(submit(1, spec("none")))
	b.runs(b.task(1), exit(1))
	if n := len(b.Tasks()); n != maxMade+1 {
		t.Fatalf("there are %d tasks", n)
	}
}

func TestAScheduleCannotWaitForWhatCannotBe(t *testing.T) {
	b := chained(t)
	for event, word := range map[string]string{"succeeded": "succeeded:NAME", "failed:": "failed:NAME", "failed:a,": "failed:NAME", "ended:a": "succeeded, failed"} {
		sc := schedule("x", spec("x"))
		sc.Cron, sc.Event = "", event
		if o := b.no(core.CodeBadInput, setSchedule(sc, false)); !strings.Contains(o.Verdict.Message, word) {
			t.Errorf("%s: %s", event, o.Verdict.Message)
		}
	}
	b.yes(submit(1, spec("true")))
	b.no(core.CodeBadInput, setSchedule(schedule("x", after(1)), false))
}
