package cron

import (
	"fmt"
	"math/bits"
	"strings"
	"time"
	_ "time/tzdata" // for machines without zoneinfo; see the package comment

	"hb/core"
)

// Line is a cron line in a time zone.
type Line struct {
	on     crontab
	zone   *time.Location
	rhythm bool          // even in time, not times of day
	every  time.Duration // or this, and no crontab
}

// Plain is a line that was parsed, as every version of hb reads it: those before days
// and weeks could be said in a duration may lead, too.
func Plain(line string) string {
	words := strings.Fields(line)
	if len(words) == 2 && words[0] == "@every" && strings.ContainsAny(words[1], "dw") {
		if d, err := core.ParseDuration(words[1]); err == nil {
			return words[0] + " " + d.String()
		}
	}
	return line
}

// leastEvery is the shortest period of @every.
const leastEvery = time.Second

// shorthands are the lines that have a name.
var shorthands = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
	"@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
}

// Parse reads a line, and the IANA name of a zone (empty: UTC). What is wrong is
// a fault for people, with the field that is meant.
func Parse(line, zone string, reading Reading) (Line, error) {
	return Zones{}.Parse(line, zone, reading)
}

// Parse is like the function [Parse], but reads each zone only once.
func (z Zones) Parse(line, zone string, reading Reading) (Line, error) {
	words := strings.Fields(line)
	var l Line
	var err error
	if l.zone, err = z.load(zone); err != nil {
		return l, err
	}
	switch {
	case len(words) == 0:
		return l, wrong(line, "it is empty")
	case words[0] == "@every":
		l.every, err = parseEvery(line, words)
		return l, err
	case strings.HasPrefix(words[0], "@"):
		meant, known := shorthands[words[0]]
		if words[0] == "@reboot" {
			return l, wrong(line, "a cluster does not boot").WithHint("use a systemd unit, or --event agreed-up, which comes whenever a member is up")
		}
		if !known || len(words) != 1 {
			return l, wrong(line, "the words that begin with @ are @hourly, @daily, @weekly, @monthly, @yearly and @every")
		}
		words = strings.Fields(meant)
	}
	if l.on, err = parseFields(line, words, reading); err != nil {
		return l, err
	}
	l.rhythm = strings.HasPrefix(words[0], "*") || strings.HasPrefix(words[1], "*")
	if _, ever := l.Next(0); !ever {
		return l, wrong(line, "it names a day that never comes")
	}
	return l, nil
}

// CutZone takes the zone off a line that begins as crontabs have it, with
// CRON_TZ=ZONE or TZ=ZONE.
func CutZone(line string) (zone, rest string) {
	first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	for _, name := range []string{"CRON_TZ=", "TZ="} {
		if zone, is := strings.CutPrefix(first, name); is {
			return strings.Trim(zone, `"'`), strings.TrimSpace(rest)
		}
	}
	return "", line
}

// ReadAlike reports whether both readings of a line are due at the same times.
func ReadAlike(line string) bool {
	words := strings.Fields(line)
	if len(words) != 5 {
		return true
	}
	first, err := parseFields(line, words, First)
	if err != nil {
		return false
	}
	cronie, err := parseFields(line, words, Cronie)
	return err == nil && first.sameDays(cronie)
}

// Advice says what a line may not do as its owner means it; empty: nothing.
func Advice(line string) string {
	words := strings.Fields(line)
	for i, f := range fieldsOf() {
		if len(words) != 5 || i == 2 || i == 4 { // "*/100" as a day is how to restrict the other day field
			continue
		}
		for _, part := range strings.Split(words[i], ",") {
			set, _, err := f.parse(part, Cronie)
			if err == nil && bits.OnesCount64(set) == 1 && strings.Contains(part, "/") {
				return fmt.Sprintf("the %s %q is the same as %d: a step does not reach beyond its field (@every 90m does)", f.name, part, bits.TrailingZeros64(set))
			}
		}
	}
	return ""
}

func loadZone(name string) (*time.Location, error) {
	if name == "Local" || name == "localtime" {
		return nil, core.Faultf(core.CodeUsage, "there is no time zone %q: members may have different local times", name).
			WithHint("expected a name like Europe/Berlin or UTC")
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, core.Faultf(core.CodeUsage, "there is no time zone %q", name).
			WithHint("expected a name like Europe/Berlin or UTC")
	}
	return zone, nil
}

func wrong(line, format string, args ...any) *core.Fault {
	return core.Faultf(core.CodeUsage, "cron line %q: %s", line, fmt.Sprintf(format, args...)).
		WithHint("expected five fields: minute hour day month weekday, like '30 2 * * *'; or @daily, @hourly, @every 90m")
}

func parseEvery(line string, words []string) (time.Duration, error) {
	if len(words) != 2 {
		return 0, wrong(line, "@every needs one duration, like @every 90m")
	}
	d, err := core.ParseDuration(words[1])
	if err != nil || d < leastEvery {
		return 0, wrong(line, "%q is not a duration of a second or more", words[1])
	}
	return d, nil
}
