package copies

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
)

const (
	// DownWait is how long a member may be down before its copies of results are replaced. Results can
	// be large, so a reboot must not move them. Blobs are replaced at once, because tasks need them.
	DownWait = 10 * time.Minute
	// recheckEvery is how often all copies are counted although nothing has changed.
	recheckEvery = time.Hour
	// listBlobsEvery is how often the blobs are listed, to learn which are needed or damaged.
	listBlobsEvery = time.Minute
	// rescanAfter is the pause before a scan that follows up on another, or on a hint.
	rescanAfter = 5 * time.Second
	// forwardTime is how long the receiver of a copy leaves the other copies to its sender.
	forwardTime = 30 * time.Second
)

// scanState says when a Machine lists its files and counts their copies.
type scanState struct {
	urgent    core.Instant // of a scan that waits for nothing
	routine   core.Instant // of one that waits for the members that have just gone down
	waitEnds  core.Instant // when the first of those has been down for DownWait, or 0
	rechecked core.Instant // when the holders of blobs were last forgotten
	listing   bool
}

func (m *Machine) scanWithin(d time.Duration) { m.scan.routine = min(m.scan.routine, m.now.Add(d)) }

func (m *Machine) nextScan() core.Instant {
	if m.scan.listing {
		return core.Never
	}
	return min(m.scan.urgent, cmp.Or(m.scan.waitEnds, m.scan.routine))
}

// isAwaited reports whether a member is down, but its copies still count.
func (m *Machine) isAwaited(p *peer) bool {
	waits := m.opt.Kind == Results && !m.opt.Worker
	return waits && !p.Up && !p.departed && m.now.Sub(p.changed) < DownWait
}

func (m *Machine) updateWait() {
	m.scan.waitEnds = 0
	for _, member := range m.roster.Members {
		if p := m.peers[member.ID]; m.isAwaited(p) {
			m.scan.waitEnds = min(cmp.Or(m.scan.waitEnds, core.Never), p.changed.Add(DownWait))
		}
	}
}

func (m *Machine) setRoster(r Roster) {
	m.advanceScan() // a wait may have ended just now
	old := m.roster
	m.roster = r
	if old.Leaderless {
		m.renewPatience()
	}
	if r.Self == old.Self && slices.Equal(r.Members, old.Members) {
		return
	}
	former, departure := m.peers, false
	m.peers, m.candidates, m.voters = map[core.NodeID]*peer{}, nil, 0
	for _, member := range r.Members {
		m.addPeer(cmp.Or(former[member.ID], &peer{changed: m.now}), member)
	}
	for _, member := range old.Members {
		if m.peers[member.ID] == nil {
			p := former[member.ID]
			p.Up, p.departed, departure = false, true, true
		}
	}
	if departure || m.opt.Kind == Blobs {
		m.scan.urgent = m.now
	}
	m.scanWithin(rescanAfter) // the first scan of blobs may miss a task that is being submitted
	m.updateWait()
	for _, it := range m.allItems() {
		it.ranked, it.searched = nil, it.searched && !departure
		it.forget(func(l link) bool { return l.peer.changed == m.now && l.peer.Up })
		if !it.forwarded {
			m.beginRound(it)
		}
	}
}

func (m *Machine) addPeer(p *peer, member Member) {
	if p.Up != member.Up || member.Up && p.Instance != member.Instance {
		p.changed = m.now
		p.resetPauses()
	}
	p.Member = member
	m.peers[p.ID] = p
	if p.Voter {
		m.voters++
	}
	if p.Up && (p.ID != m.roster.Self || m.opt.Kind == Blobs) {
		m.candidates = append(m.candidates, p.ID)
	}
}

// advanceScan asks for the list of files if that is due.
func (m *Machine) advanceScan() {
	s := &m.scan
	if m.now < m.nextScan() {
		return
	}
	s.listing, s.urgent = true, core.Never
	if m.opt.Kind == Results {
		s.routine = m.now.Add(recheckEvery)
	} else if s.routine <= m.now {
		s.routine = m.now.Add(listBlobsEvery)
	}
	m.updateWait()
	for _, r := range m.releases {
		r.listing = true
	}
	m.put(List{})
}

// listed begins a round for each file, the smallest first.
func (m *Machine) listed(ev Listed) {
	m.scan.listing = false
	recheck := m.beginReleases(ev) || m.opt.Kind == Results || m.now.Sub(m.scan.rechecked) >= recheckEvery
	if ev.Why != "" {
		m.scan.urgent = min(m.scan.urgent, m.now.Add(2*rescanAfter))
		return
	}
	if recheck {
		m.scan.rechecked = m.now
	}
	if m.opt.Kind == Blobs {
		m.keepOnly(ev.Files)
	}
	slices.SortFunc(ev.Files, func(a, b File) int { return cmp.Or(cmp.Compare(a.Size, b.Size), compareKeys(a.Key, b.Key)) })
	for _, f := range ev.Files {
		if it := m.items[f.Key]; it != nil && it.first != nil {
			continue // its first round is under way
		}
		it := m.itemFor(f)
		if recheck {
			it.searched = false
			it.forget(func(l link) bool { return l.peer.Up })
		}
		if f.Absent {
			m.noteGone(it) // no release can pass it on
			m.search(it)
		} else {
			m.beginRound(it)
		}
	}
}

// keepOnly forgets the blobs that no task needs any more.
func (m *Machine) keepOnly(files []File) {
	needed := map[Key]bool{}
	for _, f := range files {
		needed[f.Key] = true
	}
	for _, it := range m.allItems() {
		if !needed[it.Key] && it.first == nil {
			m.drop(it)
		}
	}
}

func (m *Machine) added(ev Added) {
	if m.items[ev.Key] != nil {
		return
	}
	it := m.itemFor(ev.File)
	if ev.Forwarded {
		it.forwarded = true
		m.rest(it, forwardTime)
	} else {
		m.beginRound(it)
	}
}

// search looks for a blob that is not here. A member that had it fetches it again. Otherwise the
// first voter for it makes sure, once an hour and after a departure, that some member has it.
func (m *Machine) search(it *item) {
	it.forget(func(link) bool { return true })
	m.noteGone(it)
	if it.searching || it.searched {
		return
	}
	ranked := m.ranking(it.Key)
	voter := slices.IndexFunc(ranked, func(p *peer) bool { return p.Voter })
	if it.wasHere || voter >= 0 && ranked[voter].ID == m.roster.Self {
		it.searching = true
		m.put(Search{Key: it.Key, Fetch: it.wasHere})
	}
}

func (m *Machine) searched(ev Searched) {
	it := m.items[ev.Key]
	if it == nil {
		return
	}
	it.searching, it.searched = false, ev.Denied || ev.Found && !it.wasHere
	if ev.Denied && it.Absent {
		m.put(Missing{ev.Key})
	}
	if ev.Found && it.wasHere {
		m.scanWithin(rescanAfter)
	}
}
