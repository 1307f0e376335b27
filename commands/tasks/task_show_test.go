package tasks

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hb/commands/render"
	"hb/core/api"
)

func TestAgesAreSaidAsPeopleSayThem(t *testing.T) {
	for d, want := range map[time.Duration]string{
		-time.Second: "0 s", 59 * time.Second: "59 s", 4 * time.Minute: "4 min", 3 * time.Hour: "3 h", 72 * time.Hour: "3 days",
	} {
		if got := render.Duration(d); got != want {
			t.Errorf("%v is said as %q, not %q", d, got, want)
		}
	}
}

func TestOfALongOutputTheLastLinesAreShown(t *testing.T) {
	long := ""
	for i := range 100 {
		long += fmt.Sprintf("line %d\n", i)
	}
	for name, c := range map[string]struct {
		text        string
		lines       int
		first, last string
		more        bool
	}{
		"one":             {"one\n", 1, "one", "one", false},
		"without its end": {"one\ntwo", 2, "one", "two", false},
		"a hundred":       {long, shownLines, "line 80", "line 99", true},
		"wide lines":      {strings.Repeat(strings.Repeat("x", 999)+"\n", 4), 2, strings.Repeat("x", 999), strings.Repeat("x", 999), true},
		"one wide line":   {strings.Repeat("ü", shownBytes), 1, strings.Repeat("ü", shownBytes/2), strings.Repeat("ü", shownBytes/2), true},
	} {
		lines, more := lastLines(c.text)
		if len(lines) != c.lines || lines[0] != c.first || lines[len(lines)-1] != c.last || more != c.more {
			t.Errorf("%s: %d lines from %.20q to %.20q, more: %v", name, len(lines), lines[0], lines[len(lines)-1], more)
		}
	}
}

func TestTheResultsOfAListAddUpToItsLength(t *testing.T) {
	for want, r := range map[string]*api.ElementResults{
		"":                     nil,
		"10 of 10 handed over": {HandedOver: 10},
		"4 of 10 handed over; 2 only on w1; 1 lost; 3 without a result to hand over so far": {
			HandedOver: 4, Uncopied: 2, OnlyOn: []string{"w1"}, Lost: 1,
		},
	} {
		task := &api.Task{ElementResults: r}
		task.Array = 10
		if got := elementResultsText(task); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
