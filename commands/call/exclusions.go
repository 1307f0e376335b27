package call

import (
	"fmt"
	"slices"
	"strings"

	"hb/core/client"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// CheckExclusions returns an error if an exclusion in a list of machines may be meant to cover the
// parts that follow it, as in "!$skip" where the variable holds a list. An exclusion that merely has
// no effect causes a warning.
func (c *Call) CheckExclusions(cl *client.Client, list string) error {
	if !strings.Contains(list, "!") {
		return nil
	}
	members, err := Ask(c, cl.Members)
	if err != nil {
		return err
	}
	parts := hostlist.Split(list)
	matches := make([][]string, len(parts))
	for i, part := range parts {
		word := strings.TrimPrefix(part, "!")
		matches[i], _ = SelectListed(word, MachinesOfPool(members, c.String("pool")))
		if len(matches[i]) == 0 { // a name may be that of a worker, or of a machine that has left
			matches[i], _ = SelectListed(word, members.All())
		}
		if len(matches[i]) == 0 {
			return nil // the command rejects the list itself
		}
	}
	at, doubt, idle := doubtExclusions(parts, matches)
	switch {
	case doubt == "":
	case slices.ContainsFunc(parts[at:], isSelecting):
		return ambiguousList(parts, at, doubt, idle)
	default:
		c.Warn(doubt, "hb exec --dry-run shows what a list selects")
	}
	return nil
}

// isSelecting reports whether a part of a list selects machines rather than excluding them.
func isSelecting(part string) bool { return !strings.HasPrefix(part, "!") }

// ambiguousList returns the error for a list in which the exclusion parts[at] is ambiguous. The hint
// spells out both readings.
func ambiguousList(parts []string, at int, doubt string, idle bool) error {
	var leavingOut, selecting, exclusions []string
	for i, part := range parts {
		if isSelecting(part) {
			selecting = append(selecting, part)
		} else if i != at || !idle {
			exclusions = append(exclusions, part)
		}
		if i > at && isSelecting(part) {
			part = "!" + part
		}
		leavingOut = append(leavingOut, part)
	}
	spell := func(parts []string) string { return shellwords.Quote(strings.Join(parts, ",")) }
	return Usagef("a ! covers only one part of a list: %s", doubt).
		WithHint("to leave out what follows it, too, write %s; to select what follows it, write %s", spell(leavingOut), spell(append(selecting, exclusions...)))
}

// doubtExclusions finds the first exclusion in parts that looks mistaken, and returns its index, a
// description, and whether it excludes no machine. The description is empty if there is none.
// matches[i] holds the IDs of the machines that parts[i] matches.
func doubtExclusions(parts []string, matches [][]string) (at int, doubt string, idle bool) {
	selections := map[string]int{} // how many parts select each machine
	excluded := map[string]bool{}
	for i, part := range parts {
		for _, id := range matches[i] {
			if isSelecting(part) {
				selections[id]++
			} else {
				excluded[id] = true
			}
		}
	}
	if len(selections) == 0 { // the list starts from all machines
		return 0, "", false
	}
	isSelected := func(id string) bool { return selections[id] > 0 }
	needsPart := func(id string) bool { return selections[id] == 1 || excluded[id] }
	latest := -1 // the index of the latest exclusion
	for i, part := range parts {
		if !isSelecting(part) {
			latest = i
			if !slices.ContainsFunc(matches[i], isSelected) {
				others := slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return !isSelecting(part) })
				return i, fmt.Sprintf("%s leaves out no machine, because the list selects only %s", part, hostlist.Some(others)), true
			}
		} else if latest >= 0 && !slices.ContainsFunc(matches[i], needsPart) {
			return latest, fmt.Sprintf("%s is selected, and not left out like %s before it", part, parts[latest]), false
		}
	}
	return 0, "", false
}
