package cron

import "time"

// Zones holds time zones by name, so that the rules of each are read once for many lines.
type Zones map[string]*time.Location

func (z Zones) load(name string) (*time.Location, error) {
	if zone := z[name]; zone != nil {
		return zone, nil
	}
	zone, err := loadZone(name)
	if err == nil {
		z[name] = zone
	}
	return zone, err
}

// Agree reports whether a line has the present rules of a zone, from a day before the Unix time now, in
// nanoseconds, until the second change of the clocks after that.
func (z Zones) Agree(name string, l Line, now int64) bool {
	zone, err := z.load(name)
	if err != nil {
		return false
	}
	at := time.Unix(0, now).Add(-24 * time.Hour)
	for range 2 {
		offset, end := offsetAt(at, zone)
		oldOffset, oldEnd := offsetAt(at, l.zone)
		if offset != oldOffset || !end.Equal(oldEnd) {
			return false
		}
		if end.IsZero() {
			break
		}
		at = end
	}
	return true
}

// offsetAt returns the offset of a zone from UTC at a time, and when the offset next changes (zero if never).
func offsetAt(t time.Time, zone *time.Location) (seconds int, end time.Time) {
	_, seconds = t.In(zone).Zone()
	return seconds, zoneEnd(t.In(zone))
}

// zoneEnd returns a time after t until which the offset of t's zone stays the same, or zero if it never changes.
func zoneEnd(t time.Time) time.Time {
	_, end := t.ZoneBounds()
	if end.IsZero() || end.After(t) {
		return end
	}
	// Where a rule gives the changes, ZoneBounds ends each year after 365 days. On the last day
	// of a leap year, that end has passed, and the true one is the next midnight in UTC.
	const day = 24 * time.Hour
	return t.Truncate(day).Add(day)
}
