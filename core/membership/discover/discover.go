package discover

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	firstPause  = 150 * time.Millisecond
	longPause   = 10 * time.Second
	beaconPause = 10 * time.Second
	// seedsFirst is how long a node with seeds waits for them before it calls everybody,
	// unless they have all refused it.
	seedsFirst = 6 * time.Second
	// callGap is the time between two calls of whoever they are by: everybody has to hear
	// each, so that hundreds of machines that start at once leave more of it to others.
	callGap = 50 * time.Millisecond
	// finalFor is how long a final refusal keeps an address from being asked.
	finalFor = time.Minute
	// speakers is how many members answer a call, and how many of those that hear each
	// other look for the rest at a time, on average.
	speakers = 4
	// maxCandidates and maxSources bound what strangers can make a node keep, and maxSeeds
	// what a list of seeds can.
	maxCandidates = 64
	maxSeeds      = 4096
	maxSources    = 256
)

// Machine finds clusters.
type Machine struct {
	o        Options
	rand     *rand.Rand
	cluster  wire.Tag // zero while in none
	found    wire.Tag // the first cluster that beacons told of, while in none
	alone    bool
	among    int // members that hear each other, and no leader
	leading  Leading
	call     timer            // beacons
	calling  int              // how many others have called since this machine did
	ask      timer            // seeds, pass by pass
	answered []netip.AddrPort // see Found
	joins    joins
	refused  map[netip.AddrPort]core.Instant // final refusals, until when they count
	said     map[string]bool
	out      []Effect
}

// timer fires with growing pauses.
type timer struct {
	due   core.Instant
	pause time.Duration
}

// New makes the machine.
func New(o Options) *Machine {
	return &Machine{
		o: o, rand: o.Rand, cluster: o.Cluster,
		refused: map[netip.AddrPort]core.Instant{}, said: map[string]bool{},
	}
}

// Step tells the machine of an event. The effects are valid until the next
// Step.
func (m *Machine) Step(now core.Instant, ev Event) []Effect {
	m.out = m.out[:0]
	switch e := ev.(type) {
	case Seeds:
		for _, addr := range e.Addrs {
			m.candidate(now, addr, maxSeeds)
		}
		if len(e.Addrs) == 0 && m.cluster.IsZero() && !m.o.Beacons {
			m.once("seeds", "this node belongs to no cluster, and has no member to ask: name one in hb.toml, as seeds under [cluster]")
		}
		m.seedless(now)
	case Heard:
		m.heard(now, e)
	case OtherVersion:
		m.once("version "+e.From.Addr().String(), "a node at %s calls in another version of the protocol: %v", e.From, e.What)
	case Joined:
		if e.Cluster == m.cluster {
			m.rest(now, false) // a member that is known again, and may not hear more for it
		} else {
			m.settle(e.Cluster)
		}
	case Left:
		m.settle(wire.Tag{})
	case Moved:
		m.o.Addr = e.Addr
		m.call, m.ask = timer{}, timer{} // another network, perhaps, with others in it
	case Connected:
		if m.joins.index(e.Addr) >= 0 {
			others := slices.DeleteFunc(m.answered, func(a netip.AddrPort) bool { return a == e.Addr })
			m.answered = slices.Insert(others[:min(len(others), maxCandidates-1)], 0, e.Addr)
		}
		m.joins.connected(now, e.Addr, m.o.Overload.Slack(), m.rand)
	case Refused:
		m.refusal(now, e)
	case Alone:
		m.among = e.Among
		if m.alone != e.Yes {
			m.rest(now, e.Yes)
		}
	case Leading:
		if e.Yes && !m.leading.Yes {
			m.call = timer{}
		}
		m.leading = e
	}
	m.tick(now)
	return m.out
}

// Next is when the machine wants a Tick at the latest.
func (m *Machine) Next() core.Instant {
	next := core.Never
	if m.calls() || m.announces() {
		next = m.callDue()
	}
	if !m.seeking() {
		return next
	}
	if m.o.Seeds {
		next = core.Earlier(next, m.ask.due)
	}
	return core.Earlier(next, m.joins.next())
}

// Found returns the addresses that have accepted a connection for a join, the latest first.
func (m *Machine) Found() []netip.AddrPort { return slices.Clone(m.answered) }

// seeking says that the node wants to be let in somewhere.
func (m *Machine) seeking() bool { return m.cluster.IsZero() || m.alone }

// callDue returns when the next beacon is due. Every node on the network has to read it, so
// a node whose join has reached a host waits for that answer first.
func (m *Machine) callDue() core.Instant { return max(m.call.due, m.joins.awaited()) }

func (m *Machine) calls() bool { return m.o.Beacons && m.seeking() }

func (m *Machine) announces() bool { return m.o.Beacons && !m.seeking() && m.leading.Yes }

func (m *Machine) tick(now core.Instant) {
	if m.calls() && m.o.Seeds && m.call == (timer{}) {
		m.call = timer{due: now.Add(seedsFirst), pause: seedsFirst}
	}
	switch {
	case m.calls() && now >= m.callDue():
		if m.speaks(m.among) {
			m.beacon()
		}
		m.call.grow(now, m.o.Overload.Slack(), m.rand)
		m.call.due = max(m.call.due, now.Add(jitter(time.Duration(m.calling)*callGap, m.rand)))
		m.calling = 0
	case m.announces() && now >= m.call.due:
		m.beacon()
		m.call.due = now.Add(jitter(beaconPause, m.rand))
	}
	if !m.seeking() {
		return
	}
	if m.o.Seeds && now >= m.ask.due {
		if m.speaks(m.among) {
			m.out = append(m.out, ResolveSeeds{})
		}
		m.ask.grow(now, m.o.Overload.Slack(), m.rand)
	}
	for _, addr := range m.joins.due(now, m.o.Overload.Slack(), m.rand) {
		m.out = append(m.out, AskJoin{To: addr})
	}
}

// candidate puts an address on the list, unless it is there or has refused for
// good, or the list has reached the limit.
func (m *Machine) candidate(now core.Instant, addr netip.AddrPort, limit int) {
	if until, ok := m.refused[addr]; ok && now < until {
		return
	}
	delete(m.refused, addr)
	usable := addr.IsValid() && addr.Port() != 0 && !addr.Addr().IsUnspecified() && addr != m.o.Addr
	if usable && m.seeking() {
		m.joins.add(addr, limit)
	}
}

// heard takes a beacon or an answer to one.
func (m *Machine) heard(now core.Instant, e Heard) {
	from, p := e.From, e.P
	if p.Kind == wire.KindCensus {
		m.counted(from, p)
		return
	}
	if p.From == m.o.ID || p.Kind != wire.KindBeacon && p.Kind != wire.KindBeaconAnswer {
		return
	}
	if p.Kind == wire.KindBeacon {
		m.calling++
	}
	switch {
	case p.Cluster.IsZero():
		if p.Kind == wire.KindBeacon {
			m.answer(e)
		}
	case m.cluster.IsZero():
		m.invited(now, e)
	case p.Cluster != m.cluster:
		m.once("cluster at "+from.Addr().String(), "another cluster, %s, calls from %s; this one is %s", p.Cluster, from, m.cluster)
	case m.seeking():
		m.sender(now, e)
	case p.Kind == wire.KindBeacon && p.Log.Leader != p.From:
		m.answer(e) // of a member that hears nobody
	}
}

// invited takes the first cluster it hears of. Which of several is meant,
// nobody here can know.
func (m *Machine) invited(now core.Instant, e Heard) {
	p := e.P
	if p.Kind == wire.KindBeacon && p.Log.Leader != p.From {
		return // a member that hears nobody itself
	}
	if m.found.IsZero() {
		m.found = p.Cluster
	}
	if p.Cluster != m.found {
		m.once("choice "+p.Cluster.String(), "there is more than one cluster near: asking %s, not %s at %s; name one with a seed",
			m.found, p.Cluster, p.Addr)
		return
	}
	m.sender(now, e)
}

// sender makes candidates of the address that a beacon names and of the one that it came
// from, because its sender may advertise an address that nobody reaches.
func (m *Machine) sender(now core.Instant, e Heard) {
	m.candidate(now, e.P.Addr, maxCandidates)
	if from := e.From.Addr(); from.IsGlobalUnicast() {
		m.candidate(now, netip.AddrPortFrom(from, e.P.Addr.Port()), maxCandidates)
	}
}

// speaks has one of so many members do what a few are enough for.
func (m *Machine) speaks(members int) bool {
	return members <= speakers || m.rand.IntN(members) < speakers
}

// answer tells a caller where this member is, if it is one.
func (m *Machine) answer(call Heard) {
	if m.seeking() || !m.o.Beacons || call.Unable {
		return
	}
	if !m.leading.Yes && !m.speaks(call.Members) {
		return
	}
	p := m.packet(wire.KindBeaconAnswer)
	p.Nonce = call.P.Nonce
	m.out = append(m.out, Answer{To: call.From, Data: wire.AppendPacket(nil, &p)})
}

func (m *Machine) beacon() {
	p := m.packet(wire.KindBeacon)
	p.Nonce = m.rand.Uint64()
	m.out = append(m.out, Beacon{Data: wire.AppendPacket(nil, &p)})
}

func (m *Machine) packet(kind wire.Kind) wire.Packet {
	p := wire.Packet{Kind: kind, Cluster: m.cluster, From: m.o.ID, Instance: m.o.Instance, Addr: m.o.Addr}
	if m.leading.Yes && !m.seeking() {
		p.Log.Leader = m.o.ID
	}
	return p
}

// refusal ends the join that was asked, and says why. Refusals that answer no
// join of this machine's are not its business.
func (m *Machine) refusal(now core.Instant, e Refused) {
	if !m.seeking() || !m.joins.end(e.Addr) {
		return
	}
	if e.Instead.IsValid() {
		m.candidate(now, e.Instead, maxSeeds)
		m.joins.prefer(e.Instead)
	}
	m.seedless(now)
	if e.Final {
		m.refused[e.Addr] = now.Add(finalFor)
		m.found = wire.Tag{}
		m.once("final "+e.Addr.String()+e.Reason, "%s refuses to let this node in: %s", e.Addr, e.Reason)
	} else if e.Reason != "" {
		m.once("refusal "+e.Addr.String()+e.Reason, "cannot join through %s yet: %s", e.Addr, e.Reason)
	}
}

// seedless has everybody called at once when none of the seeds is there.
func (m *Machine) seedless(now core.Instant) {
	if m.joins.idle() && m.call.pause == seedsFirst {
		m.call.due = now
	}
}

// settle begins anew as a member of a cluster, or of none.
func (m *Machine) settle(cluster wire.Tag) {
	m.cluster, m.found, m.alone, m.among = cluster, wire.Tag{}, false, 0
	m.joins = joins{}
	m.call, m.ask = timer{}, timer{}
	m.refused = map[netip.AddrPort]core.Instant{}
	if !cluster.IsZero() {
		return
	}
	m.leading = Leading{}
}

// rest ends what a member was asking, or has it begin. The pauses go on where they
// were, unless that is long ago: whoever is welcomed over streams, and hears nobody
// all the same, as behind a firewall that takes datagrams only, would else ask
// again as fast as it is answered.
func (m *Machine) rest(now core.Instant, alone bool) {
	m.alone, m.found = alone, wire.Tag{}
	m.joins = joins{timeouts: m.joins.timeouts}
	m.refused = map[netip.AddrPort]core.Instant{}
	for _, t := range []*timer{&m.call, &m.ask} {
		if now >= t.due.Add(longPause) {
			*t = timer{}
		}
	}
}

// grow sets the timer after a pause, and doubles that up to longPause.
func (t *timer) grow(now core.Instant, slack time.Duration, r *rand.Rand) {
	t.pause = min(max(2*t.pause, firstPause), longPause)
	t.due = now.Add(jitter(t.pause+slack, r))
}

// jitter is d ± 25 %.
func jitter(d time.Duration, r *rand.Rand) time.Duration {
	return d*3/4 + time.Duration(r.Int64N(int64(d/2)+1))
}

// once says something once for each source.
func (m *Machine) once(source, format string, args ...any) {
	if m.said[source] || len(m.said) >= maxSources {
		return
	}
	m.said[source] = true
	m.out = append(m.out, Note{Warn: true, Text: fmt.Sprintf(format, args...)})
}
