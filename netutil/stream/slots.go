package stream

import (
	"container/list"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// maxStreams bounds the incoming streams: two for each of a few thousand
	// members.
	maxStreams = 4096
	// minStreams is the bound of a process that may open next to nothing.
	minStreams = 16
	// quietLimit is how long a stream must be idle before it may be evicted. Streams in use send
	// every few seconds.
	quietLimit = 30 * time.Second
)

// anonymousDivisor limits unauthenticated streams to a fraction of the slots.
const anonymousDivisor = 4

// errEvicted ends an idle stream whose slot is needed.
var errEvicted = errors.New("it was idle, and another connection needed its place")

// slots bounds the accepted streams. When it is full, or has too many unauthenticated ones, it
// evicts the oldest of those from the address that has most, so a flood displaces itself. Failing
// that, it evicts a stream that has been idle for quietLimit.
type slots struct {
	mu        sync.Mutex
	free      int
	maxSilent int                // of which so many may be silent
	silent    list.List          // of *slot: unauthenticated, the oldest first
	from      map[netip.Addr]int // how many silent ones each network address has
	active    list.List          // of *slot: the longest idle first
}

// slot is one stream's place.
type slot struct {
	all  *slots
	conn net.Conn
	addr netip.Addr // for fairness: an IPv6 network counts as one
	in   *list.List // silent or active; nil once evicted
	at   *list.Element
	last time.Time // when it spoke

	released bool // its connection goes on without it
}

func newSlots(most int) *slots {
	return &slots{free: most, maxSilent: max(most/anonymousDivisor, 1), from: map[netip.Addr]int{}}
}

// take returns a slot for a stream, or nil if all are in active use.
func (s *slots) take(conn net.Conn) *slot {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.silent.Len() >= s.maxSilent {
		s.evict(s.evictionCandidate())
	}
	if s.free == 0 && !s.makeRoom() {
		return nil
	}
	s.free--
	t := &slot{all: s, conn: conn, addr: sourceOf(remote(conn).Addr())}
	t.move(&s.silent)
	return t
}

// sourceOf returns an IPv4 address as it is, and the /64 network of an IPv6 address.
func sourceOf(a netip.Addr) netip.Addr {
	if a.Is6() {
		p, _ := a.WithZone("").Prefix(64)
		return p.Addr()
	}
	return a
}

func (s *slots) makeRoom() bool {
	t := s.evictionCandidate()
	if oldest := s.active.Front(); t == nil && oldest != nil && time.Since(oldest.Value.(*slot).last) >= quietLimit {
		t = oldest.Value.(*slot)
	}
	if t == nil {
		return false
	}
	s.evict(t)
	return true
}

// evictionCandidate is the oldest silent stream of the address that has most of them.
func (s *slots) evictionCandidate() (found *slot) {
	for e := s.silent.Front(); e != nil; e = e.Next() {
		if t := e.Value.(*slot); found == nil || s.from[t.addr] > s.from[found.addr] {
			found = t
		}
	}
	return found
}

func (s *slots) evict(t *slot) {
	t.move(nil)
	s.free++
	abort(t.conn)
}

// move puts the slot at the end of a list.
func (t *slot) move(to *list.List) {
	if t.in != nil {
		t.in.Remove(t.at)
	}
	if t.in == &t.all.silent {
		if t.all.from[t.addr]--; t.all.from[t.addr] == 0 {
			delete(t.all.from, t.addr)
		}
	}
	t.in = to
	if to != nil {
		t.at = to.PushBack(t)
	}
	if to == &t.all.silent {
		t.all.from[t.addr]++
	}
}

// touch records a complete frame or handshake. Dialled streams have a nil slot.
func (t *slot) touch() {
	if t == nil {
		return
	}
	t.all.mu.Lock()
	defer t.all.mu.Unlock()
	if t.in != nil {
		t.last = time.Now()
		t.move(&t.all.active)
	}
}

// lastActive returns the time of the last touch.
func (t *slot) lastActive() time.Time {
	t.all.mu.Lock()
	defer t.all.mu.Unlock()
	return t.last
}

// leave frees the slot, and reports whether it had been evicted.
func (t *slot) leave() (evicted bool) {
	t.all.mu.Lock()
	defer t.all.mu.Unlock()
	if t.in == nil {
		return !t.released
	}
	t.move(nil)
	t.all.free++
	return false
}
