package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/problems"
	"hb/core/text/glob"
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

// matches reports whether a word names a member: by name, by ID, or by a pattern for names.
func matches(word string, m *api.Member) bool {
	if IsPattern(word) {
		is, err := glob.Match(word, m.Name)
		return err == nil && is
	}
	return word == m.Name || word == m.ID
}

// ExpandPatterns replaces each pattern by the IDs of the matching members that have not left. Other
// words stay unchanged.
func ExpandPatterns(ctx context.Context, cl *client.Client, words []string) (names []string, err error) {
	var list *api.Members
	for _, word := range words {
		if !IsPattern(word) {
			names = append(names, word)
			continue
		}
		if list == nil {
			if list, err = cl.Members(ctx); err != nil {
				return nil, err
			}
		}
		found := false
		for _, m := range list.Members {
			if m.Status == "left" || !matches(word, &m) {
				continue
			}
			if found = true; !slices.Contains(names, m.ID) {
				names = append(names, m.ID)
			}
		}
		if !found {
			return nil, core.Faultf(core.CodeUnheard, "no member's name matches %q", word)
		}
	}
	return names, nil
}

// IsPattern reports whether a word is a pattern for names, and not [::1]:7117.
func IsPattern(word string) bool {
	_, _, err := net.SplitHostPort(word)
	return err != nil && strings.ContainsAny(word, "*?[")
}

// count returns 1 for true and 0 for false.
func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
