package commands

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"hb/core"
	"hb/core/text/cron"
)

// timeWords describes the values of --since and --until.
const timeWords = `--since and --until take a time as journalctl does: 03:00 (today), yesterday,
'yesterday 22:00', 2026-03-01, '2026-03-01 22:00:30 UTC', @SECONDS since 1970,
or how long ago: 10m, -2h, '3 days ago'.`

// A timeSpan is the time that --since and --until select. A zero time is no limit.
type timeSpan struct{ since, until time.Time }

// selectedSpan reads --until, and since as the value of --since.
func (c *call) selectedSpan(since string) (s timeSpan, err error) {
	now := time.Now()
	if since != "" {
		if s.since, err = parsePast("since", since, now); err != nil {
			return s, err
		}
	}
	if c.IsSet("until") {
		if s.until, err = parsePast("until", c.String("until"), now); err != nil {
			return s, err
		}
		if s.until.Before(s.since) {
			return s, usage("--until (%s) is before --since (%s)", s.until.Format(time.DateTime), s.since.Format(time.DateTime))
		}
	}
	if s.since.After(now) && !c.quiet {
		fmt.Fprintf(c.stderr, "hb: --since %s is in the future\nhint: a time of day is today's; 'yesterday 22:00' is last night\n", s.since.Format(time.DateTime))
	}
	return s, nil
}

// parsePast reads the value of --since or --until, in the zone of now unless it names one.
func parsePast(flag, word string, now time.Time) (time.Time, error) {
	text := strings.TrimSpace(word)
	if seconds, is := strings.CutPrefix(text, "@"); is {
		if n, err := strconv.ParseInt(seconds, 10, 34); err == nil {
			return time.Unix(n, 0), nil
		}
	}
	if ago, ok := parseAgo(text); ok {
		return now.Add(-ago), nil
	}
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return at, nil
	}
	if at, ok := parseDayAndTime(text, now); ok {
		return at, nil
	}
	return time.Time{}, usage("--%s %s: must be a time, like 03:00, yesterday or '2026-03-01 22:00', or a duration, like 10m", flag, word)
}

// parseAgo reads how long ago something was.
func parseAgo(text string) (time.Duration, bool) {
	if text == "now" {
		return 0, true
	}
	units := strings.NewReplacer(" ", "", "seconds", "s", "second", "s", "sec", "s", "minutes", "m", "minute", "m", "min", "m",
		"hours", "h", "hour", "h", "days", "d", "day", "d", "weeks", "w", "week", "w")
	ago, err := core.ParseDuration(units.Replace(strings.TrimPrefix(strings.TrimSuffix(text, " ago"), "-")))
	return ago, err == nil && ago >= 0
}

// parseDayAndTime reads a day, a time of day or both, and perhaps a zone.
func parseDayAndTime(text string, now time.Time) (time.Time, bool) {
	const form = `^(\d{4}-\d\d-\d\d|yesterday|today|tomorrow)?[ T]*(?:(\d{1,2}:\d\d)(:\d\d(?:\.\d+)?)?)? *(\S*)$`
	parts := regexp.MustCompile(form).FindStringSubmatch(text)
	if parts == nil || parts[1]+parts[2] == "" {
		return now, false
	}
	if zone := parts[4]; zone != "" {
		offset := ""
		if zone == "Z" || zone[0] == '+' || zone[0] == '-' {
			offset = zone
		}
		var err error
		if now, err = inZone(now, text, offset, zone); err != nil {
			return now, false
		}
	}
	day := parts[1]
	if days, named := map[string]int{"yesterday": -1, "": 0, "today": 0, "tomorrow": 1}[day]; named {
		day = time.Date(now.Year(), now.Month(), now.Day()+days, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
	}
	shown, err := time.Parse(time.DateTime, day+" "+cmp.Or(parts[2], "0:00")+cmp.Or(parts[3], ":00"))
	return cron.Moment(shown, now.Location()), err == nil
}

// stampOf returns a time in one word: with its date unless that is today's.
func stampOf(t time.Time) string {
	if t = t.Local(); t.Format(time.DateOnly) != time.Now().Format(time.DateOnly) {
		return t.Format("2006-01-02T15:04:05")
	}
	return t.Format("15:04:05.000")
}
