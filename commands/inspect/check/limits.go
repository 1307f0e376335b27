package check

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/api"
	"hb/core/problems"
)

// Limits holds the ranges of figures by name, and those for the number of other problems by code.
type Limits map[string]limit

// Set sets the range for Warning or Critical from a word like queued=100.
func (l Limits) Set(level State, word string) error {
	flag := "--" + strings.ToLower(level.String())
	name, text, ok := strings.Cut(word, "=")
	kind, figures := problems.KindOf(name), maps.Collect(Figures)
	name = cmp.Or(kind.Figure, name)
	if kind.Severity == api.Critical {
		return core.Faultf(core.CodeUsage, "%s %s: %s is always critical", flag, word, name)
	}
	if !ok || figures[name] == "" && kind.Code == "" {
		return core.Faultf(core.CodeUsage, "%s %s: expected FIGURE=RANGE, like dead=0", flag, word).
			WithHint("the figures are %s, and the codes of warnings and notes in hb-problems(7)", strings.Join(slices.Sorted(maps.Keys(figures)), ", "))
	}
	r, err := parseThreshold(text)
	if err != nil {
		return core.Faultf(core.CodeUsage, "%s %s: %v", flag, word, err)
	}
	ranges, set := l[name]
	if !set && kind.Severity == api.Warning {
		ranges.warning = &threshold{}
	}
	if level == Warning {
		ranges.warning = r
	} else {
		ranges.critical = r
	}
	l[name] = ranges
	return nil
}

// limit holds the ranges of one figure.
type limit struct{ warning, critical *threshold }

func (l limit) state(value float64) State {
	switch {
	case !l.critical.holds(value):
		return Critical
	case !l.warning.holds(value):
		return Warning
	}
	return OK
}

// DefaultLimits returns the default ranges. A dead member is not critical, because a cluster
// is meant to survive it.
func DefaultLimits() Limits {
	none := &threshold{}
	atLeast := func(n float64) *threshold { return &threshold{least: n, most: math.Inf(1)} }
	return Limits{
		"dead": {warning: none}, "unreachable": {warning: none}, "unable": {warning: none},
		"unplaced": {warning: none}, "failed": {warning: none}, "overdue": {warning: none}, "overlapping": {warning: none}, "unfit": {warning: none},
		"late": {warning: none}, "links": {warning: none}, "impaired": {warning: none}, "rtt": {warning: &threshold{most: problems.RoundTripWarn}},
		"replicas":    {warning: none},
		"certificate": {atLeast(problems.EndsWarn.Hours() / 24), atLeast(problems.EndsBad.Hours() / 24)},
		"disk":        {atLeast(problems.RoomWarn >> 20), atLeast(problems.RoomBad >> 20)},
	}
}

// DefaultsText describes DefaultLimits for the manual.
func DefaultsText() string {
	limits := DefaultLimits()
	var warns, criticals []string
	for name := range Figures {
		if r := limits[name].warning.text(); r != nil {
			warns = append(warns, name+"="+*r)
		}
		if r := limits[name].critical.text(); r != nil {
			criticals = append(criticals, name+"="+*r)
		}
	}
	return "The default ranges for --warning are " + strings.Join(warns, ", ") + ". The default ranges for --critical are " + strings.Join(criticals, ", ") + "."
}

// threshold is a range of the monitoring plugins' guidelines: from least to most, both
// included, or, when outside is set, everything else.
type threshold struct {
	least, most float64
	outside     bool
}

// parseThreshold parses a range. It returns nil for an empty text.
func parseThreshold(text string) (*threshold, error) {
	if text == "" {
		return nil, nil
	}
	rest, outside := strings.CutPrefix(text, "@")
	r := &threshold{least: 0, most: math.Inf(1), outside: outside}
	from, to, two := strings.Cut(rest, ":")
	if !two {
		from, to = "0", rest
	}
	var err error
	if from == "~" {
		r.least = math.Inf(-1)
	} else if from != "" {
		r.least, err = strconv.ParseFloat(from, 64)
	}
	if to != "" && err == nil {
		r.most, err = strconv.ParseFloat(to, 64)
	}
	if err != nil || math.IsNaN(r.least) || math.IsNaN(r.most) || r.least > r.most || !two && to == "" {
		return nil, fmt.Errorf("expected a range, like 10, 10:, ~:10, 10:20 or @10:20")
	}
	return r, nil
}

// holds reports whether value is acceptable. Every value is if r is nil.
func (r *threshold) holds(value float64) bool {
	return r == nil || (value >= r.least && value <= r.most) != r.outside
}

// text formats the range. It returns nil if r is nil.
func (r *threshold) text() *string {
	if r == nil {
		return nil
	}
	text := ""
	switch {
	case math.IsInf(r.least, -1):
		text = "~:"
	case r.least != 0 || math.IsInf(r.most, 1):
		text = plainNumber(r.least) + ":"
	}
	if !math.IsInf(r.most, 1) {
		text += plainNumber(r.most)
	}
	if r.outside {
		text = "@" + text
	}
	return &text
}

func plainNumber(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }
