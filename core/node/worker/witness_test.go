package worker

import (
	"net/netip"
	"testing"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/wire"
)

// voter returns the member with a number, which is at no seed unless that is 1.
func voter(n byte) peer {
	return peer{core.NodeID(n), netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, n}), 7117), [32]byte{n}}
}

func contactOf(p peer) *wire.Contact {
	return &wire.Contact{Node: uint64(p.id), Addr: p.addr.String(), SignKey: p.key[:], Voter: true}
}

// listing returns the status of a leader that lists these voters.
func listing(term uint64, voters ...byte) *wire.Envelope {
	e := leads(term, 1<<48)
	st := e.GetWorkerStatus()
	st.Pool = "gpu"
	for _, n := range voters {
		st.Members = append(st.Members, contactOf(voter(n)))
	}
	return e
}

func naming(leader byte) *wire.Envelope {
	return &wire.Envelope{Epoch: 1 << 48, Body: &wire.Envelope_WorkerStatus{WorkerStatus: &wire.WorkerStatus{Leader: contactOf(voter(leader))}}}
}

// members has the answer of each member to a heartbeat. The others are silent.
type members map[byte]*wire.Envelope

// run lets the members answer a worker for a while.
func (m members) run(w *Worker, d time.Duration) {
	for end := w.now.Add(d); w.now < end; {
		pending := append([]node.Effect(nil), w.Step(max(w.now+1, w.Next()), node.Tick{})...)
		for ; len(pending) > 0; pending = pending[1:] {
			f, ok := pending[0].(node.SendFrame)
			if !ok {
				continue
			}
			n := f.To.Addr().As4()[3]
			if sent, _ := wire.DecodeEnvelope(f.Data); sent.GetWorkerHello() != nil && m[n] != nil {
				pending = append(pending, hear(w, voter(n), m[n])...)
			}
		}
	}
}

func newWorker(from node.Restored) *Worker {
	w := New(started().opts, from)
	w.Step(core.Instant(time.Hour), node.Seeds{Addrs: []netip.AddrPort{voter(1).addr}})
	return w
}

func TestAForgottenLeaderLosesItsWorkers(t *testing.T) {
	for _, restart := range []bool{false, true} {
		w := newWorker(node.Restored{Instance: 1})
		members{1: listing(1, 1, 2, 3)}.run(w, 5*time.Second)
		forgotten := listing(99, 1)
		members{1: forgotten}.run(w, 5*time.Second)
		if restart {
			w = newWorker(node.Restored{Instance: 2, Identity: w.identity})
		}
		members{1: forgotten, 2: listing(2, 2, 3), 3: naming(2)}.run(w, 2*pollInterval)
		hear(w, voter(1), forgotten)
		if got := w.link.leader.id; got != 2 {
			t.Errorf("restart %t: the worker follows %v, want 2", restart, got)
		}
	}
}

func TestOneWitnessTakesNoWorkerFromItsLeader(t *testing.T) {
	w := newWorker(node.Restored{Instance: 1})
	members{1: listing(1, 1, 2, 3)}.run(w, 5*time.Second)
	members{1: listing(1, 1, 2), 3: listing(99, 3)}.run(w, 4*pollInterval)
	if got := w.link.leader.id; got != 1 {
		t.Errorf("the worker follows %v, want 1", got)
	}
}

func TestWitnessesFollowTheVoters(t *testing.T) {
	want := votersOf(listing(1, 1, 4, 5).GetWorkerStatus().Members)
	for name, scenes := range map[string][]members{
		"the old ones confirm it": {{1: listing(1, 1, 4, 5), 2: naming(1)}},
		"the old ones have gone":  {{1: listing(1, 1, 4, 5)}, {4: listing(2, 1, 4, 5)}},
	} {
		w := newWorker(node.Restored{Instance: 1})
		members{1: listing(1, 1, 2, 3)}.run(w, 5*time.Second)
		for _, m := range scenes {
			m.run(w, 2*pollInterval)
		}
		if got := w.identity.Worker.Witnesses; !sameContacts(got, want) {
			t.Errorf("%s: got the witnesses %v, want %v", name, got, want)
		}
	}
}
