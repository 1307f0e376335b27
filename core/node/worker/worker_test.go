package worker

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/node/values"
	"hb/core/wire"
	"hb/core/wire/wiretest"
)

var (
	seed   = peer{1, netip.MustParseAddrPort("10.0.0.1:7117"), [32]byte{1}}
	second = peer{2, netip.MustParseAddrPort("10.0.0.2:7117"), [32]byte{2}}
)

// started returns a worker that follows seed, and knows second.
func started() *Worker {
	w := New(Options{ID: 9, Cluster: core.ClusterID{1}, Options: node.Options{Name: "w", Rand: rand.New(rand.NewPCG(1, 2))}}, node.Restored{Instance: 1})
	w.Step(core.Instant(time.Hour), node.Seeds{Addrs: []netip.AddrPort{seed.addr}})
	e := leads(1, 1<<48)
	st := e.GetWorkerStatus()
	st.Pool, st.Features = "gpu", uint32(core.FeaturesNow+1)
	for _, p := range []peer{seed, second} {
		st.Members = append(st.Members, &wire.Contact{Node: uint64(p.id), Addr: p.addr.String(), SignKey: p.key[:], Voter: true})
	}
	hear(w, seed, e)
	return w
}

func leads(term, epoch uint64) *wire.Envelope {
	return &wire.Envelope{Epoch: epoch, Body: &wire.Envelope_WorkerStatus{WorkerStatus: &wire.WorkerStatus{Term: term, Up: true, Revision: 1}}}
}

func hear(w *Worker, from peer, e *wire.Envelope) []node.Effect {
	return w.Step(w.now, node.Frame{From: from.addr, Peer: from.id, Key: from.key, Data: wire.EncodeEnvelope(e)})
}

func pass(w *Worker, d time.Duration) {
	for end := w.now.Add(d); w.now < end && !w.end.stopped; {
		w.Step(max(w.now+1, min(w.Next(), end)), node.Tick{})
	}
}

func TestWhomAWorkerFollows(t *testing.T) {
	for name, c := range map[string]struct {
		from      peer
		epoch     uint64
		now, late bool
	}{
		"a known member":              {second, 1, true, true},
		"its ID with another key":     {peer{2, second.addr, [32]byte{3}}, 1, false, false},
		"an unknown member at a seed": {peer{3, seed.addr, [32]byte{3}}, 1, false, true},
		"a later epoch":               {second, 2, false, true},
		"an earlier epoch":            {second, 0, false, false},
	} {
		for silence, want := range map[time.Duration]bool{9 * time.Second: c.now, 11 * time.Second: c.late} {
			w := started()
			pass(w, silence)
			hear(w, c.from, leads(2, c.epoch<<48))
			if (w.statusView().Leader.ID == c.from.id) != want {
				t.Errorf("%s after %v: the leader is %v", name, silence, w.statusView().Leader.ID)
			}
		}
	}
}

func grant(unknown []byte) *wire.Envelope {
	spec := &wire.Spec{Argv: []string{"true"}, Once: true}
	spec.ProtoReflect().SetUnknown(unknown)
	return &wire.Envelope{
		Epoch: 1 << 48, Secrets: []*wire.TaskSecret{{Key: "db", Value: []byte("swordfish")}},
		Body: &wire.Envelope_Grant{Grant: &wire.Grant{Task: bytes.Repeat([]byte{1}, 16), Attempt: 1, Fence: 1 << 20, Instance: 1, Spec: spec}},
	}
}

func TestGrantsOfOthersAndWithUnknownOptionsDoNotRun(t *testing.T) {
	w := started()
	hear(w, second, grant(nil))
	effects := hear(w, seed, grant([]byte{0xf8, 0x7f, 1}))
	if w.work.HasAttempts() || len(effects) != 1 || !bytes.Contains(effects[0].(node.SendFrame).Data, []byte("needs a newer hb")) {
		t.Errorf("attempts: %t; effects %v", w.work.HasAttempts(), effects)
	}
}

func TestSecretsStayOutOfTheJournal(t *testing.T) {
	w, journal := started(), ""
	for _, f := range hear(w, seed, grant(nil)) {
		if j, ok := f.(node.Journal); ok {
			journal += fmt.Sprint(j.Records)
		}
	}
	if secret, _ := w.Secret("db"); string(secret) != "swordfish" || journal == "" || strings.Contains(journal, "swordfish") {
		t.Errorf("secret %q, journal %s", secret, journal)
	}
}

func TestAQuestionThatTheLeaderCannotReadIsRefusedAtOnce(t *testing.T) {
	w := started()
	get := values.Get{Keys: []string{strings.Repeat("x", 600<<10)}}
	var got *core.Fault
	for _, effect := range w.Step(w.now, node.Asked{ID: 1, Body: get}) {
		if reply, ok := effect.(node.Reply); ok {
			got, _ = reply.Body.(*core.Fault)
		}
	}
	if got == nil || got.Code != core.CodeBadInput {
		t.Errorf("got %v, want bad input", got)
	}
}

// FuzzFrames checks that a worker survives any frame of its leader, and goes on sending heartbeats.
func FuzzFrames(f *testing.F) {
	for _, m := range wiretest.EachBody(&wire.Envelope{}) {
		e := m.(*wire.Envelope)
		e.Cluster, e.Epoch = nil, 1<<48
		f.Add(wire.EncodeEnvelope(e))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		w := started()
		w.Step(w.now, node.Frame{From: seed.addr, Peer: seed.id, Key: seed.key, Data: data})
		pass(w, 6*time.Second)
		if !w.end.stopped && (w.Next() <= w.now || w.Next() > w.now.Add(3*time.Second)) {
			t.Errorf("the next step is in %v", w.Next().Sub(w.now))
		}
	})
}
