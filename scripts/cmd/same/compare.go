package main

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"hb/core/sim"
)

// A result is what one build has done.
type result struct {
	hashes map[string][]string // of the worlds of each test and seed, by its name or number
	failed []string
}

var failureLine = regexp.MustCompile(`^(?:\s*--- FAIL: (\S+)|seed (\d+)[ :])`)

// parse adds the output of go test -v, or of the seeds command.
func (r *result) parse(out string) {
	test := ""
	for line := range strings.Lines(out) {
		fields := strings.Fields(line)
		if m := failureLine.FindStringSubmatch(line); m != nil {
			r.failed = append(r.failed, m[1]+m[2])
		} else if len(fields) == 3 && fields[0] == "===" {
			test, _, _ = strings.Cut(fields[2], "/") // the other build may have different subtests
		} else if len(fields) == 4 && strings.HasPrefix(line, sim.RecordPrefix) {
			name := test
			if name == "" {
				name = fields[3]
			}
			r.hashes[name] = append(r.hashes[name], fields[1])
			slices.Sort(r.hashes[name]) // a test may range over a map of cases
		}
	}
}

// report prints the runs that differ or fail, and reports whether there are none. A run
// that only the work tree has is counted, but is no difference.
func report(w io.Writer, rev string, before, after result) (same bool) {
	var text strings.Builder
	differ, added := 0, len(after.hashes)
	for _, name := range slices.Sorted(maps.Keys(before.hashes)) {
		hashes, ok := after.hashes[name]
		if ok {
			added--
		}
		switch {
		case !ok:
			fmt.Fprintf(&text, "missing  %s\n", name)
			differ++
		case !slices.Equal(hashes, before.hashes[name]):
			fmt.Fprintf(&text, "differs  %s\n", name)
			differ++
		}
	}
	for _, name := range after.failed {
		fmt.Fprintf(&text, "fails    %s\n", name)
	}
	fmt.Fprintf(&text, "%d seeds and scenarios of %s: %d differ, %d fail; %d are new\n", len(before.hashes), rev, differ, len(after.failed), added)
	if differ > 0 {
		fmt.Fprintf(&text, "to see where: scripts/soak same %s --trace NAME\n", rev)
	}
	_, err := io.WriteString(w, text.String())
	return err == nil && differ == 0 && len(after.failed) == 0
}

// contextLines is how many equal lines are shown before a difference.
const contextLines = 12

// reportFirstDifference prints where two traces part, and reports whether they never do. Only
// the hashes are compared, because the text has Go names in it.
func reportFirstDifference(w io.Writer, before, after []string) (same bool) {
	split := func(lines []string, i int) (hash, text string) {
		if i >= len(lines) {
			return "", "(the trace has ended)"
		}
		hash, text, _ = strings.Cut(lines[i], " ")
		return hash, text
	}
	for i := range max(len(before), len(after)) {
		oldHash, oldText := split(before, i)
		newHash, newText := split(after, i)
		if oldHash == newHash {
			continue
		}
		var text strings.Builder
		for j := max(0, i-contextLines); j < i; j++ {
			_, line := split(after, j)
			fmt.Fprintf(&text, "  %s\n", line)
		}
		_, _ = fmt.Fprintf(w, "%s- %s\n+ %s\nthe traces differ from line %d on\n", &text, oldText, newText, i+1)
		return false
	}
	_, err := fmt.Fprintf(w, "all %d lines are the same\n", len(after))
	return err == nil
}
