package workers

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func peerOf(id core.NodeID) Peer {
	return Peer{ID: id, Key: Key(keyOf(id)), Conn: netip.MustParseAddrPort("10.0.0.9:1")}
}

// join admits a worker of a pool, which does not start.
func (f *fixture) join(id core.NodeID, name, pool string) {
	token := &wire.CreateToken{Id: fmt.Appendf(nil, "%5s", pool), Hash: keyOf(0), TtlNanos: int64(time.Hour), Worker: &wire.WorkerRights{Pool: pool}}
	admit := &wire.Admit{Token: token.Id, Hash: token.Hash, Node: uint64(id), Name: name, SignKey: keyOf(id), WrapKey: keyOf(id), Replace: true}
	f.Apply(&wire.Command{Body: &wire.Command_CreateToken{CreateToken: token}}, &wire.Command{Body: &wire.Command_Admit{Admit: admit}})
}

func (f *fixture) admit(id core.NodeID) Admission {
	client := f.Open("")
	f.part.Handle(client, Admit{Peer: peerOf(id), Confirm: true})
	f.Settle()
	body, _ := f.Answer(client)
	a, _ := body.(Admission)
	return a
}

func TestAReplacedWorkerThatNeverStartedLosesItsConnections(t *testing.T) {
	f := newFixture(t)
	f.join(20, "w", "spot")
	if got := f.admit(20); got.Pool != "spot" {
		t.Fatalf("got %+v, want the pool spot", got)
	}
	f.join(21, "w", "spot")
	f.Pass(2 * checkInterval)
	if !slices.Equal(f.disconnected, []core.NodeID{20}) {
		t.Errorf("disconnected %v, want only 20", f.disconnected)
	}
	f.NoQuorum = true
	got := f.admit(20)
	if e, _ := wire.DecodeEnvelope(got.Refusal); got.Pool != "" || !e.GetRefusal().GetForgotten() {
		t.Errorf("got the pool %q and %v, want to be told at once that it is forgotten", got.Pool, e)
	}
}

func TestForgettingAWorkerFreesWhatItHeld(t *testing.T) {
	f := newFixture(t)
	_ = f.part.HandleFrame(peerOf(gpu), []byte("nonsense"))
	f.Apply(&wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: uint64(gpu), Instance: 1, Force: true}}})
	p := f.part
	if _, key := p.keys[gpu]; key || p.sessions[gpu] != nil || p.traffic[gpu] != nil || len(p.journals["gpu"].logged) > 0 {
		t.Errorf("got the key %t, the session %v, the traffic %v and the complaints %v; want none", key, p.sessions[gpu], p.traffic[gpu], p.journals["gpu"].logged)
	}
}

func TestAFloodOfFaultsLeavesTheJournalToOtherPools(t *testing.T) {
	f := newFixture(t)
	for version := range uint32(2000) {
		_ = f.part.HandleFrame(peerOf(gpu), wire.Marshal(&wire.Envelope{Version: 100 + version}))
	}
	if len(f.Lines) != 1 {
		t.Errorf("got %d lines about one worker, want 1", len(f.Lines))
	}
	for id := core.NodeID(100); id < 200; id++ {
		f.join(id, fmt.Sprint("w", id), "spot")
		_ = f.part.HandleFrame(peerOf(id), []byte("nonsense"))
	}
	if n := len(f.Lines); n != 21 || !f.usedUp["spot/journal"] {
		t.Errorf("got %d lines and the shares %v, want 21 and that of spot", n, f.usedUp)
	}
	_ = f.part.HandleFrame(peerOf(other), []byte("nonsense"))
	if last := f.Lines[len(f.Lines)-1]; !strings.Contains(last, other.String()) {
		t.Errorf("the last line is %q, want one about %v", last, other)
	}
}

func TestOnlyAWorkerThatFloodsIsReadMoreSlowly(t *testing.T) {
	f := newFixture(t)
	data := make([]byte, 256<<10)
	chunk := encode(&wire.Envelope{Body: &wire.Envelope_OutputChunk{OutputChunk: &wire.OutputChunk{Data: data}}})
	for range 100 {
		f.part.Send(other, &wire.Envelope{Body: &wire.Envelope_OutputPull{OutputPull: &wire.OutputPull{}}})
		_ = f.part.HandleFrame(peerOf(other), chunk)
		_ = f.part.HandleFrame(peerOf(gpu), chunk)
	}
	if f.paused[gpu] != maxPause || f.paused[other] != 0 || !f.usedUp["gpu/frames"] {
		t.Errorf("got the pauses %v and the shares %v, want a pause of %v for %v alone", f.paused, f.usedUp, maxPause, gpu)
	}
}

// A worker of hb 0.6 fails a read after 8 s.
func TestSmallReadsAreAnsweredAtOnceAndLargeOnesPaced(t *testing.T) {
	for size, want := range map[int][2]int{10: {4096, math.MaxInt}, 60 << 10: {100, 400}} {
		f := newFixture(t)
		f.Apply(&wire.Command{Body: &wire.Command_SetValue{SetValue: &wire.SetValue{Key: "app/v", Value: make([]byte, size)}}})
		f.sent = nil
		for range 4096 {
			f.say(gpu, ask(&wire.WorkerAsk{Keys: []string{"app/v"}}))
		}
		if n := len(f.sent); n < want[0] || n > want[1] {
			t.Errorf("got %d answers of %d bytes, want between %d and %d", n, size, want[0], want[1])
		}
	}
}
