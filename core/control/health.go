package control

import (
	"slices"

	"hb/core"
	"hb/core/health"
	"hb/core/node"
	"hb/core/wire"
)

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

// setFaults fills in what is broken, and how many voters may fail in spite of it.
func (s *Status) setFaults(v node.FaultsView, members node.MembersView) {
	who := namesOf(members)
	named := func(id uint64) Named {
		return Named{ID: text(core.NodeID(id).String()), Name: text(who.of(core.NodeID(id)))}
	}
	s.Links, s.Impaired, s.QueueFull = []BrokenLink{}, []Impaired{}, v.QueueFull
	s.Unfit = v.Unfit
	for _, l := range v.Links {
		s.Links = append(s.Links, BrokenLink{Between: []Named{named(l.A), named(l.B)}, Via: known(named(l.Via), l.Via != 0), UDPOnly: l.UdpOnly, Text: l.Text})
	}
	for _, m := range v.Impaired {
		id := core.NodeID(m.Node)
		s.Impaired = append(s.Impaired, Impaired{ID: id.String(), Name: who.of(id), Reason: m.Reason, Votes: m.Votes})
	}
	if s.Survives = max(0, s.VotersToSpare(membersOf(members).Members)); s.Health == "no-quorum" {
		s.Survives = 0
	}
}

// VotersToSpare is how many voters may still be lost, whichever they are; below 0 too
// many are. A voter that is reached only through another is lost with it.
func (s *Status) VotersToSpare(members []Member) int {
	numbers := map[string]uint64{} // stand in for the IDs
	number := func(id *string) uint64 {
		if id == nil {
			return 0
		}
		if numbers[*id] == 0 {
			numbers[*id] = uint64(len(numbers) + 1)
		}
		return numbers[*id]
	}
	var voters []core.NodeID
	for _, v := range s.Voters {
		voters = append(voters, core.NodeID(number(v.ID)))
	}
	var links []*wire.BrokenLink
	for _, l := range s.Links {
		if len(l.Between) != 2 {
			continue
		}
		a, b := number(l.Between[0].ID), number(l.Between[1].ID)
		link := &wire.BrokenLink{A: min(a, b), B: max(a, b), UdpOnly: l.UDPOnly}
		if l.Via != nil {
			link.Via = number(l.Via.ID)
		}
		links = append(links, link)
	}
	working := map[core.NodeID]bool{}
	for i := range members {
		working[core.NodeID(number(&members[i].ID))] = s.works(&members[i])
	}
	return health.Spare(voters, func(id core.NodeID) bool { return working[id] }, links)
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

// works reports whether a member can be counted on for a majority: it is believed to live,
// the leader reaches it, it keeps up with the log, and it offers slots, which a member does
// not whose disk is full, read-only or hangs. An isolated node can rely on itself alone.
func (s *Status) works(m *Member) bool {
	lives := (m.Status == "alive" || m.Status == "suspect") && (m.Self || s.Health != "isolated")
	down := m.Agreed != nil && *m.Agreed == "down"
	impaired := slices.ContainsFunc(s.Impaired, func(i Impaired) bool { return i.ID == m.ID && !i.Votes })
	return lives && !down && !impaired && (m.Tasks.Slots == nil || *m.Tasks.Slots > 0)
}
