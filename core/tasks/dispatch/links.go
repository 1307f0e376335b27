package dispatch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file moves the lines of a list from hosts whose links are slow to hosts that are idle.

const (
	// maxMoves is how often one leader moves a line.
	maxMoves = 2
	// maxDestinations is how many idle hosts are considered for the lines of one list in a round.
	maxDestinations = 32
	// moveMargin is added to the time that the idle host should need.
	moveMargin = time.Second
)

// A listTraffic is what the leader has seen of the way in which the files of one list reach the hosts.
type listTraffic struct {
	hosts   map[*host]fetchStats
	moves   map[core.TaskID]move // by line
	longest float64              // the seconds of the longest command that has succeeded
}

// A move says from which hosts a line was asked back, and for which host last.
type move struct {
	from []core.NodeID
	to   *host
}

// A fetchStats says how long files have taken to reach one host.
type fetchStats struct {
	size    float64 // of the largest line that has succeeded there
	seconds float64 // how much longer that line's attempt took than its command
	least   float64 // the least of those seconds among all lines, which is taken for the cost of no files
	isSlow  bool    // a line was moved from the host, which now gets the smallest lines
}

// learnFetchTime learns from a line that has succeeded how long its files took.
func (m *Machine) learnFetchTime(now core.Instant, g *grant, r *wire.Result) {
	list := g.payload.list
	if list.IsZero() || g.given == m.led { // an earlier leader has granted it, at an unknown time
		return
	}
	if m.traffic[list] == nil {
		m.traffic[list] = &listTraffic{hosts: map[*host]fetchStats{}, moves: map[core.TaskID]move{}}
	}
	ran := time.Duration(max(0, r.EndedNanos-r.StartedNanos))
	m.traffic[list].longest = max(m.traffic[list].longest, ran.Seconds())
	h := m.byID[g.node]
	stats := m.traffic[list].hosts[h]
	seconds := max(0, (now.Sub(g.given) - ran).Seconds())
	if stats.size == 0 || seconds < stats.least {
		stats.least = seconds
	}
	if g.payload.size >= stats.size {
		stats.size = g.payload.size
		stats.seconds = seconds
	}
	m.traffic[list].hosts[h] = stats
}

// isSlowFor reports whether a line of a list was moved from a host.
func (m *Machine) isSlowFor(list core.TaskID, h *host) bool {
	t := m.traffic[list]
	return t != nil && t.hosts[h].isSlow
}

// hasMoved reports whether a line was asked back from a host with a slow link.
func (m *Machine) hasMoved(p *placement) bool {
	t := m.traffic[p.parent]
	return t != nil && len(t.moves[p.id].from) > 0
}

// preferFast keeps, of some hosts, the one to which a line is moving, or else those that are not slow for its list.
func (m *Machine) preferFast(p *placement, hosts []*host) []*host {
	t := m.traffic[p.parent]
	if t == nil {
		return hosts
	}
	hosts = prefer(hosts, func(h *host) bool { return h == t.moves[p.id].to })
	return prefer(hosts, func(h *host) bool { return !t.hosts[h].isSlow })
}

// moveLateLines asks back the lines that have waited for their files for longer than an idle host needs for a whole line.
func (m *Machine) moveLateLines(now core.Instant) {
	if len(m.traffic) == 0 {
		return
	}
	idle := map[core.TaskID][]*host{} // by list
	for _, h := range m.hosts {
		for _, g := range h.runs {
			list := g.payload.list
			if !g.held || g.started || m.traffic[list] == nil {
				continue
			}
			if _, known := idle[list]; !known {
				idle[list] = m.fastestIdle(m.traffic[list])
			}
			// A host gets one line in each round, because it may have room for no more.
			to := m.moveLine(now, h, g, idle[list])
			idle[list] = slices.DeleteFunc(idle[list], func(h *host) bool { return h == to })
		}
	}
}

// fastestIdle returns the hosts with a free slot that the files of a list have reached fastest.
func (m *Machine) fastestIdle(t *listTraffic) []*host {
	hosts := slices.Clone(m.filter(func(h *host) bool { return h.ready() && t.hosts[h].size > 0 }))
	slices.SortStableFunc(hosts, func(a, b *host) int { return cmp.Compare(t.hosts[a].timeFor(1), t.hosts[b].timeFor(1)) })
	return hosts[:min(len(hosts), maxDestinations)]
}

// timeFor returns how many seconds the files of a line should take at most.
func (s fetchStats) timeFor(size float64) float64 {
	part := size / s.size
	return s.seconds*part + s.least*max(0, 1-part)
}

// moveLine asks a line back if one of the idle hosts would have done it by now, and returns that host.
func (m *Machine) moveLine(now core.Instant, from *host, g *grant, idle []*host) *host {
	traffic := m.traffic[g.payload.list]
	t, open := m.opt.Ledger().OpenGrant(g.fence)
	isPinned := g.spec.On != "" || g.spec.All
	if len(idle) == 0 || !open || g.cancelled || isPinned {
		return nil
	}
	left := traffic.moves[g.task].from
	if !g.moved && len(left) >= maxMoves {
		return nil
	}
	waited := now.Sub(m.countFrom(g.given)) - moveMargin - m.opt.Overload.Slack()
	length := m.model.Length(g.key)
	if waited <= 0 || !isKnown(length) {
		return nil
	}
	w := m.waitingOf(now, t)
	w.tried = slices.DeleteFunc(w.tried, func(id core.NodeID) bool { return id == from.id || slices.Contains(left, id) })
	p := m.placementIn(now, laneKey{}, w)
	var best *host
	least := waited.Seconds()
	for _, h := range idle {
		// The time for the files counts twice, so that hosts behind one slow link do not move lines back and forth.
		// The command takes its time on either host, so a wild estimate must not keep the line where it is.
		whole := 2*traffic.hosts[h].timeFor(g.payload.size) + min(h.seconds(length), traffic.longest)
		if h != from && whole < least && !h.mayLackRoom(now, g.payload) && m.takes(p, h) {
			best = h
			least = whole
		}
	}
	if best == nil {
		return nil
	}
	if !g.moved {
		g.moved = true
		traffic.moves[g.task] = move{from: append(left, from.id), to: best}
		stats := traffic.hosts[from]
		stats.isSlow = true
		traffic.hosts[from] = stats
	}
	m.recall(g, t)
	return best
}

// forgetTraffic drops what was learned about the lists that have ended.
func (m *Machine) forgetTraffic() {
	maps.DeleteFunc(m.traffic, func(list core.TaskID, _ *listTraffic) bool { return ledger.OpenTask(m.opt.Ledger(), list) == nil })
}
