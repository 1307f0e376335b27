package cron

import (
	"math"
	"time"
)

// Next is the first time after a moment at which the line is due, both in Unix
// nanoseconds. False: never, or only after the year 2262, where Unix nanoseconds end.
// A time that it returns is always later than the given one, so loops over it advance.
func (l Line) Next(after int64) (int64, bool) {
	t := time.Unix(0, after).In(l.zone)
	switch {
	case l.every > 0:
		t = t.Add(l.every)
	case l.rhythm:
		t = l.nextInRhythm(t)
	default:
		t = l.nextTimeOfDay(t)
	}
	if !t.After(time.Unix(0, after)) || t.After(time.Unix(0, math.MaxInt64)) {
		return 0, false
	}
	return t.UnixNano(), true
}

// Upcoming returns the first time after now at which the line is due, if it was last due
// at last. An interval keeps counting from last, whereas Next would start it anew.
func (l Line) Upcoming(last, now int64) (int64, bool) {
	if l.every > 0 && now > last {
		now -= (now - last) % int64(l.every)
	}
	return l.Next(max(last, now))
}

// nextInRhythm lets the schedule see the hands of the clock as they go at the
// moment, and begins anew behind every change of them.
func (l Line) nextInRhythm(after time.Time) time.Time {
	for range changesMost {
		_, offset := after.Zone()
		next := l.on.next(hands(after))
		if next.IsZero() {
			return next
		}
		at := next.Add(-time.Duration(offset) * time.Second).In(l.zone)
		end := zoneEnd(after)
		if end.IsZero() || at.Before(end) {
			return at
		}
		// What the hands show right after the change counts, too.
		if next := l.on.next(hands(end).Add(-1)); next.Equal(hands(end)) {
			return end
		}
		after = end
	}
	return time.Time{}
}

// changesMost bounds how many changes of the clock are looked beyond: no place sets
// its clocks more than four times a year, and zoneEnd may stop twice at the end of a year.
const changesMost = 6 * daysMost / 366

// nextTimeOfDay takes the times of day in their order until one of them is at a
// moment after the given one.
func (l Line) nextTimeOfDay(after time.Time) time.Time {
	// The clock may show again what it showed before: begin where it cannot have.
	for shown := hands(after).Add(-24 * time.Hour); ; {
		if shown = l.on.next(shown); shown.IsZero() {
			return shown
		}
		if at := Moment(shown, l.zone); at.After(after) {
			return at
		}
	}
}

// hands is what a clock in a place shows, written as if it were UTC.
func hands(t time.Time) time.Time {
	_, offset := t.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// Moment is when the clock in a zone first shows what the hands say, written as if that
// were UTC, or, if it skips that, when it has skipped it.
func Moment(shown time.Time, zone *time.Location) time.Time {
	y, m, d := shown.Date()
	t := time.Date(y, m, d, shown.Hour(), shown.Minute(), shown.Second(), shown.Nanosecond(), zone)
	start, _ := t.ZoneBounds()
	switch was := hands(t); {
	case was.After(shown): // skipped, and read as before the change
		return start
	case was.Before(shown): // skipped, and read as after it
		return zoneEnd(t)
	}
	if start.IsZero() {
		return t
	}
	_, before := start.Add(-1).Zone()
	if first := shown.Add(-time.Duration(before) * time.Second); first.Before(start) {
		return first.In(zone)
	}
	return t
}

// Last is the latest time that was due at or before a moment and after another,
// and how many there were before it since then, counted up to most. False: none.
func (l Line) Last(after, until int64, most int) (at int64, passed int, any bool) {
	next, ever := l.Next(after)
	if !ever || next > until {
		return 0, 0, false
	}
	if l.every > 0 {
		before := (until - next) / int64(l.every)
		return next + before*int64(l.every), int(min(before, int64(most))), true
	}
	at = next
	for passed < most {
		if next, ever = l.Next(at); !ever || next > until {
			return at, passed, true
		}
		at, passed = next, passed+1
	}
	// There are many: look for the last from the end.
	for back := int64(time.Second); ; back += min(back, math.MaxInt64-back) {
		if next, ever = l.Next(max(at, until-back)); ever && next <= until {
			break
		}
		if until-back <= at {
			return at, passed, true
		}
	}
	for ever && next <= until {
		at = next
		next, ever = l.Next(at)
	}
	return at, passed, true
}
