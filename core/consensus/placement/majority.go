package placement

import (
	"slices"

	"hb/core"
)

// Majority returns the zone that holds a majority of the votes although the members would
// allow that none does, and its number of voters. The zone is empty if there is none.
// Members in other zones count if they are up, even if they are demoted or ephemeral.
func Majority(members []Member, voters []core.RaftID) (zone string, votes int) {
	minority, places := len(voters)/2, 0
	voting, possible := map[string]int{}, map[string]int{}
	for _, m := range members {
		voter := slices.Contains(voters, m.Raft)
		if m.Zone == "" {
			places += btoi(voter)
			continue
		}
		if voting[m.Zone] += btoi(voter); voting[m.Zone] > minority {
			zone = m.Zone
		}
		if (voter || m.Up) && possible[m.Zone] < minority {
			possible[m.Zone]++
			places++
		}
	}
	if places < len(voters) {
		return "", 0
	}
	return zone, voting[zone]
}
