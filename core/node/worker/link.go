package worker

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/wire"
)

const (
	// busyPeriod and idlePeriod are the times between heartbeats, with and without attempts.
	busyPeriod = time.Second
	idlePeriod = 2 * time.Second
	// searchPause is the mean time between two questions for the leader at first. It grows to
	// idlePeriod, so that a fleet adds little to the load of members that are slow.
	searchPause = 300 * time.Millisecond
	// lostAfter is how long a leader may be silent before the worker reports that it has none.
	lostAfter = 5 * time.Second
	// abandonAfter is how long a worker must have had no leader before it believes unknown members
	// or another epoch.
	abandonAfter = 10 * time.Second
	// resolveInterval is how often a worker without a leader resolves its seeds.
	resolveInterval = 10 * time.Second
)

// A link is a worker's knowledge of the members and of its leader.
type link struct {
	seeds     []netip.AddrPort
	resolveAt core.Instant
	members   []*wire.Contact
	roster    *wire.WorkerStatus // the last that listed the members

	leader  peer               // zero if there is none
	status  *wire.WorkerStatus // its last; nil if there is none
	heard   core.Instant       // when that or an order came, or the worker started
	asked   core.Instant       // when the oldest unanswered heartbeat was sent, or 0
	lag     time.Duration      // how long the leader has lately taken to answer
	due     core.Instant       // of the next heartbeat
	pending int                // questions for the leader since a member last said that it knows none
	next    int                // counts the questions for the leader
	hinted  bool               // a redirect was followed since the last of them
	refusal *core.Fault        // why the last leader that answered is of no use
	logged  string             // the last line about the leader
}

// A peer is a member at an address.
type peer struct {
	id   core.NodeID
	addr netip.AddrPort
	key  [32]byte
}

// peerOf returns a member at its own address. The driver finds a way there.
func (l *link) peerOf(c *wire.Contact) peer {
	p := peer{id: core.NodeID(c.Node)}
	p.addr, _ = netip.ParseAddrPort(c.Addr) // nothing is sent to an invalid one
	copy(p.key[:], c.SignKey)
	return p
}

// gateways returns the seeds that are not the address of a known member, such as a load balancer
// or a forwarded port.
func (l *link) gateways() []netip.AddrPort {
	if len(l.members) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.seeds), func(seed netip.AddrPort) bool {
		return slices.ContainsFunc(l.members, func(c *wire.Contact) bool { return l.peerOf(c).addr == seed })
	})
}

// setMembers replaces the members that the worker believes.
func (w *Worker) setMembers(members []*wire.Contact) {
	w.link.members = members
	w.put(node.SetContacts{Seeds: w.link.seeds, Members: members})
}

// find returns the member with the ID and key of p, or nil.
func (l *link) find(p peer) *wire.Contact { return findContact(l.members, p) }

func findContact(contacts []*wire.Contact, p peer) *wire.Contact {
	for _, c := range contacts {
		if core.NodeID(c.Node) == p.id && bytes.Equal(c.SignKey, p.key[:]) {
			return c
		}
	}
	return nil
}

func (w *Worker) leaderName() string {
	return cmp.Or(w.link.find(w.link.leader).GetName(), w.link.leader.id.String())
}

// leaderless returns for how long no leader has answered.
func (w *Worker) leaderless() time.Duration { return w.now.Sub(w.link.heard) }

// connected reports whether the worker has a leader that answers.
func (w *Worker) connected() bool { return w.link.status != nil && w.leaderless() < lostAfter }

func (w *Worker) helloSoon() { w.link.due = min(w.link.due, w.now) }

// advanceLink sends a heartbeat if one is due, and looks for the leader if that does not answer.
func (w *Worker) advanceLink() {
	l := &w.link
	if w.now < l.due {
		return
	}
	if !w.connected() {
		l.leader, l.status = peer{}, nil
	}
	pause := idlePeriod
	if w.work.HasAttempts() || w.clients.Len() > 0 || !w.ready() || w.idle.withdrawn != 0 {
		pause = busyPeriod
	}
	if l.status == nil || l.asked != 0 && w.now.Sub(l.asked) >= w.patience() {
		w.search()
		pause = w.jitter(w.nextSearch())
	} else if w.end.goodbye != "" {
		pause = searchPause
	}
	l.due = w.now.Add(pause)
	if l.status != nil {
		l.asked = cmp.Or(l.asked, w.now)
		w.sendHello(l.leader)
	} else if w.leaderless() >= lostAfter {
		f := w.noLeader()
		w.logChange(true, f.Message+" ("+f.Hint+")")
	}
}

// hasLease reports whether an attempt ends unless the worker soon reaches a leader. Such a worker
// has no time to back off.
func (w *Worker) hasLease() bool {
	r := w.work.runner
	return slices.ContainsFunc(r.Fences(), func(f core.Fence) bool { return r.SpecOf(f).Leased() })
}

// patience returns how long a heartbeat may be unanswered before the worker looks for another leader.
func (w *Worker) patience() time.Duration {
	if w.hasLease() {
		return busyPeriod
	}
	return max(busyPeriod, 2*w.link.lag)
}

// nextSearch returns the mean time until the next question for the leader. It stays short during an
// election, when the members answer at once that they know no leader.
func (w *Worker) nextSearch() time.Duration {
	if w.leaderless() >= abandonAfter {
		return idlePeriod
	}
	if w.hasLease() {
		return searchPause
	}
	return min(max(searchPause, searchPause*time.Duration(w.link.pending), w.link.lag), idlePeriod)
}

// noteAnswer records that a leader has answered.
func (w *Worker) noteAnswer(from peer) {
	l := &w.link
	if l.asked != 0 && from == l.leader {
		l.lag = max(l.lag/2, w.now.Sub(l.asked))
	}
	l.leader, l.heard = from, w.now
	l.asked, l.pending = 0, 0
}

// jitter returns a random time between half of d and one and a half.
func (w *Worker) jitter(d time.Duration) time.Duration {
	return d/2 + time.Duration(w.opts.Rand.Int64N(int64(d)))
}

// search asks the next voter or seed for the leader. Later it also asks the other members, since
// the votes may have moved. It asks a gateway each time, since that may be the only way.
func (w *Worker) search() {
	l := &w.link
	if w.now >= l.resolveAt {
		l.resolveAt = w.now.Add(resolveInterval)
		w.put(node.ResolveSeeds{})
	}
	addrs := slices.Clone(l.seeds)
	for _, c := range l.members {
		if addr, err := netip.ParseAddrPort(c.Addr); err == nil && c.Voter && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	if len(l.members) > 0 && w.leaderless() >= lostAfter {
		addrs = append(addrs, l.peerOf(l.members[w.opts.Rand.IntN(len(l.members))]).addr)
	}
	gateways := l.gateways()
	addrs = slices.DeleteFunc(addrs, func(a netip.AddrPort) bool { return a == l.leader.addr || slices.Contains(gateways, a) })
	if len(addrs)+len(gateways) == 0 {
		return
	}
	l.pending++
	l.next, l.hinted = cmp.Or(l.next, w.opts.Rand.IntN(len(addrs)+len(gateways)))+1, false
	for _, list := range [][]netip.AddrPort{addrs, gateways} {
		if len(list) > 0 {
			w.sendHello(peer{addr: list[l.next%len(list)]})
		}
	}
}

func (w *Worker) setSeeds(addrs []netip.AddrPort) {
	if w.link.seeds == nil && w.link.status == nil && len(addrs) > 0 {
		w.helloSoon()
	}
	w.link.seeds = addrs
	w.setMembers(w.link.members)
}

func (w *Worker) streamLost(addr netip.AddrPort) {
	if addr == w.link.leader.addr {
		w.dropLeader()
	}
}

func (w *Worker) dropLeader() {
	w.link.leader, w.link.status = peer{}, nil
	w.link.due = min(w.link.due, w.now.Add(w.jitter(searchPause/2)))
}

// noLeader returns the error for a request that needs the leader.
func (w *Worker) noLeader() *core.Fault {
	if r := w.link.refusal; r != nil {
		return core.Faultf(core.CodeNoQuorum, "%s", r.Message).WithHint("%s", r.Hint)
	}
	return core.Faultf(core.CodeNoQuorum, "this worker reaches no member that leads").
		WithHint("it must reach the TCP port of one member, and its log says why it does not; hb status on a member shows whether there is a leader")
}

func (w *Worker) logChange(warn bool, text string) {
	if text != w.link.logged {
		w.link.logged = text
		w.logf(warn, "%s", text)
	}
}

// send sends a frame to a member. With a zero key, whoever answers at the address gets it.
func (w *Worker) send(to peer, e *wire.Envelope) {
	if to.addr.IsValid() {
		e.From, e.Instance, e.Epoch = uint64(w.opts.ID), uint32(w.instance), w.identity.Epoch
		e.Mark = w.mark
		f := node.SendFrame{To: to.addr, Key: to.key, Data: wire.EncodeEnvelope(e), Bulk: e.GetOutputChunk() != nil, ID: node.FrameID(e)}
		if hello := e.GetWorkerHello(); hello != nil && hello.Goodbye == "" { // a goodbye must not overtake results
			f.Heartbeat = true
			f.Leased = w.hasLease()
		}
		w.put(f)
	}
}
