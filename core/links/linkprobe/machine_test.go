package linkprobe

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

const self, peer, helper core.NodeID = 1, 2, 3

var someAddr = netip.MustParseAddrPort("10.0.0.2:7117")

// path says what happens to an IPv4 packet of a size: its delay, or that it is lost.
type path func(from, to core.NodeID, size int) (delay time.Duration, lost bool)

type flight struct {
	at   core.Instant
	to   core.NodeID
	data []byte
}

// measure runs one measurement from self to peer, and returns how long it took.
func measure(t *testing.T, mode Mode, network path) (Result, time.Duration) {
	t.Helper()
	const start = core.Instant(time.Hour)
	machines := map[core.NodeID]*Machine{self: New(Options{Self: self}), peer: New(Options{Self: peer}), helper: New(Options{Self: helper})}
	now, flights := start, []flight(nil)
	var results []Result
	send := func(from, to core.NodeID, p wire.Packet) {
		p.From = from
		data := wire.AppendPacket(nil, &p)
		if delay, lost := network(from, to, len(data)+28); !lost {
			flights = append(flights, flight{now.Add(delay), to, data})
		}
	}
	step := func(id core.NodeID, ev Event) {
		for _, f := range machines[id].Step(now, ev) {
			switch f := f.(type) {
			case Send:
				send(id, f.To, f.Packet)
			case Done:
				results = f.Results
			}
		}
	}
	step(self, Start{Peers: []Peer{{ID: peer, Addr: someAddr, Mode: mode}}, Helpers: []core.NodeID{peer, helper}})
	for results == nil {
		slices.SortStableFunc(flights, func(a, b flight) int { return int(a.at.Sub(b.at).Microseconds()) })
		if len(flights) == 0 || machines[self].Next() < flights[0].at {
			if now = machines[self].Next(); now == core.Never {
				t.Fatal("the measurement never ends")
			}
			step(self, Tick{})
			continue
		}
		f, p := flights[0], &wire.Packet{}
		now, flights = f.at, flights[1:]
		if err := wire.DecodePacket(p, f.data); err != nil {
			t.Fatal(err)
		}
		step(f.to, Received{Packet: p})
	}
	return results[0], now.Sub(start)
}

// dropping returns a path with a delay of 1 ms that loses the packets which drop accepts.
func dropping(drop func(from, to core.NodeID, size int) bool) path {
	return func(from, to core.NodeID, size int) (time.Duration, bool) {
		return time.Millisecond, drop(from, to, size)
	}
}

func TestAHealthyLinkLosesNothingAtAnyRoundTripTime(t *testing.T) {
	for _, trip := range []time.Duration{200 * time.Microsecond, 80 * time.Millisecond, 600 * time.Millisecond, 1400 * time.Millisecond} {
		r, took := measure(t, Probes, func(from, to core.NodeID, _ int) (time.Duration, bool) {
			if from == helper || to == helper { // a faster way must not be taken for the direct one
				return time.Microsecond, false
			}
			return trip / 2, false
		})
		whole := Direction{Sent: maxTrain, Received: maxTrain, Passed: Full}
		if r.Answered != maxTrain || r.Best != trip || r.Mean != trip || r.Worst != trip || r.Out != whole || r.Back != whole || !r.Heard {
			t.Errorf("%v: %+v", trip, r)
		}
		if took > trip+500*time.Millisecond {
			t.Errorf("%v: took %v", trip, took)
		}
	}
}

func TestLossIsFoundInItsDirectionAndIsNoSizeLimit(t *testing.T) {
	const runs = 500
	for _, lossy := range []core.NodeID{self, peer} {
		var bad, good Direction
		limits := 0
		for seed := range uint64(runs) {
			luck := rand.New(rand.NewPCG(seed, 1))
			r, _ := measure(t, Probes, func(from, _ core.NodeID, _ int) (time.Duration, bool) {
				return time.Duration(1+luck.IntN(60)) * time.Millisecond, from == lossy && luck.Float64() < 0.3 // also reorders
			})
			if lossy == peer {
				r.Out, r.Back = r.Back, r.Out
			}
			bad, good = bad.Add(r.Out), good.Add(r.Back)
			if r.Out.Dropped == Large || r.Back.Dropped == Large {
				limits++
			}
		}
		if loss := 1 - float64(bad.Received)/float64(bad.Sent); loss < 0.28 || loss > 0.32 || good.Received != good.Sent || good.Sent == 0 || limits > 0 {
			t.Errorf("node %v loses 30 %%: that direction %+v, the other %+v, %d size limits", lossy, bad, good, limits)
		}
	}
}

func TestASizeLimitIsFoundInItsDirection(t *testing.T) {
	for mtu, want := range map[int][2]int{576: {0, Large}, 1279: {0, Large}, 1280: {Large, Full}, 1499: {Large, Full}, 1500: {Full, 0}} {
		for _, narrow := range []core.NodeID{self, peer} {
			r, _ := measure(t, Probes, dropping(func(from, _ core.NodeID, size int) bool { return from == narrow && size > mtu }))
			if narrow == peer {
				r.Out, r.Back = r.Back, r.Out
			}
			if [2]int{r.Out.Passed, r.Out.Dropped} != want || r.Back.Passed != Full || r.Answered != r.Sent {
				t.Errorf("MTU %d from node %v: %+v", mtu, narrow, r)
			}
		}
	}
}

func TestAHelperShowsTheDirectionOfACut(t *testing.T) {
	for _, c := range []struct{ out, back bool }{{true, false}, {false, true}, {true, true}} {
		r, _ := measure(t, Probes, dropping(func(from, to core.NodeID, _ int) bool {
			return c.out && from == self && to == peer || c.back && from == peer && to == self
		}))
		is := func(d Direction, cut bool) bool {
			return d.Sent > 0 && d.Dropped == 0 && (cut && d.Received == 0 || !cut && d.Received == d.Sent)
		}
		if !is(r.Out, c.out) || !is(r.Back, c.back) || r.Mean >= 0 || r.Answered != 0 || r.Heard == c.back {
			t.Errorf("cut %+v: %+v", c, r)
		}
	}
}

func TestNoDirectionOfADeadPeerIsKnown(t *testing.T) {
	r, took := measure(t, Probes, dropping(func(_, to core.NodeID, _ int) bool { return to == peer }))
	if r != (Result{Peer: peer, Sent: maxTrain, Best: -1, Mean: -1, Worst: -1}) || took > 2500*time.Millisecond {
		t.Errorf("%+v after %v", r, took)
	}
}

func TestAPeerRemembersOnlySoManyMeasurements(t *testing.T) {
	m := New(Options{Self: peer})
	for i := range uint64(3 * maxSessions) {
		m.Step(1, Received{Packet: &wire.Packet{Kind: wire.KindProbe, From: self, Target: peer, Nonce: i << seqBits}})
	}
	if n := len(m.reflector.current) + len(m.reflector.previous); n > 2*maxSessions {
		t.Errorf("%d sessions", n)
	}
}
