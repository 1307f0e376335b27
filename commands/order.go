package commands

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/cron"
)

// orderFlags say what a task waits for before it begins.
func orderFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "after", Usage: "start when the task `ID` has succeeded; if that one does not succeed, cancel this one; may be repeated, or a list of IDs"},
		&cli.StringSliceFlag{Name: "after-ended", Usage: "start when the task `ID` has ended, whatever its result; may be repeated, or a list of IDs"},
		&cli.StringFlag{Name: "at", Usage: "start at `TIME` on the local clock: 22:00, '2026-03-01 22:00', '22:00 Europe/Berlin'"},
		&cli.DurationFlag{Name: "in", Usage: "start after `DURATION`"},
	}
}

// beginsAt returns the start time given by --at or --in, or nil to start at once. It saves a
// description of the time for tellStart.
func (o *taskOptions) beginsAt(now time.Time) (*time.Time, error) {
	at, note := now.Add(o.In), ""
	switch {
	case o.At != "" && o.given["in"]:
		return nil, usage("--at and --in contradict each other")
	case o.At != "":
		var err error
		if at, note, err = parseTime(o.At, now); err != nil {
			return nil, err
		}
	case !o.given["in"]:
		return nil, nil
	}
	if at.Year() >= 2200 {
		return nil, usage("%s is too far in the future", at.Format(render.TimeLayout))
	}
	o.start = at.Format(render.TimeLayout) + note
	return &at, nil
}

// tellStart prints how hb has understood --at or --in.
func (o *taskOptions) tellStart(c *console.Console) {
	say := c.Tipf
	if o.DryRun { // it is part of the answer
		say = c.Notef
	}
	if o.start != "" {
		say("hb: the task starts at %s", o.start)
	}
}

// tellFirst says when the task begins that a --key has named before.
func (c *call) tellFirst(ctx context.Context, cl *client.Client, id string) {
	if first, err := cl.Task(ctx, id); err == nil && first.At != nil && !c.quiet {
		fmt.Fprintf(c.stderr, "hb: this is task %s, which had the same --key and starts at %s\n", id, first.At.Local().Format(render.TimeLayout))
	}
}

// clockTime is a time of day, with a date before it and a zone behind it, if any.
const clockTime = `^(?:(\d{4}-\d\d-\d\d)[ T]+)?(\d{1,2}:\d\d)(:\d\d)?(?:\.\d+)? *(?:(Z|[+-]\d\d:?\d\d)|([A-Za-z][A-Za-z0-9_+/-]*))?$`

// parseTime reads when something is to be, in the zone of now unless it names one. A time
// of day without a date is the next one; the present minute has not passed. As with
// schedules, a time that the clock skips is when it has skipped it, and one that it shows
// twice the first of them: then note says so.
func parseTime(word string, now time.Time) (at time.Time, note string, err error) {
	parts := regexp.MustCompile(clockTime).FindStringSubmatch(strings.TrimSpace(word))
	if parts == nil {
		return at, "", usage("--at %q is not a time; write it like 22:00, '2026-03-01 22:00' or '22:00 Europe/Berlin'", word).WithHint("--in 2h is two hours from now")
	}
	if now, err = inZone(now, word, parts[4], parts[5]); err != nil {
		return at, "", err
	}
	day, dated := parts[1], parts[1] != ""
	if !dated {
		day = now.Format(time.DateOnly)
	}
	shown, err := time.Parse("2006-01-02 15:04:05", day+" "+parts[2]+cmp.Or(parts[3], ":00"))
	if err != nil {
		return at, "", usage("--at %q: there is no such time", word)
	}
	at = cron.Moment(shown, now.Location())
	switch passed := at.Before(now.Truncate(time.Minute)); {
	case passed && dated:
		return at, "", usage("--at %q has passed: it is %s", word, now.Format("2006-01-02 15:04 MST"))
	case passed:
		shown = shown.AddDate(0, 0, 1)
		at = cron.Moment(shown, now.Location())
	}
	return at, oddity(at, shown), nil
}

// inZone gives the present moment in the zone that somebody named, if he did.
func inZone(now time.Time, word, offset, name string) (time.Time, error) {
	switch {
	case offset != "":
		t, err := time.Parse("Z0700", strings.Replace(offset, ":", "", 1))
		if err != nil {
			return now, usage("--at %q: there is no offset %s", word, offset)
		}
		return now.In(t.Location()), nil
	case name != "":
		zone, err := time.LoadLocation(name)
		if err != nil {
			zone, err = abbreviatedZone(now, name)
		}
		if err != nil || name == "Local" {
			return now, usage("--at %q: there is no time zone %s", word, name).WithHint("a time zone has a name like Europe/Berlin or UTC; an offset like +01:00 works, too")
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
	return usage("--at %q: hb does not know the time zone of this shell, TZ=%s", word, zone).WithHint("name one, as in --at '22:00 Europe/Berlin'")
}

// oddity is what the clock does about a time that it skips, or shows twice.
func oddity(at, shown time.Time) string {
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

// placeOf is where a task of a list runs or has run, or, for people, what it waits for.
func (c *call) placeOf(t *api.TaskRow) string {
	before := len(t.After) + len(t.AfterEnded)
	switch {
	case t.Status != api.Held || c.form != "table":
		return orEmpty(t.Node)
	case t.At != nil && t.At.After(time.Now()):
		return "until " + c.when(t.At)
	case before == 1:
		return "after " + slices.Concat(t.After, t.AfterEnded)[0]
	}
	return fmt.Sprintf("after %d tasks", before)
}
