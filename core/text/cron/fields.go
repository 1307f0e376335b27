package cron

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"
)

// Reading is how the five fields are understood. A schedule keeps the one by which
// it was set, for its times must not change behind its owner's back.
type Reading uint32

const (
	// First is the reading of the first hb: "*/2" is a list of days like any other,
	// and a range of weekdays ends on Saturday at the latest, or on 7.
	First Reading = 0
	// Cronie is that of cronie and Debian's cron: a day field that begins with "*" is
	// a star, also "*/2", and restricts the other day field instead of adding to it.
	// So "0 5 */100,1-7 * tue" is the first Tuesday of the month.
	Cronie Reading = 1
)

// field is one of the five, as a set of numbers.
type field struct {
	name        string
	least, most int
	names       []string  // of the numbers from least on
	says        string    // what it takes, for people
	turn        [2]string // the last and the first, for ranges that go on behind the end
}

var (
	months   = []string{"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"}
	weekdays = []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}
)

// fieldsOf are the five, in their order. A weekday may be 7, which is Sunday, too.
func fieldsOf() [5]field {
	return [5]field{
		{"minute", 0, 59, nil, "0-59", [2]string{"59", "0"}},
		{"hour", 0, 23, nil, "0-23", [2]string{"23", "0"}},
		{"day of the month", 1, 31, nil, "1-31", [2]string{"31", "1"}},
		{"month", 1, 12, months, "1-12 or jan-dec", [2]string{"dec", "jan"}},
		{"weekday", 0, 7, weekdays, "0-7 or sun-sat", [2]string{"sun", "mon"}},
	}
}

// crontab is what five fields describe: times of day, on some days.
type crontab struct {
	minutes, hours, days, months, weekdays uint64 // a bit for each number
	// both says that a day must match both day fields, not any of them.
	both bool
}

// parseFields reads five fields.
func parseFields(line string, words []string, reading Reading) (t crontab, err error) {
	fields := fieldsOf()
	if len(words) != len(fields) {
		return t, wrong(line, "it has %d fields, not five", len(words))
	}
	var stars [5]bool
	for i, into := range []*uint64{&t.minutes, &t.hours, &t.days, &t.months, &t.weekdays} {
		if *into, stars[i], err = fields[i].parse(words[i], reading); err != nil {
			return t, wrong(line, "%v", err)
		}
	}
	if t.weekdays&(1<<7) != 0 {
		t.weekdays = t.weekdays&^(1<<7) | 1
	}
	t.both = stars[2] || stars[4]
	return t, nil
}

// sameDays reports whether both fall on the same days.
func (t crontab) sameDays(o crontab) bool {
	every := t.days>>1 == 1<<31-1 && t.weekdays == 1<<7-1
	return t.days == o.days && t.weekdays == o.weekdays && (t.both == o.both || every)
}

// parse reads a list of ranges, and says whether it is a star.
func (f field) parse(word string, reading Reading) (set uint64, star bool, err error) {
	for i, part := range strings.Split(word, ",") {
		ranged, step, stepped := strings.Cut(part, "/")
		by := 1
		if stepped {
			if by, err = strconv.Atoi(step); err != nil || by < 1 {
				return 0, false, fmt.Errorf("the %s %q is not within %s: a step must be a number, 1 or more", f.name, word, f.says)
			}
		}
		from, to, any, err := f.bounds(ranged, stepped, reading)
		if err != nil {
			return 0, false, fmt.Errorf("the %s %q %w", f.name, word, err)
		}
		switch reading {
		case First:
			star = star || any && by == 1
		default:
			star = star || any && i == 0
		}
		for n := from; n <= to; n += min(by, 64) {
			set |= 1 << n
		}
	}
	return set, star, nil
}

// bounds reads "*", "N" or "N-M". N with a step goes on to the end.
func (f field) bounds(text string, stepped bool, reading Reading) (from, to int, any bool, err error) {
	most := f.most
	if most == 7 { // "*" and "1/2" know Sunday as 0 alone
		most = 6
	}
	first, last, isRange := strings.Cut(text, "-")
	if (first == "*" || first == "?") && (!isRange || reading == First) {
		return f.least, most, true, nil
	}
	from, known := f.number(first)
	to = from
	switch {
	case isRange && known:
		to, known = f.number(last)
		if f.most == 7 && to == 0 && from > 0 && reading != First {
			to = 7 // fri-sun
		}
	case stepped:
		to = max(from, most)
	}
	switch {
	case !known, f.most == 7 && to == 7 && stepped && reading == First:
		return 0, 0, false, fmt.Errorf("is not within %s", f.says)
	case from > to:
		return 0, 0, false, fmt.Errorf("ends before it begins; %s-%s,%s-%s goes on behind the end", first, f.turn[0], f.turn[1], last)
	}
	return from, to, false, nil
}

// number reads a number or a name.
func (f field) number(word string) (int, bool) {
	for i, name := range f.names {
		if strings.EqualFold(word, name) {
			return f.least + i, true
		}
	}
	n, err := strconv.Atoi(word)
	return n, err == nil && n >= f.least && n <= f.most
}

// daysMost bounds how far next looks: a 29th of February falls on a certain weekday
// once in 28 years, and once in 40 around a century that has none.
const daysMost = 41 * 366

// next is the first time after t; t and the answer are hands of a clock, written as
// UTC. The zero time: there is none.
func (s crontab) next(t time.Time) time.Time {
	t = t.Truncate(time.Minute).Add(time.Minute)
	hour, minute := t.Hour(), t.Minute()
	day := time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
	for range daysMost {
		if s.months&(1<<day.Month()) == 0 {
			day, hour, minute = time.Date(day.Year(), day.Month()+1, 1, 0, 0, 0, 0, time.UTC), 0, 0
			continue
		}
		if s.on(day) {
			if h, m, ok := s.timeOfDay(hour, minute); ok {
				return day.Add(time.Duration(h)*time.Hour + time.Duration(m)*time.Minute)
			}
		}
		day, hour, minute = day.AddDate(0, 0, 1), 0, 0
	}
	return time.Time{}
}

func (s crontab) on(day time.Time) bool {
	ofMonth, ofWeek := s.days&(1<<day.Day()) != 0, s.weekdays&(1<<day.Weekday()) != 0
	if s.both {
		return ofMonth && ofWeek
	}
	return ofMonth || ofWeek
}

// timeOfDay is the first time of a day from a given one on.
func (s crontab) timeOfDay(hour, minute int) (h, m int, ok bool) {
	if s.hours&(1<<hour) != 0 && s.minutes>>minute != 0 {
		return hour, minute + bits.TrailingZeros64(s.minutes>>minute), true
	}
	later := s.hours >> (hour + 1)
	if later == 0 {
		return 0, 0, false
	}
	return hour + 1 + bits.TrailingZeros64(later), bits.TrailingZeros64(s.minutes), true
}
