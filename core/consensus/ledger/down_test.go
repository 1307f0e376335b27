package ledger

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/directory"
)

// paged counts the tasks that schedules of these events make of a member that goes down
// for one reason after the other.
func paged(t *testing.T, level core.Features, reasons []string, events ...string) (counts []int) {
	t.Helper()
	b := newBook(t)
	b.up(3)
	b.features = level
	for _, event := range events {
		sc := schedule(event, spec("page"))
		sc.Cron, sc.Event, sc.Overlap = "", event, OverlapAllow
		b.scheduled(sc)
	}
	for _, reason := range reasons {
		b.yes(down(reason, 1, 1))
	}
	for _, event := range events {
		sc, _ := b.Schedule(event)
		counts = append(counts, int(sc.Fired))
	}
	return counts
}

func TestASchedulePagesForNoRestartButForOneThatIsOverdue(t *testing.T) {
	const any, some, restarts = "agreed-down", "agreed-down:crash,overdue", "agreed-down:restart"
	for _, c := range []struct {
		reasons             []string
		any, some, restarts int
	}{
		{[]string{Restart}, 0, 0, 1},
		{[]string{Restart, Overdue}, 1, 1, 1},
		{[]string{Restart, Overdue, Overdue, Restart}, 1, 1, 1},
		{[]string{Crash, Overdue}, 1, 1, 0},
		{[]string{Shutdown, Overdue}, 1, 0, 0},
		{[]string{directory.Left}, 1, 0, 0},
	} {
		got := paged(t, core.FeaturesNow, c.reasons, any, some, restarts)
		if got[0] != c.any || got[1] != c.some || got[2] != c.restarts {
			t.Errorf("%v made %v tasks, not %d, %d, %d", c.reasons, got, c.any, c.some, c.restarts)
		}
	}
	if got := paged(t, core.FeaturesDownDetails-1, []string{Restart, Overdue}, any); got[0] != 1 {
		t.Errorf("among older members %d tasks are made of a restart", got[0])
	}
}

func TestWhatIsOverdueHasBeenDownSinceItsRestart(t *testing.T) {
	b := newBook(t)
	b.up(1)
	b.features = core.FeaturesNow
	b.yes(down(Restart, 1, 1))
	since := b.wantMember(1, directory.Down, 1).SinceNanos
	b.yes(down(Overdue, 1, 1))
	if m := b.wantMember(1, directory.Down, 1); m.Reason != Overdue || m.SinceNanos != since {
		t.Errorf("it is down (%s) since %d, not %d", m.Reason, m.SinceNanos, since)
	}
}

func TestAScheduleNamesDetailsThatThereAre(t *testing.T) {
	for event, code := range map[string]core.Code{
		"agreed-down:crash": 0, "agreed-down:crash,left": 0, "agreed-down:": core.CodeBadInput, "agreed-down:crash,": core.CodeBadInput,
		"agreed-down:sleep": core.CodeBadInput, "agreed-up:crash": core.CodeBadInput, "leader:crash": core.CodeBadInput,
	} {
		b := newBook(t)
		b.features = core.FeaturesNow
		sc := schedule("page", spec("page"))
		sc.Cron, sc.Event = "", event
		if code == 0 {
			b.scheduled(sc)
			b.features = core.FeaturesDownDetails - 1
			sc.Name, code = "late", core.CodeBusy
		}
		b.no(code, setSchedule(sc, false))
	}
}
