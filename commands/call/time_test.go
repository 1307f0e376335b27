package call

import (
	"testing"
	"time"
)

func TestSinceTakesTimesAsJournalctlDoes(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 3, 29, 12, 0, 0, 0, berlin) // the clocks went forward that night
	for word, want := range map[string]string{
		"now": "03-29 12:00:00", "10m": "03-29 11:50:00", "-2h": "03-29 10:00:00", "1 day ago": "03-28 11:00:00", "1h 30min ago": "03-29 10:30:00",
		"03:00": "03-29 03:00:00", "3:00:07": "03-29 03:00:07", "today": "03-29 00:00:00", "yesterday": "03-28 00:00:00", "yesterday 22:00": "03-28 22:00:00",
		"2026-03-01": "03-01 00:00:00", "2026-03-01T22:00:30": "03-01 22:00:30", "2026-03-01 22:00 UTC": "03-01 23:00:00", "2026-03-01 22:00 +03:00": "03-01 20:00:00",
		"2026-03-01T22:00:00.5Z": "03-01 23:00:00", "@1772409600": "03-02 01:00:00",
		"+1h": "03-29 13:00:00", "5min left": "03-29 12:05:00", "-1hr": "03-29 11:00:00", "1 month ago": "02-27 00:30:00", "1.5h": "03-29 10:30:00", "0": "03-29 12:00:00",
		"Sun 2026-03-01 11:12:13": "03-01 11:12:13", "Fri 2026-03-01": "", "+1h ago": "", "10": "", "3 fortnights ago": "", "999y": "",
		"": "", "soon": "", "25:00": "", "2026-02-30": "", "03:00 Mars/Base": "", "--2h": "", "@x": "",
	} {
		got := ""
		if at, err := parsePast("since", word, now); err == nil {
			got = at.In(berlin).Format("01-02 15:04:05")
		}
		if got != want {
			t.Errorf("%q is %q, want %q", word, got, want)
		}
	}
}
