package copies

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
)

const (
	// leaveLimit is how long a member that leaves works on the full number of copies. After that one
	// copy of each file is enough, from which the members that stay make the rest.
	leaveLimit = 30 * time.Second
	// blobLeaveLimit is the same for blobs, which the others also fetch by themselves.
	blobLeaveLimit = 3 * time.Second
	// releaseRounds is how many rounds a Release gives a file. The first may meet a stale connection.
	releaseRounds = 2
)

// A release is the state of a Release.
type release struct {
	Release
	hurryAt  core.Instant // from then on, it waits only for the files in unsafe
	listing  bool         // the files were listed after it began
	answered bool

	unsafe     map[Key]int  // the failed rounds of the files without a safe copy; nil until they are listed
	unfinished map[Key]bool // the files whose round has not ended
	sole       map[Key]bool // the files that it has given up on
	obstacle   string       // why the first of them has no copy
	why        string       // why it has failed
}

// Leaving reports whether this machine is leaving, so that its files no longer count as copies.
// It must then accept no files, and answer no Ask. Otherwise two members that leave together
// could rely on each other.
func (m *Machine) Leaving() bool {
	return slices.ContainsFunc(m.releases, func(r *release) bool { return r.Leaving })
}

// isReleasing reports whether a Release has yet to be answered.
func (m *Machine) isReleasing() bool {
	return slices.ContainsFunc(m.releases, func(r *release) bool { return !r.answered })
}

func (m *Machine) release(ev Release) {
	r := &release{Release: ev, hurryAt: m.now}
	if ev.Leaving && m.opt.Kind == Blobs {
		r.hurryAt = m.now.Add(blobLeaveLimit)
	} else if ev.Leaving {
		r.hurryAt = m.now.Add(leaveLimit)
	}
	m.releases = append(m.releases, r)
	m.scan.urgent = m.now
}

func (m *Machine) cancelRelease(ticket uint64) {
	m.releases = slices.DeleteFunc(m.releases, func(r *release) bool { return r.Ticket == ticket })
}

// beginReleases passes a list to the releases that wait for it, and reports whether there are any.
func (m *Machine) beginReleases(ev Listed) (begun bool) {
	for _, r := range m.releases {
		if !r.listing || r.unsafe != nil {
			continue
		}
		begun = true
		r.unsafe, r.unfinished, r.sole, r.why = map[Key]int{}, map[Key]bool{}, map[Key]bool{}, ev.Why
		for _, f := range ev.Files {
			r.unsafe[f.Key], r.unfinished[f.Key] = 0, true
		}
		for _, member := range m.roster.Members {
			m.peers[member.ID].resetPauses() // the caller may just have removed the cause
		}
	}
	return begun
}

// otherHolders returns how many other members that are up have a file, and how many of them are
// not drained.
func (m *Machine) otherHolders(it *item) (all, staying int) {
	for _, l := range it.links {
		if l.state != holds || !l.peer.Up || l.peer.ID == m.roster.Self {
			continue
		}
		all++
		if !l.peer.Drained {
			staying++
		}
	}
	return all, staying
}

// isSafe reports whether a file would outlast this machine. A drained member may go next, so its
// copy is enough only if no other member can take one.
func (m *Machine) isSafe(it *item) bool {
	all, staying := m.otherHolders(it)
	mayTake := func(p *peer) bool { return !p.Drained && it.state(p) != failed && it.state(p) != refused }
	return it.delegated > 0 || staying > 0 || all > 0 && !slices.ContainsFunc(it.ranked, mayTake)
}

// needsRescue reports whether a release waits for a safe copy of a file.
func (m *Machine) needsRescue(it *item) bool {
	for _, r := range m.releases {
		if _, waits := r.unsafe[it.Key]; waits {
			return !m.isSafe(it)
		}
	}
	return false
}

func (m *Machine) noteSafe(it *item) {
	for _, r := range m.releases {
		if m.isSafe(it) {
			delete(r.unsafe, it.Key)
			delete(r.sole, it.Key)
		}
	}
}

func (m *Machine) noteGone(it *item) {
	for _, r := range m.releases {
		delete(r.unsafe, it.Key)
		delete(r.unfinished, it.Key)
	}
}

// noteRound tells the releases that a round has ended, and reports whether one wants another.
func (m *Machine) noteRound(it *item) (again bool) {
	m.noteSafe(it)
	for _, r := range m.releases {
		delete(r.unfinished, it.Key)
		rounds, waits := r.unsafe[it.Key]
		switch {
		case !waits:
		case rounds+1 < releaseRounds && !m.isAlone():
			r.unsafe[it.Key]++
			again = true
		default:
			delete(r.unsafe, it.Key)
			r.sole[it.Key] = true
			r.obstacle = cmp.Or(r.obstacle, m.obstacle(it))
		}
	}
	return again
}

// advanceReleases answers the releases that have nothing left to wait for.
func (m *Machine) advanceReleases() {
	for _, r := range m.releases {
		waits := r.unsafe == nil || len(r.unsafe) > 0 || len(r.unfinished) > 0 && m.now < r.hurryAt
		if r.answered || waits {
			continue
		}
		r.answered = true
		if len(r.sole) > 0 {
			r.why = r.obstacle
		}
		m.put(Released{r.Ticket, slices.SortedFunc(maps.Keys(r.sole), compareKeys), r.why})
	}
}
