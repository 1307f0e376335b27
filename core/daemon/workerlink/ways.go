package workerlink

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/wire"
	"hb/netutil/proxy"
)

const (
	// detourMemory is how long a detour that has worked is tried before the direct way.
	detourMemory = 10 * time.Minute
	// refusalGrace is how long a member that was reached directly may refuse connections before
	// detours are tried. Until then its node has probably ended, and all workers would try in vain.
	refusalGrace = 3 * time.Second
	// firstAbsence is how long a relay's word holds that a member's node does not run. It doubles
	// each time, up to lastAbsence.
	firstAbsence = time.Second
	lastAbsence  = 4 * time.Second
	// maxSeedsTried and maxRelaysTried limit the seeds and the other members that one dial tries.
	maxSeedsTried  = 4
	maxRelaysTried = 2
)

// A target is whom a worker dials. Without a key, it is any member that answers at the address.
type target struct {
	addr netip.AddrPort
	key  [32]byte
	// These are set if the leader has listed the member. A tunnel needs the ID.
	id   core.NodeID
	name string
}

// A way is a TCP connection at whose end some member answers.
type way struct {
	addr    netip.AddrPort
	proxied bool
}

// A memory is what a worker has learned from dialing one member.
type memory struct {
	way     way // that has worked last
	since   time.Time
	refused time.Time     // since when its own address refuses, or zero
	absent  time.Time     // when a relay last found its node gone
	absence time.Duration // how long that holds
}

// An atlas knows the members, and the ways to them. It is safe for concurrent use.
type atlas struct {
	// proxied reports whether the proxy may be used for an address.
	proxied func(netip.AddrPort) bool

	mu       sync.Mutex
	seeds    []netip.AddrPort
	members  []target
	down     map[core.NodeID]bool
	memories map[core.NodeID]*memory
	gateway  way // the last detour that has worked, for any member
}

func (a *atlas) setContacts(f node.SetContacts) {
	a.mu.Lock()
	defer a.mu.Unlock()
	old := a.memories
	a.seeds, a.members = f.Seeds, nil
	a.down, a.memories = map[core.NodeID]bool{}, map[core.NodeID]*memory{}
	for _, c := range f.Members {
		t := targetOf(c)
		a.members = append(a.members, t)
		a.down[t.id] = !c.Up && !c.Voter // a worker does not store whether a voter is up
		a.memories[t.id] = old[t.id]
		if old[t.id] == nil {
			a.memories[t.id] = &memory{}
		}
	}
}

func targetOf(c *wire.Contact) target {
	t := target{id: core.NodeID(c.Node), name: c.Name}
	t.addr, _ = netip.ParseAddrPort(c.Addr) // a member without an address is reached by tunnels
	copy(t.key[:], c.SignKey)
	return t
}

// withKey returns the target for the holder of a key, which is expected at addr.
func (a *atlas) withKey(addr netip.AddrPort, key [32]byte) target {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, m := range a.members {
		if m.key == key {
			m.addr = addr
			return m
		}
	}
	return target{addr: addr, key: key}
}

// at returns the member that has an address or, if there is none, whoever answers there.
func (a *atlas) at(addr netip.AddrPort) target {
	a.mu.Lock()
	defer a.mu.Unlock()
	found := target{addr: addr}
	for _, m := range a.members {
		if m.addr == addr && (found.id == 0 || !a.down[m.id]) { // a dead member may have had it before
			found = m
		}
	}
	return found
}

// isShared reports whether an address is no member's own, so that a balancer may stand behind it.
func (a *atlas) isShared(addr netip.AddrPort) bool { return a.at(addr).id == 0 }

// isDetoured reports whether an address is no seed, and this worker is known to need detours.
func (a *atlas) isDetoured(addr netip.AddrPort) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !slices.Contains(a.seeds, addr) && slices.ContainsFunc(a.members, func(t target) bool {
		last := a.memories[t.id].way
		return last != way{} && last != way{addr: t.addr}
	})
}

// waysTo returns the ways to try for a target, the most promising first.
func (a *atlas) waysTo(t target, now time.Time) []way {
	shared := a.isShared(t.addr)
	a.mu.Lock()
	defer a.mu.Unlock()
	var ways []way
	add := func(proxied bool, addrs ...netip.AddrPort) {
		for _, addr := range addrs {
			w := way{addr, proxied}
			usable := addr.IsValid() && (proxied && a.proxied(addr) || !proxied && !proxy.IsAlias(addr))
			if usable && !slices.Contains(ways, w) {
				ways = append(ways, w)
			}
		}
	}
	m := a.memories[t.id]
	if m == nil || now.Sub(m.absent) < m.absence {
		add(false, t.addr)
		add(true, t.addr)
		if shared && m == nil { // a balancer may have chosen a dead member
			return slices.Repeat(ways, 3)
		}
		return ways
	}
	seeds := sample(a.seeds, maxSeedsTried)
	if now.Sub(m.since) < detourMemory {
		add(m.way.proxied, m.way.addr)
	}
	add(false, t.addr)
	add(a.gateway.proxied, a.gateway.addr)
	add(false, seeds...)
	add(true, t.addr)
	add(true, seeds...)
	var relays []netip.AddrPort
	for _, other := range a.members {
		if other.id != t.id && !a.down[other.id] && !slices.Contains(seeds, other.addr) {
			relays = append(relays, other.addr)
		}
	}
	add(a.gateway.proxied, sample(relays, maxRelaysTried)...)
	if slices.Contains(a.seeds, a.gateway.addr) { // a balancer chooses another member each time
		ways = append(ways, a.gateway, a.gateway)
	}
	return ways
}

// sample returns up to n of the addresses, in random order.
func sample(addrs []netip.AddrPort, n int) []netip.AddrPort {
	addrs = slices.Clone(addrs)
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs[:min(n, len(addrs))]
}

// worked records that a way has led to a member, and reports whether it is a detour.
func (a *atlas) worked(w way, id core.NodeID, now time.Time) (detour bool) {
	detour = w.proxied || a.at(w.addr).id != id
	a.mu.Lock()
	defer a.mu.Unlock()
	if detour {
		a.gateway = w
	}
	m := a.memories[id]
	if m == nil { // the next contacts may list it
		m = &memory{}
		a.memories[id] = m
	}
	if m.way != w || now.Sub(m.since) >= detourMemory {
		m.way, m.since = w, now
	}
	m.refused, m.absence = time.Time{}, 0
	return detour
}

// refused records that a member's address has refused a connection. It reports whether that
// probably means that the member's node has ended.
func (a *atlas) refused(t target, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	m := a.memories[t.id]
	if m == nil || m.way != (way{addr: t.addr}) {
		return false
	}
	if m.refused.IsZero() {
		m.refused = now
	}
	return now.Sub(m.refused) < refusalGrace
}

// absent records that a relay has found a member's node gone.
func (a *atlas) absent(id core.NodeID, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if m := a.memories[id]; m != nil {
		m.absent, m.absence = now, min(max(2*m.absence, firstAbsence), lastAbsence)
	}
}
