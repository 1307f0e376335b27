package placement

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hb/core"
)

// A Move describes, for people, a vote that is given, taken or passed on.
type Move struct {
	Member string // the name of the member that gets the vote, or else of the one that loses it
	Text   string // what happens and why, and the setting that prevents it
}

// moves describes the plan.
func (p *plan) moves(target int) (moves []Move) {
	added, removed := p.added(), p.removed()
	for i, to := range added {
		text := fmt.Sprintf("%s gets a vote: the cluster is set to %d voters (hb voters set or hb voters demote %s prevents this)", to.Name, target, p.ref(to))
		if i < len(removed) {
			text = p.describeSwap(removed[i], to)
		} else if len(p.next) == 2 {
			text = p.describeSwap(p.old[0], to)
		}
		moves = append(moves, Move{to.Name, text})
	}
	for _, from := range removed[min(len(added), len(removed)):] {
		why := fmt.Sprintf("the number of voters is set to %d (hb voters set changes this)", target)
		switch {
		case from.Left:
			why = "it has left"
		case from.Wish >= Demoted:
			why = "it is demoted or leaves (hb voters auto " + p.ref(from) + " ends a demotion)"
		case len(p.old) == 2:
			why = p.next[0].name() + " has taken it over (hb voters promote chooses the only voter)"
		case len(p.next) < target:
			why = fmt.Sprintf("the number of voters must be odd, and too few members are left for %d (hb voters promote chooses who keeps a vote)", len(p.next)+2)
		}
		moves = append(moves, Move{from.name(), from.name() + " loses its vote: " + why})
	}
	return moves
}

func (c *candidate) name() string { return cmp.Or(c.Name, c.Raft.String()) }

// ref returns how a command names a member: by its ID if another has the same name.
func (p *plan) ref(c *candidate) string {
	if slices.ContainsFunc(p.all, func(o *candidate) bool { return o.Name == c.Name && o.Node != c.Node && !o.Left }) {
		return c.Node.String()
	}
	return c.name()
}

func (p *plan) describeSwap(from, to *candidate) string {
	if from.Node == to.Node {
		return fmt.Sprintf("%s votes again: it had lost its log, and has copied it (hb voters demote %s prevents this)", to.Name, p.ref(to))
	}
	why, setting := p.reason(from, to)
	return fmt.Sprintf("%s takes the vote of %s: %s (hb voters %s prevents this)", to.Name, from.name(), why, setting)
}

// reason returns why a vote moves, and the arguments of hb voters that prevent it.
func (p *plan) reason(from, to *candidate) (why, setting string) {
	name, refuse, keep := from.name(), "demote "+p.ref(to), "promote "+p.ref(from)
	before, after := p.cost(p.old), p.cost(p.next)
	switch {
	case from.Left:
		return name + " has left", refuse
	case from.wiped:
		return name + " has lost its log", refuse
	case from.Wish >= Demoted:
		return name + " is demoted or leaves", refuse
	case from.failed:
		return name + " is down", refuse
	case to.Wish == Promoted:
		return to.Name + " is promoted", "auto " + p.ref(to)
	case from.Ephemeral && !to.Ephemeral:
		return name + " joined with --forget-after", keep
	case from.Intermittent && !to.Intermittent:
		return name + " was down several times lately", keep
	case !p.optional:
		return "it ranks higher among the new voters", keep
	case before[zoneMajority] == inSmallerZone && after[zoneMajority] == inLargestZone:
		return "the majority belongs in the zone with the most permanent members", keep
	case after[zoneMajority] < before[zoneMajority] || after[zonePairs] < before[zonePairs]:
		return "this spreads the voters better over the zones", keep
	}
	return fmt.Sprintf("%s was down for about %s lately", name, core.FormatDuration(from.Downtime.Round(time.Hour))), keep
}

// A Standing is what the leader knows about a member, and plans for its vote.
type Standing struct {
	Raft  core.RaftID
	Match uint64 // its log matches the leader's up to here; 0 if unknown
	Why   string // empty if there is nothing to say
}

// Standings returns those of the voters, the learners, and the other members about which
// there is something to say.
func (c *Controller) Standings(now core.Instant, r Raft) (list []Standing) {
	all, _ := c.candidates(now, r)
	spare := all.filter(func(m *candidate) bool { return m.eligible() && !m.voter })
	p := choose(all, c.target, false)
	for _, m := range all {
		s := Standing{Raft: m.Raft, Match: r.Match[m.Raft]}
		switch {
		case m.voter:
			s.Why = c.whyVoter(now, m, spare, slices.Contains(p.next, m))
		case m.learner:
			s.Why = fmt.Sprintf("learns, to vote: %d entries behind", r.Last-min(s.Match, r.Last))
		case m.Raft != 0 && !m.Left:
			s.Why = c.whyMember(now, m)
		}
		if m.voter || s.Why != "" {
			list = append(list, s)
		}
	}
	return list
}

func (c *Controller) whyVoter(now core.Instant, m *candidate, spare set, stays bool) string {
	down := "down"
	p := c.peers[m.Raft]
	if m.wiped {
		down = "has lost its log"
	} else if p != nil {
		down += " for " + core.FormatDuration(now.Sub(p.since).Round(time.Second))
	}
	switch {
	case m.Left:
		return "has left: gives its vote up"
	case m.Wish == Excluded:
		return "demoted: gives its vote up"
	case m.Wish == Demoted && !stays:
		return "demoted: another takes its place"
	case m.Wish == Demoted:
		return "demoted, but nobody can take its place: keeps its vote"
	case m.failed && len(spare) == 0:
		return down + ", and nobody can take its place"
	case m.failed && stays && slices.ContainsFunc(spare, func(s *candidate) bool { return s.steady }):
		return down + ": keeps its vote, or members with --forget-after would hold the majority"
	case m.failed:
		return down + ": another takes its place"
	case !m.Up:
		return down + ": replaced after " + core.FormatDuration(c.replaceAfter)
	case m.Wish == Promoted:
		return "promoted"
	}
	return ""
}

func (c *Controller) whyMember(now core.Instant, m *candidate) string {
	switch {
	case m.Wish >= Demoted:
		return "demoted: never chosen"
	case !m.Up:
		return "down: not chosen"
	case m.stuck:
		return fmt.Sprintf("did not catch up: passed over for %v more", core.FormatDuration(c.peers[m.Raft].retry.Sub(now).Round(time.Second)))
	case m.Wish == Promoted && !m.steady:
		return "promoted: votes once it has been up for " + core.FormatDuration(c.replaceAfter)
	case m.Wish == Promoted:
		return "promoted: is to vote"
	}
	return ""
}
