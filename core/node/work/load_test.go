package work_test

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/work"
)

func TestALargerChangeOfLoadIsReportedSooner(t *testing.T) {
	for stress, want := range map[uint16]time.Duration{1000: time.Second, 400: time.Second, 50: 8 * time.Second, 0: cluster.LoadInterval} {
		f := newFixture(t, 2)
		f.reports = nil
		f.part.Measured(core.Load{Stress: stress})
		f.Pass(want - time.Millisecond)
		early := len(f.reports)
		f.Pass(time.Millisecond)
		if load := (core.Load{Stress: stress, Slots: 2}); early != 0 || !slices.Equal(f.reports, []core.Load{load}) || f.part.Load() != load {
			t.Errorf("stress %d: reports %+v, of which %d came before %v", stress, f.reports, early, want)
		}
	}
}

func TestAnIdleNodeWakesForItsNextLoadReport(t *testing.T) {
	f := newFixture(t, 2)
	if got := f.part.Next().Sub(f.Now); got != cluster.LoadInterval {
		t.Errorf("Next is in %v", got)
	}
}

func TestANodeThatCannotStartTasksReportsNoSlots(t *testing.T) {
	for name, disable := range map[string]func(*fixture){
		"obstacle": func(f *fixture) { f.obstacle = "the disk is full" },
		"leaving":  func(f *fixture) { f.leaving = true },
		"stopping": func(f *fixture) { f.stopping = true },
	} {
		f := newFixture(t, 2)
		disable(f)
		f.part.ReportLoad()
		if !slices.Equal(f.reports, []core.Load{{Slots: 2}, {}}) {
			t.Errorf("%s: reports %+v", name, f.reports)
		}
	}
}

func TestNewSlotsAreReportedAtOnce(t *testing.T) {
	f := newFixture(t, 2)
	f.part.Reconfigured(8)
	f.part.Reconfigured(0)
	if !slices.Equal(f.reports, []core.Load{{Slots: 2}, {Slots: 8}, {Slots: 1}}) {
		t.Errorf("reports %+v", f.reports)
	}
}

func TestTheHistoryKeepsEachMinutesPeakForAnHour(t *testing.T) {
	f := newFixture(t, 2)
	f.Peers[3] = cluster.Peer{Load: core.Load{Stress: 5}, HasLoad: true} // not heard again
	for minute := range uint16(62) {
		f.part.HandleLoad(2, core.Load{Stress: 100 - minute})
		f.part.HandleLoad(2, core.Load{Stress: 1})
		f.Now = f.Now.Add(time.Minute)
		f.Settle()
	}
	body, _ := f.Answer(f.ask(work.GetLoad{}))
	minutes := body.(work.LoadView).Minutes
	want := []work.MinuteLoad{{ID: 2, Stress: 98}, {ID: 3, Stress: 5}}
	if len(minutes) != 60 || !slices.Equal(minutes[0].Members, want) || minutes[59].Wall != f.View.Wall() {
		t.Errorf("%d minutes from %+v, want 60 from %+v", len(minutes), minutes[0], want)
	}
}

func TestANodeThatIsAboutToStopReportsNoSlotsAtOnce(t *testing.T) {
	f := newFixture(t, 2)
	f.part.CloseSlots()
	if want := []core.Load{{Slots: 2}, {}}; !slices.Equal(f.reports, want) {
		t.Errorf("reports %+v, want %+v", f.reports, want)
	}
}
