package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/locktable"
	"hb/core/locks/hold"
	"hb/core/node/locks"
	"hb/core/wire"
)

const (
	// serviceLock is the lock of the simulated service, which has a shared address.
	serviceLock = "service"
	// serviceWithin is how long a fit machine whose lease is renewed may wait while no fit
	// machine has the address. It allows for a holder that is slow to stop, a new leader, a
	// lease that expires, and an address that does.
	serviceWithin = 30 * time.Second
	// expiryWithin is how long a new leader may take to pass on the lock of a holder that is
	// gone. At worst, its voters have only just heard its predecessor.
	expiryWithin = core.Lease + core.LeaseGrace + 5*time.Second
)

// lockers are the clients that run hb lock and hb leader run during Run.
type lockers struct {
	w      *World
	luck   *rand.Rand
	minted uint64
	closed bool // nothing new is begun
	// promptVia keeps the messages of remote holders from taking seconds.
	promptVia bool
	// onLoss, if set, hears of each service that must stop, and why.
	onLoss func(k *holder, why string)
	// onPromise, if set, hears of each lease that a holder gets.
	onPromise func(s *lockSession, fence core.Fence, until core.Instant)

	working   []*holder      // whose command runs, or whose address is in use
	addresses map[int]moment // by host: until when its kernel has the shared address
	served    moment         // when a fit machine last had the address
	term      uint64         // the latest that had a leader
	restarted moment         // when a new leader last began to count the lease of a holder that is gone
	services  []*holder

	primary  *holder      // the last whose service ran, if that has a readiness check
	caughtUp map[int]bool // the hosts whose readiness check has passed
	// behind reports whether the readiness check of a host must fail. By default it does on one host in three.
	behind func(host int) bool
}

// Tenure is how somebody had a lock, as Seen.Answer of the locks.Hold by which he got it.
type Tenure struct {
	Fence core.Fence
	// Ended is when he did nothing under it any more, and Freed when he was told that it is
	// free; 0: he was not.
	Ended, Freed time.Duration
}

func newLockers(w *World) *lockers {
	l := &lockers{w: w, luck: w.chance("lockers"), addresses: map[int]moment{}, caughtUp: map[int]bool{}}
	l.behind = func(host int) bool { return (w.options.Seed+uint64(host))%3 == 0 }
	return l
}

// enter starts n clients that come and go, and with them a service on two or three hosts.
func (l *lockers) enter(n int) {
	for range n {
		l.next()
	}
	if n == 0 {
		return
	}
	for host := range l.w.hosts {
		l.lead(host)
	}
	lease, needsReady := []time.Duration{2500 * time.Millisecond, 5 * time.Second, 0}[l.luck.IntN(3)], l.luck.IntN(3) == 0
	for _, host := range l.luck.Perm(len(l.w.hosts))[:min(len(l.w.hosts), 2+l.luck.IntN(2))] {
		l.serve(host, lease, needsReady)
	}
	if needsReady {
		l.forget()
	}
}

// forget has an administrator drop the record of the service's lock once the service has
// ended for good. A client whose request was still on its way may bring the record back, so the
// administrator keeps watching.
func (l *lockers) forget() {
	l.w.after(time.Second, func() {
		if !l.closed || !l.serviceIsRecorded() {
			l.forget()
			return
		}
		l.w.ask(l.w.hosts[l.luck.IntN(len(l.w.hosts))], locks.Move{Name: serviceLock, Forget: true}, func(*Call) { l.forget() })
	})
}

// serviceIsRecorded reports whether the log has a record of the service's lock.
func (l *lockers) serviceIsRecorded() bool {
	state := l.w.referee.ledger
	return state != nil && slices.ContainsFunc(state.Locks().All(), func(lock *wire.Lock) bool { return lock.Name == serviceLock })
}

// about draws a time with a mean.
func (l *lockers) about(mean time.Duration) time.Duration {
	return time.Duration(l.luck.ExpFloat64() * float64(mean))
}

func (l *lockers) next() {
	l.w.after(l.about(think), func() {
		if !l.closed {
			l.begin()
		}
	})
}

// begin runs a command under one of two locks, or under leadership.
func (l *lockers) begin() {
	o := hold.Options{Command: "job", Wait: l.luck.IntN(4) > 0, WaitLimit: 1 + l.about(5*time.Second), Remote: l.luck.IntN(3) == 0}
	ask := locks.Hold{Wait: o.Wait, Remote: o.Remote, Leader: l.luck.IntN(4) == 0}
	if !ask.Leader {
		ask.Name = fmt.Sprintf("lock-%d", l.luck.IntN(2))
	}
	k := l.newHolder(l.luck.IntN(len(l.w.hosts)), ask, o, l.next)
	k.mishap(l.about(10 * time.Second))
}

// lead runs hb leader run --wait on a host, until the clients end.
func (l *lockers) lead(host int) {
	o := hold.Options{Command: "leader's service", Wait: true, Service: true}
	k := l.newHolder(host, locks.Hold{Leader: true, Wait: true}, o, func() {})
	var watch func()
	watch = func() {
		if l.closed {
			k.stop()
		} else {
			l.w.after(time.Second, watch)
		}
	}
	watch()
}

// serve runs the service on a host, and again whenever it has ended.
func (l *lockers) serve(host int, lease time.Duration, needsReady bool) {
	if l.closed {
		return
	}
	o := hold.Options{Command: "service", Standby: "standby", Address: "address", Lease: lease, Wait: true, Service: true}
	if o.Checks = (hold.Checks{Health: "check", Every: 2 * time.Second}); needsReady {
		o.Checks.Ready = "ready"
	}
	k := l.newHolder(host, serviceRequest(lease, needsReady), o, func() {
		l.w.after(3*time.Second, func() { l.serve(host, lease, needsReady) })
	})
	l.services = append(l.services, k)
	k.mishap(l.about(40 * time.Second))
	k.watchService(0)
}

// orphaned reports whether the log gives the service's lock to a session that no client has.
func (l *lockers) orphaned() bool {
	if l.w.referee.ledger == nil {
		return false
	}
	for _, lock := range l.w.referee.ledger.Locks().All() {
		if x := locktable.Holder(lock); x != nil && lock.Name == serviceLock {
			return !slices.ContainsFunc(l.services, func(k *holder) bool {
				return !k.gone && k.session != nil && k.session.ask.Session == locktable.SessionID(x.Session)
			})
		}
	}
	return false
}

// watchService checks, each second, that a fit machine has the address soon. That is
// promised only while the cluster works, which a fit waiter can tell by its lease.
func (k *holder) watchService(waitsSince moment) {
	l, w := k.all, k.all.w
	switch {
	case k.gone:
		return
	case l.closed:
		k.stop()
	case k.fit() && k.hasAddress && l.addresses[k.host] > w.now:
		l.served = w.now
	}
	if term := w.referee.leaders.latest; term != l.term {
		if l.term = term; l.orphaned() {
			l.restarted = w.now
		}
	}
	if waitsSince != 0 && k.options.Checks.Ready == "" && w.now-max(waitsSince, l.served) > serviceWithin && w.now-l.restarted > expiryWithin {
		w.fail("a fit machine has the address soon", "n%d is fit and has waited since %v, and no fit machine has had the address since %v", k.host+1, waitsSince, l.served)
		return
	}
	var call *Call
	if k.session != nil && k.fit() && !k.frozen {
		call = w.ask(w.hosts[k.host], locks.Renew{Session: k.session.ask.Session, Ready: k.session.ready}, nil)
	}
	w.after(time.Second, func() {
		if call == nil {
			k.watchService(0)
		} else if v, is := call.Answer().(locks.View); !is || v.Left <= 0 {
			k.watchService(0)
		} else if waitsSince == 0 {
			k.watchService(w.now)
		} else {
			k.watchService(waitsSince)
		}
	})
}

// startsWork checks that nobody else works under the lock under which a holder begins to.
func (l *lockers) startsWork(k *holder) {
	for _, other := range l.working {
		if other != k && lockName(other.ask) == lockName(k.ask) && (!k.ask.Leader || other.host != k.host) {
			l.w.fail("at most one holder works", "%s: a client of n%d begins while one of n%d still works", lockName(k.ask), k.host+1, other.host+1)
		}
	}
	l.working = append(l.working, k)
	if k.options.Checks.Ready == "" {
		return
	}
	if last := l.primary; last != nil && last.host != k.host && !l.caughtUp[k.host] {
		l.w.fail("only a ready standby takes over", "n%d follows n%d, though its check has never passed", k.host+1, last.host+1)
	}
	l.primary = k
}

// setAddress checks that no other machine has the address that a host's kernel is given.
func (l *lockers) setAddress(host int, until moment) {
	if other := l.addressElsewhere(host); other >= 0 {
		l.w.fail("an address is on one machine", "n%d adds it while n%d has it until %v", host+1, other+1, l.addresses[other])
	}
	l.addresses[host] = until
}

// addressElsewhere returns another host that has the address, or -1.
func (l *lockers) addressElsewhere(host int) int {
	for other := range l.w.hosts {
		if other != host && l.addresses[other] > l.w.now {
			return other
		}
	}
	return -1
}

func lockName(q locks.Hold) string {
	if q.Leader {
		return "leadership"
	}
	return q.Name
}

// lockHolder is a client that was told that it has a lock.
type lockHolder struct {
	name    string
	session locktable.SessionID
	host    int
	shared  bool
	fence   core.Fence
	until   moment
}

// lockBook holds who believes to have which lock, and for how long.
type lockBook struct {
	holders []lockHolder
	fences  map[string]lockHolder // of whoever was told the highest last
}

// hold is a client that is told that it has a lock, or has it longer.
func (b *lockBook) hold(now moment, h lockHolder) error {
	kept := b.holders[:0]
	for _, other := range b.holders {
		if other.session == h.session || other.until <= now {
			continue
		}
		kept = append(kept, other)
	}
	b.holders = append(kept, h)
	for _, other := range kept {
		if other.name == h.name && (!other.shared || !h.shared || other.host != h.host) {
			return fmt.Errorf("%s: a client on n%d has it (fence %d) until %s, and one on n%d is told so (fence %d)",
				h.name, other.host+1, other.fence, other.until, h.host+1, h.fence)
		}
	}
	if b.fences == nil {
		b.fences = map[string]lockHolder{}
	}
	last := b.fences[h.name]
	if h.fence < last.fence && (!h.shared || h.host != last.host) {
		return fmt.Errorf("%s: fence %d on n%d comes after %d on n%d", h.name, h.fence, h.host+1, last.fence, last.host+1)
	}
	if h.fence > last.fence {
		b.fences[h.name] = h
	}
	return nil
}

// release is a client that does nothing under its lock any more.
func (b *lockBook) release(session locktable.SessionID) {
	kept := b.holders[:0]
	for _, h := range b.holders {
		if h.session != session {
			kept = append(kept, h)
		}
	}
	b.holders = kept
}
