package taskopt

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/core/text/cron"
)

// startTime returns the start time given by --at or --in, or nil to start at once. It saves a
// description of the time for ReportStart.
func (o *Options) startTime(now time.Time) (*time.Time, error) {
	at, note := now.Add(o.In), ""
	switch {
	case o.At != "" && o.Given["in"]:
		return nil, call.Usagef("--at and --in contradict each other")
	case o.At != "":
		var err error
		if at, note, err = parseTime(o.At, now); err != nil {
			return nil, err
		}
	case !o.Given["in"]:
		return nil, nil
	}
	if at.Year() >= 2200 {
		return nil, call.Usagef("%s is too far in the future", at.Format(render.TimeLayout))
	}
	o.start = at.Format(render.TimeLayout) + note
	return &at, nil
}

// ReportStart prints how hb has understood --at or --in.
func (o *Options) ReportStart(c *console.Console) {
	say := c.Tipf
	if o.DryRun { // it is part of the answer
		say = c.Notef
	}
	if o.start != "" {
		say("hb: the task starts at %s", o.start)
	}
}

// clockTime is a time of day, with a date before it and a zone behind it, if any.
const clockTime = `^(?:(\d{4}-\d\d-\d\d)[ T]+)?(\d{1,2}:\d\d)(:\d\d)?(?:\.\d+)? *(?:(Z|[+-]\d\d:?\d\d)|([A-Za-z][A-Za-z0-9_+/-]*))?$`

// parseTime parses the value of --at, in the zone of now unless it names one. A time without a date
// is its next occurrence, counting the current minute. As in schedules, a time that a clock change
// skips means the moment after the change, and a repeated time its first occurrence; note then says
// so.
func parseTime(word string, now time.Time) (at time.Time, note string, err error) {
	parts := regexp.MustCompile(clockTime).FindStringSubmatch(strings.TrimSpace(word))
	if parts == nil {
		return at, "", call.Usagef("--at %q is not a time; write it like 22:00, '2026-03-01 22:00' or '22:00 Europe/Berlin'", word).WithHint("--in 2h is two hours from now")
	}
	if now, err = call.InZone(now, word, parts[4], parts[5]); err != nil {
		return at, "", err
	}
	day, dated := parts[1], parts[1] != ""
	if !dated {
		day = now.Format(time.DateOnly)
	}
	shown, err := time.Parse("2006-01-02 15:04:05", day+" "+parts[2]+cmp.Or(parts[3], ":00"))
	if err != nil {
		return at, "", call.Usagef("--at %q: there is no such time", word)
	}
	at = cron.Moment(shown, now.Location())
	switch passed := at.Before(now.Truncate(time.Minute)); {
	case passed && dated:
		return at, "", call.Usagef("--at %q has passed: it is %s", word, now.Format("2006-01-02 15:04 MST"))
	case passed:
		shown = shown.AddDate(0, 0, 1)
		at = cron.Moment(shown, now.Location())
	}
	return at, clockChangeNote(at, shown), nil
}

// clockChangeNote returns a note if a clock change skips or repeats the time shown.
func clockChangeNote(at, shown time.Time) string {
	const hands = "15:04"
	if at.Format(hands) != shown.Format(hands) {
		return fmt.Sprintf(": the clock skips %s that day", shown.Format(hands))
	}
	_, end := at.ZoneBounds()
	if end.IsZero() {
		return ""
	}
	_, before := at.Zone()
	_, after := end.Zone()
	if again := at.Add(time.Duration(before-after) * time.Second); !again.Before(end) && after < before {
		return fmt.Sprintf(", the first time that the clock shows %s that day; the second is '%s'", shown.Format(hands), again.Format("2006-01-02 15:04 -07:00"))
	}
	return ""
}
