package ledger

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func FuzzListHas(f *testing.F) {
	for _, list := range []string{"a", "ab,a", "aa,ba,ab", "ab,b,", "a,b", "aab,ab"} {
		for _, name := range []string{"", "a", "b", "ab", "a,b"} {
			f.Add(list, name)
		}
	}
	f.Fuzz(func(t *testing.T, list, name string) {
		want := name != "" && slices.Contains(strings.Split(list, ","), name)
		if got := listHas(list, name); got != want {
			t.Errorf("listHas(%q, %q) = %t, want %t", list, name, got, want)
		}
	})
}

func waitingFor(name string, names int) *wire.Schedule {
	sc := schedule(name, spec("page"))
	sc.Cron, sc.Event = "", "failed:"+strings.Repeat("a,", names-1)+"a"
	return sc
}

func TestLongEventsShareALimit(t *testing.T) {
	b := bookAt(t, core.FeaturesEventBounds-1)
	for i := range 5 {
		b.scheduled(waitingFor(fmt.Sprint("old", i), 125_000))
	}
	b.yes(raise(uint32(core.FeaturesNow)))
	b.reload()
	b.yes(setSchedule(waitingFor("old0", 125_000), true)) // a file that is applied again
	b.no(core.CodeBadInput, setSchedule(waitingFor("new", 1000), false))
	b.scheduled(waitingFor("short", 400))
	b.yes(dropSchedule("old0"))
	b.scheduled(waitingFor("new", 1000))
}

func TestOneCommandAboutManyMembersMakesABoundedNumberOfTasks(t *testing.T) {
	const members, schedules = 210, 100
	b := chained(t)
	var rows []*wire.Row
	for id := range uint64(members) {
		rows = append(rows, &wire.Row{Id: id + 2, Name: fmt.Sprint("m", id), Instance: 1, Features: uint32(core.FeaturesNow)})
	}
	for i := range schedules {
		b.onEvent(fmt.Sprint("s", i), "agreed-up")
	}
	b.yes(up(rows...))
	if got := b.Open(); got != 20_000 {
		t.Errorf("%d tasks were made, want 20000", got)
	}
	b.wantCounts("s0", 200, 10)
}
