package api

import (
	"slices"

	"hb/core"
	"hb/core/links/quorum"
)

// WrongClock is a member whose clock is wrong.
type WrongClock struct {
	Name string `json:"name"`
	// Ahead is by how many seconds; it is negative if the clock is behind.
	Ahead float64 `json:"ahead_seconds"`
}

// BrokenLink is a direct link between two living members that does not work.
type BrokenLink struct {
	Between []Named `json:"between"`  // its two ends
	Via     *Named  `json:"via"`      // the member that relays for them; null: none
	UDPOnly bool    `json:"udp_only"` // TCP passes
	Text    string  `json:"text"`     // all of it in one sentence
}

// Impaired is a member that is up but gets no tasks.
type Impaired struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
	Votes  bool   `json:"votes"` // it still counts for a majority
}

// FullShare says that a pool of workers has used up its share of one of the cluster's limits.
type FullShare struct {
	Pool     string `json:"pool"`
	Resource string `json:"resource"` // queue, records, offers or workers; of this member: connections, frames, joins or journal
	Text     string `json:"text"`     // the same for people
}

// VotersToSpare is how many voters may still be lost, whichever they are; below 0 too
// many are. A voter that is reached only through another is lost with it.
func (s *Status) VotersToSpare(members []Member) int {
	numbers := map[string]core.NodeID{} // stand in for the IDs
	number := func(id *string) core.NodeID {
		if id == nil {
			return 0
		}
		if numbers[*id] == 0 {
			numbers[*id] = core.NodeID(len(numbers) + 1)
		}
		return numbers[*id]
	}
	var voters []core.NodeID
	for _, v := range s.Voters {
		voters = append(voters, number(v.ID))
	}
	var links []quorum.BrokenLink
	for _, l := range s.Links {
		if len(l.Between) != 2 {
			continue
		}
		a, b := number(l.Between[0].ID), number(l.Between[1].ID)
		link := quorum.BrokenLink{A: a, B: b, UDPOnly: l.UDPOnly}
		if l.Via != nil {
			link.Via = number(l.Via.ID)
		}
		links = append(links, link)
	}
	working := map[core.NodeID]bool{}
	for i := range members {
		working[number(&members[i].ID)] = s.works(&members[i])
	}
	return quorum.Spare(voters, func(id core.NodeID) bool { return working[id] }, links)
}

// VotersFit is how many voters can write what the log is given. Without a majority of
// them nothing is agreed on.
func (s *Status) VotersFit(members []Member) (fit int) {
	for i, m := range members {
		if s.works(&members[i]) && slices.ContainsFunc(s.Voters, func(v Named) bool { return v.ID != nil && *v.ID == m.ID }) {
			fit++
		}
	}
	return fit
}

// works reports whether m counts toward a majority. It must be believed alive, be reachable from
// the leader, keep up with the log, and offer slots; a member with a full, read-only or hung disk
// offers none. An isolated node counts only itself, and a node without a quorum counts no suspects.
func (s *Status) works(m *Member) bool {
	lives := (m.Status == "alive" || m.Status == "suspect" && s.Health != "no-quorum") && (m.Self || s.Health != "isolated")
	down := m.Agreed != nil && *m.Agreed == "down"
	impaired := slices.ContainsFunc(s.Impaired, func(i Impaired) bool { return i.ID == m.ID && !i.Votes })
	return lives && !down && !impaired && (m.Tasks.Slots == nil || *m.Tasks.Slots > 0)
}
