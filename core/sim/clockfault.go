package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core/links/clocks"
)

// SetClock sets a host's wall clock to the true time plus off.
func (w *World) SetClock(i int, off time.Duration) { w.JumpClock(i, off-w.hosts[i].wall) }

// wrongClock sets a clock up to 30 days ahead or behind, unless another is wrong. Half of
// the time it stays so until the quiet end.
func (c *chaos) wrongClock() {
	i := c.victim()
	if slices.ContainsFunc(c.w.hosts, func(h *host) bool { return h.i != i && h.wall != 0 }) {
		return
	}
	off := 24*time.Hour + time.Duration(c.luck.Int64N(int64(29*24*time.Hour)))
	if c.luck.IntN(2) == 0 {
		off = -off
	}
	c.w.SetClock(i, off)
	if c.luck.IntN(2) == 0 {
		c.w.after(min(3*c.lasting(), c.end-c.w.now), func() { c.w.SetClock(i, 0) })
	}
}

// clockSlack is how far off a clock may be that a leader acts on: the tolerance, and the
// margins of two readings.
const clockSlack = 2 * clocks.Tolerance

// clockBook holds every wrong clock that a node was told of. Everything that fires, is
// released or expires goes by the time of its entry, so the book checks those times.
type clockBook struct{ wrong []wrongClock }

type wrongClock struct {
	host *host
	off  time.Duration
	// unopposed says that no majority could contradict it.
	unopposed bool
}

// told notes the clock that a host tells its node.
func (b *clockBook) told(h *host) {
	if h.wall == 0 {
		return
	}
	this := wrongClock{host: h, off: h.wall, unopposed: !h.w.hasThreeVoters()}
	for i, other := range b.wrong {
		if other.host != h && (other.off-this.off).Abs() <= 2*clockSlack {
			b.wrong[i].unopposed, this.unopposed = true, true // together they may be a majority
		}
	}
	b.wrong = append(b.wrong, this)
}

// see objects to an entry that is dated by a wrong clock, unless no majority could know
// better, or its node has warned that there is none.
func (b *clockBook) see(w *World, wall int64) error {
	datedBy := func(off time.Duration) bool {
		at := time.Duration(wall) - off - epoch
		return -clockSlack <= at && at <= w.now+clockSlack
	}
	if datedBy(0) {
		return nil
	}
	for _, c := range b.wrong {
		warned := slices.ContainsFunc(c.host.lines, func(line string) bool { return strings.Contains(line, "goes on by its own clock") })
		if datedBy(c.off) && (c.unopposed || warned || !w.hasThreeVoters()) {
			return nil
		}
	}
	return fmt.Errorf("an entry is dated %v off", (time.Duration(wall) - epoch - w.now).Round(time.Second))
}

// furthest returns the host that has applied the most.
func (w *World) furthest() *host {
	best := w.hosts[0]
	for _, h := range w.hosts {
		if h.look(); h.part.Applied > best.part.Applied {
			best = h
		}
	}
	return best
}

// hasThreeVoters reports whether at least three members vote, and no change is under way.
func (w *World) hasThreeVoters() bool {
	part := w.furthest().part
	return len(part.Voters) >= 3 && !part.Joint
}
