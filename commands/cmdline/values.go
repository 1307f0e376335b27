package cmdline

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/core"
)

// CheckValue returns a usage error if value is not valid for f. shown is the flag as it was
// typed.
func CheckValue(f cli.Flag, shown, value string) error {
	switch f.(type) {
	case *cli.DurationFlag:
		d, err := core.ParseDuration(value)
		if errors.Is(err, core.ErrLongDuration) {
			return core.Faultf(core.CodeUsage, "%s %s: is %v", shown, value, core.ErrLongDuration)
		}
		if err != nil {
			return core.Faultf(core.CodeUsage, "%s %s: must be a duration, like 10s, 5m, 1h30m, 7d or 2w", shown, value)
		}
		if d < 0 {
			return core.Faultf(core.CodeUsage, "%s %s: must be positive, like 30s", shown, value)
		}
	case *cli.StringSliceFlag:
		isList := slices.Contains([]string{"after", "after-ended", "status", "kind", "need"}, f.Names()[0])
		if isList && slices.ContainsFunc(strings.Split(value, ","), func(s string) bool { return strings.TrimSpace(s) == "" }) {
			return core.Faultf(core.CodeUsage, "%s %s: a member of the list is empty", shown, value).WithHint("is a variable empty?")
		}
	case *cli.IntFlag:
		if _, err := strconv.Atoi(value); err != nil {
			return core.Faultf(core.CodeUsage, "%s %s: must be a whole number", shown, value)
		}
	case *cli.UintFlag, *cli.Uint64Flag:
		if _, err := strconv.ParseUint(value, 10, 64); err != nil {
			return core.Faultf(core.CodeUsage, "%s %s: must be a whole number, 0 or more", shown, value)
		}
	case *cli.Float64Flag:
		if n, err := strconv.ParseFloat(value, 64); err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
			return core.Faultf(core.CodeUsage, "%s %s: must be a number, like 0.5 or 30", shown, value)
		}
	}
	return nil
}

// PlainValue returns a checked value in the form that urfave/cli parses.
func PlainValue(f cli.Flag, value string) string {
	if _, is := f.(*cli.DurationFlag); is {
		d, _ := core.ParseDuration(value)
		return d.String()
	}
	return value
}

// Describe gives a flag's form, like "-c, --count N", and what it means.
func Describe(f cli.Flag) (form, meaning string) {
	doc, is := f.(cli.DocGenerationFlag)
	if !is {
		panic(fmt.Sprintf("flag %v has no description", f.Names()))
	}
	var names []string
	for _, n := range f.Names() {
		if len(n) == 1 {
			names = append([]string{"-" + n}, names...)
			continue
		}
		names = append(names, "--"+n)
	}
	form, meaning = strings.Join(names, ", "), doc.GetUsage()
	if before, rest, quoted := strings.Cut(meaning, "`"); quoted {
		placeholder, after, _ := strings.Cut(rest, "`")
		form += " " + placeholder
		meaning = before + placeholder + after
	}
	return form, meaning
}
