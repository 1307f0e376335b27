package call

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/core/api"
	"hb/core/text/cron"
)

// TimeHelp describes the values of --since and --until.
const TimeHelp = `--since and --until take a time as journalctl does. Examples are 03:00 (today),
yesterday, 'yesterday 22:00', 2026-03-01, and '2026-03-01 22:00:30 UTC'. For
Unix time, write @SECONDS. You can also count back from now (10m, -2h,
'1 month ago'), or forward (+1h).`

// A TimeSpan is the time that --since and --until select. A zero time is no limit.
type TimeSpan struct{ Since, Until time.Time }

// SelectedSpan reads --until, and since as the value of --since.
func (c *Call) SelectedSpan(since string) (s TimeSpan, err error) {
	now := time.Now()
	if since != "" {
		if s.Since, err = parsePast("since", since, now); err != nil {
			return s, err
		}
	}
	if c.IsSet("until") {
		if s.Until, err = parsePast("until", c.String("until"), now); err != nil {
			return s, err
		}
		if s.Until.Before(s.Since) {
			return s, Usagef("--until (%s) is before --since (%s)", s.Until.Format(time.DateTime), s.Since.Format(time.DateTime))
		}
	}
	if s.Since.After(now) && !c.Quiet {
		fmt.Fprintf(c.Stderr, "hb: --since %s is in the future\nhint: a time of day is today's; 'yesterday 22:00' is last night\n", s.Since.Format(time.DateTime))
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
	if offset, ok := parseOffset(text); ok {
		return now.Add(offset), nil
	}
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return at, nil
	}
	weekday, text := cutWeekday(text)
	if at, ok := parseDayAndTime(text, now); ok {
		if weekday != "" && weekday != at.Weekday().String() {
			return at, Usagef("--%s %s: that day is a %s", flag, word, at.Weekday())
		}
		return at, nil
	}
	return time.Time{}, Usagef("--%s %s: must be a time, like 03:00, yesterday or '2026-03-01 22:00', or a duration, like 10m", flag, word)
}

// cutWeekday removes a leading day of the week, like Fri or friday, and returns its full name.
func cutWeekday(text string) (weekday, rest string) {
	first, rest, _ := strings.Cut(text, " ")
	for day := range time.Weekday(7) {
		if name := day.String(); strings.EqualFold(first, name) || strings.EqualFold(first, name[:3]) {
			return name, strings.TrimSpace(rest)
		}
	}
	return "", text
}

// parseOffset reads a time relative to now, as in systemd.time(7). A bare duration is in the past.
func parseOffset(text string) (offset time.Duration, ok bool) {
	m := regexp.MustCompile(`^([+-]?) *((?:[\d.]+ *\pL* *)+?)( ago| left)?$`).FindStringSubmatch(text)
	if m == nil || m[1] == "+" && m[3] == " ago" || m[1] == "-" && m[3] == " left" {
		return 0, text == "now"
	}
	for _, part := range regexp.MustCompile(`([\d.]+) *(\pL*)`).FindAllStringSubmatch(m[2], -1) {
		n, err := strconv.ParseFloat(part[1], 64)
		unit := timeUnit(part[2])
		if err != nil || unit == 0 && part[0] != "0" || n*float64(unit)+float64(offset) >= math.MaxInt64 {
			return 0, false
		}
		offset += time.Duration(n * float64(unit))
	}
	if m[1] != "+" && m[3] != " left" {
		offset = -offset
	}
	return offset, true
}

// timeUnit returns the length of a unit of systemd.time(7), or 0.
func timeUnit(word string) time.Duration {
	const day, year = 24 * time.Hour, 8766 * time.Hour
	for unit, names := range map[time.Duration]string{
		time.Nanosecond: "ns", time.Microsecond: "us µs μs usec", time.Millisecond: "ms msec", time.Second: "s sec second seconds",
		time.Minute: "m min minute minutes", time.Hour: "h hr hour hours", day: "d day days", 7 * day: "w week weeks",
		year / 12: "M month months", year: "y year years",
	} {
		if slices.Contains(strings.Fields(names), word) {
			return unit
		}
	}
	return 0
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
		if now, err = InZone(now, text, offset, zone); err != nil {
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

// Timestamp returns a time in one word: with its date unless that is today's.
func Timestamp(t time.Time) string {
	if t = t.Local(); t.Format(time.DateOnly) != time.Now().Format(time.DateOnly) {
		return t.Format("2006-01-02T15:04:05")
	}
	return t.Format("15:04:05.000")
}

// Contains reports whether an event belongs to a span. A gap does if some of the missing events may.
func (s TimeSpan) Contains(e *api.Event) bool {
	begins := e.Time
	if e.Kind == "gap" {
		begins = (time.Time{})
		if e.MissingSince != nil {
			begins = *e.MissingSince
		}
	}
	return !e.Time.Before(s.Since) && (s.Until.IsZero() || !begins.After(s.Until))
}

// InZone returns now in the zone with the given offset or name, if there is one. Errors quote word.
func InZone(now time.Time, word, offset, name string) (time.Time, error) {
	switch {
	case offset != "":
		t, err := time.Parse("Z0700", strings.Replace(offset, ":", "", 1))
		if err != nil {
			return now, Usagef("--at %q: there is no offset %s", word, offset)
		}
		return now.In(t.Location()), nil
	case name != "":
		zone, err := time.LoadLocation(name)
		if err != nil {
			zone, err = abbreviatedZone(now, name)
		}
		if err != nil || name == "Local" {
			return now, Usagef("--at %q: there is no time zone %s", word, name).WithHint("a time zone has a name like Europe/Berlin or UTC; an offset like +01:00 works, too")
		}
		return now.In(zone), nil
	}
	return now, checkLocalZone(word)
}

// abbreviatedZone returns the fixed zone for an abbreviation, such as CEST, of now's location.
// It accepts no others, because they are ambiguous.
func abbreviatedZone(now time.Time, name string) (*time.Location, error) {
	for months := 0; months < 12; months++ {
		if abbreviation, offset := now.AddDate(0, months, 0).Zone(); abbreviation == name {
			return time.FixedZone(name, offset), nil
		}
	}
	return nil, fmt.Errorf("unknown time zone %s", name)
}

// checkLocalZone returns an error if TZ is set to a zone that hb does not know, like CET-1CEST:
// the local clock would then be taken for one that shows UTC.
func checkLocalZone(word string) error {
	zone := strings.TrimPrefix(os.Getenv("TZ"), ":")
	isUTC := zone == "" || zone == "UTC" || strings.HasSuffix(zone, "0") && !strings.ContainsAny(zone, "123456789") // UTC0
	if isUTC || time.Local.String() != "UTC" {
		return nil
	}
	return Usagef("--at %q: hb does not know the time zone of this shell, TZ=%s", word, zone).WithHint("name one, as in --at '22:00 Europe/Berlin'")
}
