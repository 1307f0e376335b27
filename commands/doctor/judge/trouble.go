package judge

import (
	"slices"

	"hb/core/api"
)

// Trouble ranks a member by how much it needs attention; higher is worse.
func Trouble(m api.Member) int {
	if m.Status == "alive" && Unwell(&m) {
		return 2
	}
	return slices.Index([]string{"left", "alive", "", "unreachable", "suspect", "dead"}, m.Status)
}
