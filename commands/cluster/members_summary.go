package cluster

import (
	"fmt"
	"slices"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core/api"
	"hb/core/problems"
)

// summarize keeps, for a large cluster on a terminal, only voters and unhealthy members. It also
// returns a line that counts the others, if any.
func summarize(c *call.Call, list *api.Members) (shown *api.Members, rest string) {
	if c.Bool("all") || c.IsSet("status") || len(c.Words) > 0 || !c.Console().Crowded(len(list.Members)) {
		return list, ""
	}
	few, unwell := notableMembers(list)
	if len(few) == len(list.Members) {
		return list, ""
	}
	some := *list
	some.Members = few
	return &some, fmt.Sprintf("%d members, %d of them with a problem; hb members --all also lists the other %d",
		len(list.Members), unwell, len(list.Members)-len(few))
}

// notableMembers returns the voters and the least healthy members, and the number of all unhealthy
// ones.
func notableMembers(list *api.Members) (few []api.Member, unwell int) {
	for _, m := range list.Members {
		ill := problems.Rank(m) > 0
		unwell += count(ill)
		if ill || m.Self || m.Role != "member" && m.Pool == "" || m.Status == "left" {
			few = append(few, m)
		}
	}
	if len(few) > console.ManyRows {
		slices.SortStableFunc(few, func(a, b api.Member) int { return problems.Rank(b) - problems.Rank(a) })
		few = few[:console.ManyRows]
	}
	return few, unwell
}

// count returns 1 for true and 0 for false.
func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
