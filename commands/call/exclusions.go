package call

import (
	"fmt"
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// WarnOfExclusions warns if an exclusion in a list of machines looks mistaken.
func (c *Call) WarnOfExclusions(cl *client.Client, list string) {
	if c.Quiet || !strings.Contains(list, "!") {
		return
	}
	members, err := Ask(c, cl.Members)
	if err != nil {
		return // the command's next request reports the error
	}
	if doubt := doubtExclusions(list, MachinesOfPool(members, c.String("pool"))); doubt != "" {
		c.Warn(doubt, "a ! covers one name, range or pattern, and is clearest at the end of the list; hb exec --dry-run shows what a list selects")
	}
}

// doubtExclusions describes the first exclusion of a list that looks mistaken, or returns "".
// The usual cause is "!$skip", where the variable holds a list.
func doubtExclusions(list string, machines []api.Member) string {
	parts := hostlist.Split(list)
	matches := make([][]string, len(parts))
	selections := map[string]int{} // how many parts select each machine
	excluded := map[string]bool{}
	for i, part := range parts {
		word, excludes := strings.CutPrefix(part, "!")
		matches[i], _ = SelectListed(word, machines)
		if len(matches[i]) == 0 {
			return "" // the command's next request rejects the list
		}
		for _, id := range matches[i] {
			if excludes {
				excluded[id] = true
			} else {
				selections[id]++
			}
		}
	}
	if len(selections) == 0 { // the list starts from all machines
		return ""
	}
	isSelected := func(id string) bool { return selections[id] > 0 }
	needsPart := func(id string) bool { return selections[id] == 1 || excluded[id] }
	exclusion := "" // the latest
	for i, part := range parts {
		if strings.HasPrefix(part, "!") {
			exclusion = part
			if !slices.ContainsFunc(matches[i], isSelected) {
				others := slices.DeleteFunc(parts, func(part string) bool { return part[0] == '!' })
				return fmt.Sprintf("%s leaves out no machine, because the list selects only %s", part, hostlist.Some(others))
			}
		} else if exclusion != "" && !slices.ContainsFunc(matches[i], needsPart) {
			return fmt.Sprintf("%s is selected, and not left out like %s before it", part, exclusion)
		}
	}
	return ""
}
