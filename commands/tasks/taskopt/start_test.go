package taskopt

import (
	"strings"
	"testing"
	"time"

	"hb/commands/render"
)

func TestWhenATaskIsToBegin(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 3, 28, 21, 30, 40, 0, berlin)
	for word, want := range map[string]string{
		"22:00":                       "2026-03-28 22:00:00 +01:00",
		"8:05":                        "2026-03-29 08:05:00 +02:00",
		"21:29":                       "2026-03-29 21:29:00 +02:00",
		"21:30":                       "2026-03-28 21:30:00 +01:00", // now
		"21:31:05":                    "2026-03-28 21:31:05 +01:00",
		"2026-04-01 22:00":            "2026-04-01 22:00:00 +02:00",
		"2026-04-01T22:00:30":         "2026-04-01 22:00:30 +02:00",
		"2026-04-01T22:00:30.5Z":      "2026-04-01 22:00:30 +00:00",
		"2026-04-01T22:00:30+05:30":   "2026-04-01 22:00:30 +05:30",
		"2026-07-01 10:00 CEST":       "2026-07-01 10:00:00 +02:00",
		"22:00 UTC":                   "2026-03-28 22:00:00 +00:00",
		"20:00 UTC":                   "2026-03-29 20:00:00 +00:00",
		"03:00 Asia/Tokyo":            "2026-03-30 03:00:00 +09:00",
		"02:30":                       "2026-03-29 03:00:00 +02:00: the clock skips 02:30 that day",
		"2026-10-25 02:30":            "2026-10-25 02:30:00 +02:00, the first time that the clock shows 02:30 that day; the second is '2026-10-25 02:30 +01:00'",
		"2026-10-25 02:30 +01:00":     "2026-10-25 02:30:00 +01:00",
		"2026-10-25 01:59":            "2026-10-25 01:59:00 +02:00",
		"2026-10-25 03:00":            "2026-10-25 03:00:00 +01:00",
		"2026-03-28 21:29":            "has passed: it is 2026-03-28 21:30 CET",
		"2026-03-28 20:29 UTC":        "has passed: it is 2026-03-28 20:30 UTC",
		"25:00":                       "there is no such time",
		"2026-02-29 10:00":            "there is no such time",
		"22:00 Europe/Barlin":         "no time zone Europe/Barlin",
		"22:00 +99:00":                "there is no offset",
		"22":                          "is not a time",
		"10pm":                        "is not a time",
		"now + 2 hours":               "is not a time",
		"2026-04-01":                  "is not a time",
		"22:00\n; rm":                 "is not a time",
		"22:00 ../../../etc/timezone": "is not a time",
	} {
		at, note, err := parseTime(word, now)
		got := at.Format("2006-01-02 15:04:05 -07:00") + note
		if err != nil {
			got = err.Error()
		}
		if got != want && (err == nil || !strings.Contains(got, want)) {
			t.Errorf("%q: %s, not %s", word, got, want)
		}
	}
}

func TestWhatATaskWaitsForIsToldByTheLocalClock(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	got := render.LocalTimes("for the end of task x (held); until 2026-12-24T21:00:00Z", berlin)
	if want := "for the end of task x (held); until 2026-12-24 22:00:00 CET"; got != want {
		t.Errorf("%q, not %q", got, want)
	}
}
