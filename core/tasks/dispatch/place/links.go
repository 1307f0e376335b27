package place

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file finds the lines of a list that should move from a host with a slow link to an idle host.

const (
	// MaxMoves is how often one leader moves a line.
	MaxMoves = 2
	// maxDestinations is how many idle hosts are considered for the lines of one list in a round.
	maxDestinations = 32
	// moveMargin is added to the time that the idle host should need.
	moveMargin = time.Second
)

// A listTraffic is what the leader has seen of the way in which the files of one list reach the hosts.
type listTraffic struct {
	hosts   map[*fleet.Host]fetchStats
	moves   map[core.TaskID]move // by line
	longest float64              // the seconds of the longest command that has succeeded
}

// A move says from which hosts a line was asked back, and for which host last.
type move struct {
	from []core.NodeID
	to   *fleet.Host
}

// A fetchStats says how long files have taken to reach one host.
type fetchStats struct {
	size    float64 // of the largest line that has succeeded there
	seconds float64 // how much longer that line's attempt took than its command
	least   float64 // the least of those seconds among all lines, which is taken for the cost of no files
	isSlow  bool    // a line was moved from the host, which now gets the smallest lines
}

// timeFor returns how many seconds the files of a line should take at most.
func (s fetchStats) timeFor(size float64) float64 {
	part := size / s.size
	return s.seconds*part + s.least*max(0, 1-part)
}

// learnFetchTime learns from a line that has succeeded how long its files took.
func (c *Chooser) learnFetchTime(now core.Instant, run *fleet.Run, r *wire.Result) {
	list := run.Payload.List
	if list.IsZero() || run.Granted == c.fleet.Led { // an earlier leader has granted it, at an unknown time
		return
	}
	traffic := c.traffic[list]
	if traffic == nil {
		traffic = &listTraffic{hosts: map[*fleet.Host]fetchStats{}, moves: map[core.TaskID]move{}}
		c.traffic[list] = traffic
	}
	ran := time.Duration(max(0, r.EndedNanos-r.StartedNanos))
	traffic.longest = max(traffic.longest, ran.Seconds())
	stats := traffic.hosts[run.Host]
	seconds := max(0, (now.Sub(run.Granted) - ran).Seconds())
	if stats.size == 0 || seconds < stats.least {
		stats.least = seconds
	}
	if run.Payload.Weight >= stats.size {
		stats.size = run.Payload.Weight
		stats.seconds = seconds
	}
	traffic.hosts[run.Host] = stats
}

// KnowsLinks reports whether a line with files has succeeded in any list that has not ended.
func (c *Chooser) KnowsLinks() bool { return len(c.traffic) > 0 }

// HasSlowLink reports whether a line of a list was moved from a host.
func (c *Chooser) HasSlowLink(h *fleet.Host, list core.TaskID) bool {
	t := c.traffic[list]
	return t != nil && t.hosts[h].isSlow
}

// hasMoved reports whether a line was asked back from a host with a slow link.
func (c *Chooser) hasMoved(r *Request) bool {
	t := c.traffic[r.Parent]
	return t != nil && len(t.moves[r.ID].from) > 0
}

// preferFastLinks keeps, of some hosts, the one to which a line is moving, or else those that are not slow for its list.
func (c *Chooser) preferFastLinks(r *Request, hosts []*fleet.Host) []*fleet.Host {
	t := c.traffic[r.Parent]
	if t == nil {
		return hosts
	}
	hosts = prefer(hosts, func(h *fleet.Host) bool { return h == t.moves[r.ID].to })
	return prefer(hosts, func(h *fleet.Host) bool { return !t.hosts[h].isSlow })
}

// FastestIdle returns the hosts with a free slot that the files of a list have reached fastest.
func (c *Chooser) FastestIdle(list core.TaskID) []*fleet.Host {
	t := c.traffic[list]
	if t == nil {
		return nil
	}
	hosts := slices.Clone(c.hostsThat(func(h *fleet.Host) bool { return h.Ready() && t.hosts[h].size > 0 }))
	slices.SortStableFunc(hosts, func(a, b *fleet.Host) int { return cmp.Compare(t.hosts[a].timeFor(1), t.hosts[b].timeFor(1)) })
	return hosts[:min(len(hosts), maxDestinations)]
}

// Destination returns one of FastestIdle that would have done a whole line in the time for which the line has
// waited for its files, or nil. IsMoving says that the line has been asked back from this host already.
func (c *Chooser) Destination(now core.Instant, run *fleet.Run, isMoving bool, idle []*fleet.Host) *fleet.Host {
	t, open := c.opt.Ledger().OpenGrant(run.Fence)
	isPinned := run.Spec.On != "" || run.Spec.All
	if len(idle) == 0 || !open || isPinned {
		return nil
	}
	traffic := c.traffic[run.Payload.List]
	left := traffic.moves[run.Task].from
	if !isMoving && len(left) >= MaxMoves {
		return nil
	}
	waited := now.Sub(c.opt.CountFrom(run.Granted)) - moveMargin - c.opt.Overload.Slack()
	length := c.fleet.Model.Length(run.Key)
	if waited <= 0 || !fleet.InSeconds(length) {
		return nil
	}
	info := task.Describe(c.opt.Ledger(), t, now)
	info.Tried = slices.DeleteFunc(info.Tried, func(id core.NodeID) bool { return id == run.Host.ID || slices.Contains(left, id) })
	r := c.NewRequest(now, &info, task.Lane{})
	var best *fleet.Host
	least := waited.Seconds()
	for _, h := range idle {
		// The time for the files counts twice, so that hosts behind one slow link do not move lines back and forth.
		// The command takes its time on either host, so a wild estimate must not keep the line where it is.
		whole := 2*traffic.hosts[h].timeFor(run.Payload.Weight) + min(h.Seconds(length), traffic.longest)
		isBetter := h != run.Host && whole < least
		// A move discards the bytes that have arrived. So a host that has lately refused files gets no
		// line that is larger than the largest it has completed.
		mayLackRoom := run.Payload.Weight > traffic.hosts[h].size && h.HasPausedSince(now.Add(-refusalLife))
		if isBetter && !mayLackRoom && c.Accepts(r, h) {
			best = h
			least = whole
		}
	}
	return best
}

// NoteMove records that a line is asked back for its Destination.
func (c *Chooser) NoteMove(run *fleet.Run, to *fleet.Host) {
	traffic := c.traffic[run.Payload.List]
	traffic.moves[run.Task] = move{from: append(traffic.moves[run.Task].from, run.Host.ID), to: to}
	stats := traffic.hosts[run.Host]
	stats.isSlow = true
	traffic.hosts[run.Host] = stats
}

// ForgetEndedLists drops what was learned about the lists that have ended.
func (c *Chooser) ForgetEndedLists() {
	maps.DeleteFunc(c.traffic, func(list core.TaskID, _ *listTraffic) bool { return ledger.OpenTask(c.opt.Ledger(), list) == nil })
}
