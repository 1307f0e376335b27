package call

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/glob"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// CheckWhere returns an error if a value of --where is no condition, or lacks its value. The usual
// cause is an empty variable, which must not select other machines than were meant.
func CheckWhere(where []string) error {
	conditions, err := hostlist.ParseConditions(where)
	if err != nil {
		return Usagef("%v", err)
	}
	for _, w := range conditions {
		if w.Value != "" || w.Quoted {
			continue
		}
		which := "without"
		if w.Differs {
			which = "with"
		}
		return Usagef("--where %s has no value", w).
			WithHint(`to compare with a value, write %[1]sVALUE; to select all machines %[2]s the tag %[3]s, write '%[1]s""'`, w, which, w.Tag)
	}
	return nil
}

// CheckSelection returns an error if the values of --on or --where are ambiguous in this cluster.
// Otherwise it warns about values that look mistaken.
func (c *Call) CheckSelection(cl *client.Client, on string, where []string) error {
	if err := c.CheckExclusions(cl, on); err != nil {
		return err
	}
	if err := c.CheckExcludedValues(cl, where); err != nil {
		return err
	}
	c.WarnOfConditions(cl, where)
	return nil
}

// CheckExcludedValues returns an error if a TAG!=VALUE excludes no machine, but would as a list or a
// pattern. A value in quotes is taken as it stands.
func (c *Call) CheckExcludedValues(cl *client.Client, where []string) error {
	conditions, _ := hostlist.ParseConditions(where) // CheckWhere reports an error
	for _, w := range conditions {
		if !w.Differs || w.Quoted || !strings.ContainsAny(w.Value, valueSeparators+"*?[") {
			continue
		}
		list, err := Ask(c, cl.Members)
		if err != nil {
			return err
		}
		values := tagValues(list, w.Tag)
		if slices.Contains(values, w.Value) {
			continue
		}
		parts := strings.FieldsFunc(w.Value, func(r rune) bool { return strings.ContainsRune(valueSeparators, r) })
		var meant []string
		for _, value := range values {
			matches := func(part string) bool {
				ok, _ := glob.Match(part, value) // a malformed pattern matches nothing
				return ok
			}
			if slices.ContainsFunc(parts, matches) {
				meant = append(meant, "--where", w.Tag+"!="+value)
			}
		}
		if len(meant) > 0 {
			return Usagef("--where %s excludes no member, because its value is not read as a list or a pattern", w).
				WithHint("to leave out each value, write %s; to compare with the whole text, write --where %s",
					shellwords.Join(meant...), shellwords.Quote(w.Tag+`!="`+w.Value+`"`))
		}
	}
	return nil
}

// valueSeparators are the bytes with which people write a list of values.
const valueSeparators = ",;| \t"

// tagValues returns the values that machines have for a tag, sorted and each once.
func tagValues(list *api.Members, tag string) (values []string) {
	for _, m := range list.All() {
		if value := m.Tags[tag]; value != "" && m.Status != "left" {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// WarnOfConditions warns of conditions of --where that select more machines than they seem to.
func (c *Call) WarnOfConditions(cl *client.Client, where []string) {
	if c.Quiet {
		return
	}
	conditions, _ := hostlist.ParseConditions(where) // the request that follows reports an error
	members := sync.OnceValues(func() (*api.Members, error) { return Ask(c, cl.Members) })
	for _, w := range conditions {
		if w.Value != "" && w.Differs {
			list, err := members()
			if err != nil {
				return
			}
			if missed := listingValue(w, conditions, c.selectable(list)); len(missed) > 0 {
				c.warnOfListedValue(w, missed)
				continue
			}
			why, hint := doubtCondition(w, list)
			// Only hb exec gets this hint. In other commands, a list in --on could turn one task into one for each machine.
			runsOnAll := c.Name() == "hb exec" && !c.IsSet("on")
			if runsOnAll && HasMember(list, w.Value) {
				hint = fmt.Sprintf("to leave a machine out by name, add --on '!%s'", w.Value)
			}
			if why != "" {
				c.Warn(fmt.Sprintf("--where %s excludes no member, because %s", w, why), hint)
			} else if !slices.ContainsFunc(MachinesOfPool(list, c.String("pool")), func(m api.Member) bool { return !w.Matches(m.Tags) }) {
				c.Console().Tipf("hb: --where %s excludes no member, because none has that value", render.Safe(w.String()))
			}
		}
	}
	if len(conditions) > 0 && hostlist.IsList(c.String("on")) {
		if list, err := members(); err == nil {
			c.warnOfNamedButUnmatched(conditions, c.selectable(list))
		}
	}
}

// selectable returns the machines that --pool and --on leave for --where to choose from.
func (c *Call) selectable(list *api.Members) []api.Member {
	machines := MachinesOfPool(list, c.String("pool"))
	if c.String("on") == "" {
		return machines
	}
	ids, _ := SelectListed(c.String("on"), machines) // the request that follows reports an error
	return slices.DeleteFunc(machines, func(m api.Member) bool { return !slices.Contains(ids, m.ID) })
}

// listingValue returns the machines that the exclusion w misses only because their tag is a list with its value.
// It omits those whose whole list another condition excludes.
func listingValue(w hostlist.Condition, all []hostlist.Condition, machines []api.Member) []api.Member {
	isSeparator := func(r rune) bool { return strings.ContainsRune(",;:|+ \t", r) }
	return slices.DeleteFunc(machines, func(m api.Member) bool {
		excludes := func(other hostlist.Condition) bool {
			return other.Differs && other.Tag == w.Tag && !other.Matches(m.Tags)
		}
		listed := slices.Contains(strings.FieldsFunc(m.Tags[w.Tag], isSeparator), w.Value)
		return !listed || slices.ContainsFunc(all, excludes)
	})
}

// warnOfListedValue warns of the machines that listingValue has found.
func (c *Call) warnOfListedValue(w hostlist.Condition, missed []api.Member) {
	var names []string
	for _, m := range missed {
		names = append(names, m.Name)
	}
	value := missed[0].Tags[w.Tag]
	c.Warn(fmt.Sprintf("--where %s does not exclude %s, because a tag like %s=%s is one value, and not a list", w, hostlist.Some(names), w.Tag, value),
		"to exclude that value, too, add "+shellwords.Join("--where", w.Tag+"!="+value))
}

// warnOfNamedButUnmatched warns of the machines that --on names one by one, and that --where leaves out.
func (c *Call) warnOfNamedButUnmatched(conditions []hostlist.Condition, machines []api.Member) {
	named := hostlist.Singles(c.String("on"))
	var names []string
	for _, m := range machines {
		isNamed := slices.Contains(named, m.Name) || slices.Contains(named, m.ID)
		if isNamed && slices.ContainsFunc(conditions, func(w hostlist.Condition) bool { return !w.Matches(m.Tags) }) {
			names = append(names, m.Name)
		}
	}
	if len(names) > 0 {
		c.Warn("--where leaves out "+hostlist.Some(names)+", which --on names", "a machine must match both flags; hb members shows the tags")
	}
}

// doubtCondition returns a reason and a hint if TAG!=VALUE excludes nobody and looks mistaken.
// A value that merely has no machine at present, as in state!=repair, is no mistake.
func doubtCondition(w hostlist.Condition, list *api.Members) (why, hint string) {
	values := tagValues(list, w.Tag)
	repeat := fmt.Sprintf("give --where once for each value to leave out; the tag %s has %s", w.Tag, hostlist.Some(values))
	switch {
	case slices.Contains(values, w.Value):
		return "", ""
	case len(values) == 0 && HasMember(list, w.Value):
		return "none has the tag " + w.Tag, fmt.Sprintf("--where compares tags, not names; to give %s that tag, type hb tag %s=%[1]s there", w.Value, w.Tag)
	case len(values) == 0:
		return "none has the tag " + w.Tag, "hb members shows the tags"
	case strings.ContainsAny(w.Value, "*?[^$"):
		return "its value is not read as a pattern", repeat
	case strings.ContainsAny(w.Value, valueSeparators):
		return "its value is not read as a list", repeat
	}
	for _, value := range values {
		if isNearMiss(w.Value, value) {
			return "none has that value", fmt.Sprintf("the tag %s has %s", w.Tag, hostlist.Some(values))
		}
	}
	return "", ""
}

// isNearMiss reports whether two values differ only by a typo or by case, or one is a prefix of the other.
func isNearMiss(a, b string) bool {
	a = strings.ToLower(a)
	b = strings.ToLower(b)
	shortened := strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
	return shortened || core.Nearest(a, []string{b}) != ""
}
