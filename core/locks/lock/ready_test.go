package lock

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// pair has a lock for ready waiters held behind node 1, and a waiter behind node 2 that
// has said for a while that it is ready. Node 0 leads.
func pair(t *testing.T) (l *lab, holder, waiter *outside) {
	l = newLab(3, t.Fatalf)
	l.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{{Id: 1, Name: "a", Instance: 1, Features: uint32(core.FeaturesNow)}}}}})
	l.apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	service := &wire.LockService{NeedsReady: true}
	holder, waiter = l.openAs(1, Open{Name: "db", Wait: true, Service: service}), l.openAs(2, Open{Name: "db", Wait: true, Service: service})
	l.report(waiter, true, time.Minute)
	if ready := l.state.Locks().All()[0].Succession.GetReady(); len(ready) != 1 {
		t.Fatalf("the ready members are %v", ready)
	}
	return l, holder, waiter
}

func (l *lab) openAs(node int, ev Open) *outside {
	l.next++
	ev.Client, ev.Session = l.next, Session{15: byte(l.next)}
	l.clients[l.next] = &outside{node: node, name: ev.Name, session: ev.Session}
	l.do(node, ev)
	return l.clients[ev.Client]
}

// report has a client renew each second for a time.
func (l *lab) report(c *outside, ready bool, d time.Duration) {
	for range d / time.Second {
		l.do(c.node, Heard{Session: c.session, Ready: ready})
		l.pass(time.Second)
	}
}

func TestReadinessExpiresWhileTheHolderLives(t *testing.T) {
	l, _, waiter := pair(t)
	l.report(waiter, false, ReadyFor+3*time.Second)
	if l.close(1); has(waiter, l) {
		t.Fatal("a waiter that is not ready any more has the lock")
	}
}

func TestTheReadinessOfASilentClientExpires(t *testing.T) {
	l, _, waiter := pair(t)
	l.pass(core.Lease + ReadyFor + 3*time.Second)
	if l.close(1); has(waiter, l) {
		t.Fatal("a waiter that says nothing any more has the lock")
	}
}

func TestReadinessOutlastsAHolderThatDies(t *testing.T) {
	l, _, waiter := pair(t)
	l.cut[1] = true
	l.report(waiter, false, core.Lease+core.LeaseGrace+2*time.Second) // it cannot follow the holder
	if !has(waiter, l) {
		t.Fatalf("the waiter is %+v", waiter)
	}
}

func TestARemoteClientKeepsItsLockForOneLeaseAfterItsLastRenewal(t *testing.T) {
	for _, closes := range []bool{false, true} {
		l := newLab(3, t.Fatalf)
		remote, next := l.openAs(1, Open{Name: "db", Wait: true, Remote: true}), l.open(2, "db", true)
		l.report(remote, false, time.Minute)
		if l.do(1, Heard{Session: remote.session}); closes {
			l.do(1, Close{Client: 1})
		}
		if l.pass(core.Lease - time.Millisecond); has(next, l) {
			t.Fatalf("connection closed: %v; the lock has moved on within the lease", closes)
		}
		if l.pass(10 * time.Millisecond); !has(next, l) {
			t.Fatalf("connection closed: %v; the lock has not moved on after the lease", closes)
		}
	}
}
