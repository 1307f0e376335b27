package doctor

import (
	"math/rand/v2"
	"slices"

	"hb/core/api"
	"hb/core/problems"
)

// Sample chooses whom to ask where there are too many members to ask all: this node, those
// that vote, those that are not well, and by chance others. The unwell get no more than half
// of the places as long as others want them: if only they were asked, and none answered, this
// node would seem to be cut off. Who has left is not among them.
func Sample(members []api.Member, most int) []api.Member {
	there := slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool { return m.Status == "left" })
	if len(there) <= most {
		return there
	}
	rand.Shuffle(len(there), func(i, j int) { there[i], there[j] = there[j], there[i] })
	var self, voters, unwell, rest []api.Member
	for _, m := range there {
		switch {
		case m.Self:
			self = append(self, m)
		case m.Role != "member":
			voters = append(voters, m)
		case problems.Rank(m) > 0:
			unwell = append(unwell, m)
		default:
			rest = append(rest, m)
		}
	}
	half := min(len(unwell), most/2)
	return slices.Concat(self, voters, unwell[:half], rest, unwell[half:])[:most]
}
