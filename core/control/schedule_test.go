package control

import (
	"strings"
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/text/cron"
	"hb/core/wire"
)

func TestNamesOfSchedulesArePlainWords(t *testing.T) {
	for name, want := range map[string]bool{
		"rotate": true, "a": true, "7z": true, "nightly-backup_2.0": true, strings.Repeat("x", 100): true,
		"": false, "-rotate": false, ".hidden": false, "two words": false, "naïve": false, "a/b": false, strings.Repeat("x", 101): false,
	} {
		if ledger.IsScheduleName(name) != want {
			t.Errorf("%q: %t", name, !want)
		}
	}
}

func TestTheNextTimeOfAnIntervalCountsFromItsLast(t *testing.T) {
	last := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	sc := &wire.Schedule{Name: "x", Cron: "@every 1h", LastNanos: last.UnixNano(), Spec: &wire.Spec{}}
	for passed, want := range map[time.Duration]time.Duration{0: time.Hour, 50 * time.Minute: time.Hour, 90 * time.Minute: 2 * time.Hour} {
		if got := shownSchedule(sc, last.Add(passed), cron.Zones{}).Next[0].Sub(last); got != want {
			t.Errorf("%v after the last time, the next is %v after it, want %v", passed, got, want)
		}
	}
}
