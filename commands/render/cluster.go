package render

import (
	"fmt"
	"strings"

	"hb/core/api"
	"hb/core/wire"
)

// Resources formats a member's resources as reserved/total, like "1/2 gpu". It omits memory and
// processors unless some are reserved.
func Resources(things []api.Thing) string {
	var words []string
	for _, t := range things {
		everywhere := t.Name == wire.Memory || t.Name == wire.Processors
		if !everywhere || t.Taken > 0 {
			words = append(words, fmt.Sprintf("%s/%s %s", quantity(t.Name, t.Taken), quantity(t.Name, t.Amount), t.Name))
		}
	}
	return strings.Join(words, " ")
}

// quantity formats an amount of a resource, like 16G.
func quantity(name string, n float64) string {
	if name == wire.Processors {
		n *= 1000
	}
	return (&wire.Amount{Name: name, Amount: uint64(n + 0.5)}).Quantity()
}

// VotersAdvice explains the benefit of more voters. It returns "" if there are enough, or too few
// members.
func VotersAdvice(v *api.Voters) string {
	able := AbleToVote(v)
	if v.Voting != 3 || v.Target != 3 || able < 4 {
		return ""
	}
	text := fmt.Sprintf("hint: 3 of %d members vote: if two of them fail at once, the cluster has no majority", able)
	if able == 4 {
		return text + "\nhint: with a fifth member, hb voters set 5 prevents this"
	}
	return text + "\nhint: hb voters set 5 prevents this"
}

// AbleToVote counts the members that vote or could.
func AbleToVote(v *api.Voters) (able int) {
	for _, m := range v.Members {
		if m.Wish != "demoted" && Text(m.Agreed) == "up" {
			able++
		}
	}
	return able
}
