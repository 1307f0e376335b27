package cron

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// testZones have changes at midnight, of half an hour, of two hours, in the southern summer, by the moon, or none.
var testZones = []string{
	"Europe/Berlin", "Europe/Dublin", "America/New_York", "America/Havana", "America/Santiago", "America/Nuuk", "Africa/Cairo",
	"Africa/Casablanca", "Asia/Gaza", "Asia/Kathmandu", "Australia/Lord_Howe", "Pacific/Chatham", "Antarctica/Troll", "UTC",
}

func TestCalendarWithSystemZones(t *testing.T) {
	const dir = "/usr/share/zoneinfo"
	if _, err := os.Stat(dir + "/America/Nuuk"); err != nil {
		t.Skip("SKIPPED: tzdata is not installed, so the system's zones are NOT tested in this run")
	}
	testCalendar(t, os.DirFS(dir))
}

// Package time/tzdata is generated from the archive that this test reads.
func TestCalendarWithEmbeddedZones(t *testing.T) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Skipf("SKIPPED: the embedded zones are NOT tested in this run: %v", err)
	}
	archive, err := zip.OpenReader(filepath.Join(strings.TrimSpace(string(root)), "lib/time/zoneinfo.zip"))
	if err != nil {
		t.Skipf("SKIPPED: the embedded zones are NOT tested in this run: %v", err)
	}
	defer archive.Close()
	testCalendar(t, archive)
}

// testCalendar checks random lines around each end of a year and each change of a zone's offset.
func testCalendar(t *testing.T, zones fs.FS) {
	const day = 24 * time.Hour
	random := rand.New(rand.NewPCG(1, 2))
	for _, name := range testZones {
		data, err := fs.ReadFile(zones, name)
		if err != nil {
			t.Fatal(err)
		}
		zone, err := time.LoadLocationFromTZData(name, data)
		if err != nil {
			t.Fatal(err)
		}
		for at := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC); at.Year() <= 2100; at = at.Add(day) {
			_, before := at.In(zone).Zone()
			_, after := at.Add(day).In(zone).Zone()
			if before != after || at.Add(day).YearDay() == 1 {
				checkPeriod(t, random, at.Add(-day).In(zone), at.Add(2*day))
			}
		}
	}
}

// checkPeriod compares Next and Last for a random line with the times that watchClock finds.
func checkPeriod(t *testing.T, random *rand.Rand, from, until time.Time) {
	minute := 15 * random.IntN(4)
	hour := (22 + random.IntN(6)) % 24 // clocks are set at night
	step := 1 + random.IntN(6)
	rhythm := random.IntN(2) == 0
	text := fmt.Sprintf("%d %d * * *", minute, hour)
	matches := func(shown time.Time) bool { return shown.Minute() == minute && shown.Hour() == hour }
	if rhythm {
		text = fmt.Sprintf("%d */%d * * *", minute, step)
		matches = func(shown time.Time) bool { return shown.Minute() == minute && shown.Hour()%step == 0 }
	}
	line, err := Parse(text, "", Cronie)
	if err != nil {
		t.Fatal(err)
	}
	line.zone = from.Location()
	due := watchClock(from, until, rhythm, matches)
	previous := from.UnixNano()
	for _, want := range due {
		for _, after := range []int64{previous, previous + random.Int64N(want-previous), want - 1} {
			if got, ok := line.Next(after); !ok || got != want {
				t.Fatalf("%q in %v: Next(%v) = %v, %v; want %v", text, line.zone, time.Unix(0, after), time.Unix(0, got), ok, time.Unix(0, want))
			}
		}
		previous = want
	}
	most := random.IntN(2 * len(due))
	wantPassed := min(most, len(due)-1)
	if got, passed, _ := line.Last(from.UnixNano(), until.UnixNano(), most); got != previous || passed != wantPassed {
		t.Fatalf("%q in %v: Last until %v = %v, %d; want %v, %d", text, line.zone, until, time.Unix(0, got), passed, time.Unix(0, previous), wantPassed)
	}
}

// watchClock reads the local clock every quarter of an hour, and returns the times that are due. A rhythm is due
// whenever the clock matches. A time of day is due when the clock first reaches or passes it.
func watchClock(from, until time.Time, rhythm bool, matches func(time.Time) bool) []int64 {
	const step = 15 * time.Minute
	read := func(t time.Time) time.Time {
		year, month, day := t.Date()
		hour, minute, _ := t.Clock()
		return time.Date(year, month, day, hour, minute, 0, 0, time.UTC)
	}
	var due []int64
	reached := read(from)
	for now := from.Add(step); !now.After(until); now = now.Add(step) {
		shown := read(now)
		if rhythm {
			reached = shown.Add(-step)
		}
		for reached.Before(shown) {
			reached = reached.Add(step)
			if matches(reached) {
				due = append(due, now.UnixNano())
			}
		}
	}
	return slices.Compact(due)
}

func TestRareLineIsFoundAcrossLeapYears(t *testing.T) {
	line, err := Parse("*/30 0 29 2 */7", "Europe/London", Cronie) // on a Sunday
	if err != nil {
		t.Fatal(err)
	}
	want := time.Date(2128, 2, 29, 0, 0, 0, 0, time.UTC)
	if got, ok := line.Next(time.Date(2088, 3, 1, 0, 0, 0, 0, time.UTC).UnixNano()); !ok || got != want.UnixNano() {
		t.Errorf("Next = %v, %v; want %v", time.Unix(0, got), ok, want)
	}
}

func TestSearchEndsWhereUnixNanosecondsEnd(t *testing.T) {
	for _, text := range []string{"* * * * *", "@yearly", "@every 1h", "@every 2500000h"} {
		line, err := Parse(text, "Europe/Berlin", Cronie)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := line.Next(math.MaxInt64 - 1); ok {
			t.Fatalf("%q: Next = %v, want none", text, time.Unix(0, got))
		}
		last, _, found := line.Last(0, math.MaxInt64, 3)
		if _, more := line.Next(last); !found || more {
			t.Errorf("%q: Last = %v, %v; want the last time before the year 2263", text, time.Unix(0, last), found)
		}
	}
}
