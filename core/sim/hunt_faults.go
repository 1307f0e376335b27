package sim

import (
	"fmt"
	"slices"
	"time"

	"hb/core/node/lifecycle"
)

// A blowKind is a kind of fault of a hunt.
type blowKind int

const (
	// These can strike all machines at once.
	blowFreeze blowKind = iota
	blowKill
	blowPower
	blowStop
	blowUnplug
	// These strike one machine.
	blowRestart
	blowDeaf
	blowMute
	blowNoTCP
	blowDisk
	blowTransfer
	// These strike one link.
	blowLinkCut
	blowLinkTCP
	blowLinkDelay
	blowLinkReset
	blowKinds
)

// String returns what happens to the victim.
func (k blowKind) String() string {
	return [...]string{
		"is frozen", "is killed", "has no power", "is stopped", "is unplugged", "restarts", "is deaf", "is mute", "has no TCP", "has a hung disk",
		"is asked to lead", "has no link to", "has no TCP to", "has a slow link to", "loses its connections to",
	}[k]
}

func (k blowKind) canStrikeAll() bool { return k <= blowUnplug }
func (k blowKind) strikesLink() bool  { return k >= blowLinkCut }
func (k blowKind) isOrderly() bool    { return k == blowStop || k == blowRestart }
func (k blowKind) endsNode() bool     { return k == blowKill || k == blowPower || k.isOrderly() }

// forever is the length of a fault that lasts until repairAll.
const forever = 24 * time.Hour

// A blow is one fault of a hunt.
type blow struct {
	kind       blowKind
	host, peer int // the peer counts only for a fault of a link
	begin, end moment
}

// isPartial reports whether the victim of a fault can still exchange some packets.
func (b blow) isPartial() bool {
	return slices.Contains([]blowKind{blowDeaf, blowMute, blowNoTCP, blowLinkCut, blowLinkTCP}, b.kind)
}

// touches reports whether a fault strikes a link of a host.
func (b blow) touches(host int) bool {
	return b.kind.strikesLink() && (b.host == host || b.peer == host)
}

// delay returns what a blowLinkDelay adds to the round trip.
func (b blow) delay() time.Duration { return min(b.end-b.begin, 2*time.Second) / 2 }

func (b blow) heals() bool { return b.end < forever }

// A faultSet keeps a world in line with faults that overlap.
type faultSet struct {
	w         *World
	active    []blow
	all       []blow // in the order of their beginnings
	restarted moment // when a member's node last started
	story     []string
	onChange  func() // is called when a fault has begun or ended
}

// haveHealed reports whether all faults have ended that do so by themselves.
func (s *faultSet) haveHealed() bool { return !slices.ContainsFunc(s.active, blow.heals) }

// tell adds a line to the story that a violation tells.
func (s *faultSet) tell(format string, args ...any) {
	if s.w.broken != nil {
		return
	}
	s.story = append(s.story, fmt.Sprintf("%8.3f ", s.w.now.Seconds())+fmt.Sprintf(format, args...))
}

// has reports whether a host has a fault of one of these kinds now.
func (s *faultSet) has(host int, kinds ...blowKind) bool {
	return slices.ContainsFunc(s.active, func(b blow) bool { return b.host == host && slices.Contains(kinds, b.kind) })
}

// had reports whether a host has had a fault of one of these kinds since a moment.
func (s *faultSet) had(host int, since moment, kinds ...blowKind) bool {
	return slices.ContainsFunc(s.since(since), func(b blow) bool { return b.host == host && slices.Contains(kinds, b.kind) })
}

// struck reports whether a host has had any fault since a moment.
func (s *faultSet) struck(host int, since moment) bool {
	return slices.ContainsFunc(s.since(since), func(b blow) bool { return b.host == host })
}

// since returns the faults that have not ended before a moment.
func (s *faultSet) since(at moment) (found []blow) {
	for _, b := range s.all {
		if b.end >= at {
			found = append(found, b)
		}
	}
	return found
}

// begin starts a fault, which ends by itself.
func (s *faultSet) begin(b blow, length time.Duration) {
	w := s.w
	h := w.hosts[b.host]
	switch b.kind {
	case blowKill:
		w.Kill(b.host)
	case blowPower:
		w.PowerCut(b.host)
	case blowStop:
		w.Shutdown(b.host)
	case blowRestart:
		w.ShutdownToRestart(b.host)
	case blowDisk:
		w.StallDisk(b.host, max(length, h.storage.stalled-w.now))
	case blowTransfer:
		w.Ask(b.host%w.members(), lifecycle.TransferLeader{To: w.referee.who[b.host]})
	case blowLinkReset:
		w.Sever(b.host, b.peer)
		w.Sever(b.peer, b.host)
	}
	b.begin = w.now
	b.end = w.now + length
	what := b.kind.String()
	if b.kind.strikesLink() {
		what += " " + w.hosts[b.peer].name
	}
	s.tell("%s %s until %.3f", h.name, what, b.end.Seconds())
	w.trace.note(h, "hunt: %s for %v", what, length)
	s.all = append(s.all, b)
	s.active = append(s.active, b)
	s.enforce()
	s.onChange()
	w.after(length, func() { s.end(b) })
}

// end ends an active fault.
func (s *faultSet) end(b blow) {
	h := s.w.hosts[b.host]
	if b.kind.isOrderly() && h.asked {
		s.w.Kill(b.host) // its time to stop is over
	}
	if b.kind.endsNode() && !h.isWorker() {
		s.restarted = s.w.now
	}
	s.active = slices.DeleteFunc(s.active, func(other blow) bool { return other == b })
	s.enforce()
	s.onChange()
}

// repairAll ends the faults that do not heal.
func (s *faultSet) repairAll() {
	for i, b := range s.all {
		if !b.heals() {
			s.tell("%s is repaired", s.w.hosts[b.host].name)
			s.all[i].end = s.w.now
			s.end(b)
		}
	}
}

// enforce sets the links, and starts, freezes or thaws the nodes.
func (s *faultSet) enforce() {
	w := s.w
	for from := range w.hosts {
		for to := range w.hosts {
			if from != to {
				w.network.links[from][to] = s.link(from, to)
			}
		}
	}
	for i, h := range w.hosts {
		if !s.has(i, blowKill, blowPower, blowStop, blowRestart) {
			w.Restart(i)
		}
		if s.has(i, blowFreeze) {
			w.Pause(i, time.Hour)
		} else {
			h.resume()
		}
	}
}

// link returns what the active faults do to one direction between two hosts.
func (s *faultSet) link(from, to int) (l Link) {
	cut := s.has(from, blowUnplug, blowMute) || s.has(to, blowUnplug, blowDeaf)
	l.NoTCP = s.has(from, blowNoTCP) || s.has(to, blowNoTCP)
	for _, b := range s.active {
		ends := [2]int{b.host, b.peer}
		switch {
		case ends != [2]int{from, to} && ends != [2]int{to, from}:
		case b.kind == blowLinkCut:
			cut = true
		case b.kind == blowLinkTCP:
			l.NoTCP = true
		case b.kind == blowLinkDelay && b.host == from:
			l.Delay = b.delay()
		}
	}
	l.NoUDP = cut
	l.NoTCP = l.NoTCP || cut
	return l
}
