package sim

import (
	"bytes"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestTwoRunsOfOneSeedLeaveOneTrace(t *testing.T) {
	hash := func(seed uint64) (uint64, string) {
		var out bytes.Buffer
		w, _ := toys(t, Options{Nodes: 3, Seed: seed, Trace: &out, Net: Network{Loss: 0.1}}, nil)
		defer w.Close()
		for i := range 200 {
			tell(w, i%3, node.SendDatagram{To: addrOf(w, (i+1)%3), Data: []byte{byte(i)}})
			sendFrames(w, i%3, (i+2)%3, 1, i)
			pass(t, w, time.Millisecond)
		}
		return w.Hash(), out.String()
	}
	a, traceA := hash(5)
	b, traceB := hash(5)
	c, _ := hash(6)
	if a != b || traceA != traceB {
		t.Fatalf("%x and %x for one seed", a, b)
	}
	if a == c {
		t.Fatalf("%x for two seeds", a)
	}
	if !strings.Contains(traceA, "datagram from 10.0.0.1:7117, 1 bytes") {
		t.Fatalf("the trace reads %.2000s", traceA)
	}
}

func answered(a wire.RunnerAnswer) node.Event { return node.RunnerAnswer{Body: a} }

func ordered(o wire.RunnerOrder) node.Effect { return node.RunnerOrder{Body: o} }

// allEvents and allEffects differ from each other in one thing each.
func allEvents() []node.Event {
	a, b := netip.MustParseAddrPort("10.0.0.1:7117"), netip.MustParseAddrPort("10.0.0.2:7117")
	return []node.Event{
		node.Tick{}, node.Datagram{From: a, Data: []byte("x")}, node.Datagram{From: b, Data: []byte("x")},
		node.Datagram{From: a, Data: []byte("y")}, node.Frame{From: a, Data: []byte("x")}, node.Frame{From: a, Data: nil}, node.Frame{From: a, Peer: 1},
		node.StreamLost{To: a}, node.Knocked{Peer: 1}, node.Knocked{Peer: 2}, node.StreamLost{To: a, Refused: true}, node.Unreachable{To: a}, node.Synced{Seq: 1},
		node.Synced{Seq: 2}, node.Journaled{Seq: 1}, node.SnapshotSaved{Index: 3}, node.IdentitySaved{},
		node.DiskFailed{Err: errors.New("EIO")}, node.DiskFailed{Err: errors.New("ENOSPC")},
		node.Clock{Offset: 1}, node.Clock{Offset: 2}, node.Measured{Load: core.Load{Stress: 1}}, node.Measured{},
		node.Unfit{}, node.Unfit{Why: "a full disk"}, node.Warned{}, node.Warned{List: []*wire.Warning{{Code: "disk-full"}}},
		node.Seeds{}, node.Seeds{Addrs: []netip.AddrPort{a}}, node.Asked{ID: 1, Body: status.GetLeader{}},
		node.Asked{ID: 1, Body: status.Get{}}, node.Gone{ID: 1}, answered(&wire.FromRunner_Started{Started: &wire.Started{Fence: 1}}),
		answered(&wire.FromRunner_Started{Started: &wire.Started{Fence: 1, Pid: 2}}), answered(&wire.FromRunner_Ended{Ended: &wire.Done{Fence: 1}}),
		answered(&wire.FromRunner_Gone{Gone: 1}), answered(&wire.FromRunner_Unbegun{Unbegun: 1}), answered(&wire.FromRunner_Unbegun{Unbegun: 2}), answered(&wire.FromRunner_Output{Output: &wire.RunnerOutput{Ticket: 1}}),
		node.Shutdown{}, node.Shutdown{Restart: true}, node.Orphaned{},
		node.Asked{ID: 1, Body: status.GetLeader{Stale: true}}, node.Asked{ID: 1, User: "alice", Body: status.GetLeader{}}, node.Frame{From: a, Key: [32]byte{1}},
	}
}

func allEffects() []node.Effect {
	a := netip.MustParseAddrPort("10.0.0.1:7117")
	entry := &wire.Record{Body: &wire.Record_Entry{Entry: []byte("e")}}
	hard := &wire.Record{Body: &wire.Record_HardState{HardState: []byte("h")}}
	done := &wire.Record{Body: &wire.Record_Forgotten{Forgotten: 1}}
	return []node.Effect{
		node.SendDatagram{To: a, Data: []byte("x")}, node.SendDatagram{To: a, Data: []byte("y")}, node.SendBeacon{Data: []byte("x")},
		node.SendFrame{To: a, Data: []byte("x")}, node.Append{Seq: 1}, node.Append{Seq: 1, Records: []*wire.Record{entry}},
		node.Append{Seq: 1, Records: []*wire.Record{hard}}, node.Append{Seq: 1, Records: []*wire.Record{entry, hard}},
		node.SaveSnapshot{Index: 1, Body: []byte("b")}, node.SaveSnapshot{Index: 1, Body: []byte("c")},
		node.SaveIdentity{Identity: &wire.Identity{Node: 1}}, node.SaveIdentity{Identity: &wire.Identity{Node: 2}}, node.SetAside{},
		node.Journal{Seq: 1, Records: []*wire.Record{done}}, node.Journal{Seq: 1}, ordered(&wire.ToRunner_Exec{Exec: &wire.RunnerExec{Fence: 1}}),
		node.StartAttempt{Grant: &wire.Grant{Fence: 1}},
		ordered(&wire.ToRunner_Recall{Recall: 1}), ordered(&wire.ToRunner_Recall{Recall: 2}), ordered(&wire.ToRunner_Release{Release: 1}), ordered(&wire.ToRunner_Read{Read: &wire.RunnerRead{Ticket: 1}}), node.ResolveSeeds{}, node.Bar{Node: 1}, node.Bar{Node: 2},
		node.Reply{ID: 1}, node.Reply{ID: 1, Body: tasks.Submitted{Index: 1}}, node.Reply{ID: 1, Body: tasks.Submitted{Index: 2}},
		node.Reply{ID: 1, Body: core.Faultf(core.CodeBusy, "later")}, node.Reply{ID: 1, Body: core.Faultf(core.CodeNo, "later")},
		node.Reply{ID: 1, Body: &wire.Task{Status: "queued"}}, node.Reply{ID: 1, Body: &wire.Task{Status: "failed"}},
		node.Reply{ID: 1, Body: status.LogRecord{Index: 1}}, node.Reply{ID: 1, Body: tasks.ListView{Tasks: []*wire.Task{{}}}},
		node.Reply{ID: 1, Body: tasks.Output{Data: []byte("o")}},
		node.LogLine{Text: "a"}, node.LogLine{Text: "b"}, node.Stop{}, node.Stop{Fault: core.Faultf(core.CodeIO, "no")},
		node.LogLine{Text: "a", Warn: true}, node.Reply{ID: 1, Last: true}, node.Reply{ID: 1, Body: core.Faultf(core.CodeNo, "later").WithHint("wait")},
		node.SendFrame{To: a}, node.SendFrame{To: a, Key: [32]byte{1}}, node.SendFrame{To: a, Via: a}, node.SendFrame{To: a, On: a}, node.SendFrame{To: a, Stranger: true},
		node.Reply{ID: 1, Body: map[string]int{"a": 1, "b": 2}}, node.Reply{ID: 1, Body: map[string]int{"a": 2, "b": 1}},
	}
}

func TestTheHashIgnoresNamesAndAddresses(t *testing.T) {
	type before struct {
		Tasks []*wire.Task
		Tags  map[string]string
	}
	type after struct {
		list   []*wire.Task
		labels map[string]string
	}
	tags := func() map[string]string { return map[string]string{"a": "1", "b": "2", "c": "3", "d": "4"} }
	hash := func(body any) uint64 {
		tr := newTrace(nil)
		tr.digest.message(node.Reply{Body: body})
		return tr.sum()
	}
	a, b := hash(before{[]*wire.Task{{Status: "queued"}}, tags()}), hash(after{[]*wire.Task{{Status: "queued"}}, tags()})
	if a != b {
		t.Errorf("equal values have the hashes %x and %x", a, b)
	}
}

func TestEveryEventAndEffectChangesTheHashInItsOwnWay(t *testing.T) {
	w := New(Options{Nodes: 1})
	defer w.Close()
	seen := map[uint64]any{}
	note := func(what any, add func(*trace)) {
		tr := newTrace(nil)
		add(tr)
		if other, ok := seen[tr.sum()]; ok {
			t.Errorf("%T%+v and %T%+v have one hash", other, other, what, what)
		}
		seen[tr.sum()] = what
		if line := tr.tail(1); strings.TrimSpace(line) == "" || strings.Contains(line, "0x") {
			t.Errorf("%T reads %q", what, line)
		}
	}
	for _, ev := range allEvents() {
		note(ev, func(tr *trace) { tr.event(w.hosts[0], ev) })
	}
	for _, eff := range allEffects() {
		note(eff, func(tr *trace) { tr.effect(w.hosts[0], eff) })
	}
}

func TestTheTraceRemembersItsEnd(t *testing.T) {
	w := New(Options{Nodes: 1})
	defer w.Close()
	for i := range 3 * remembered {
		w.trace.note(w.hosts[0], "line %d.", i)
	}
	got := strings.Split(strings.TrimSpace(w.trace.tail(2)), "\n")
	if len(got) != 2 || !strings.HasSuffix(got[0], "line 766.") || !strings.HasSuffix(got[1], "line 767.") {
		t.Fatalf("%q", got)
	}
}

func TestPeekingTellsTheLeadersMessages(t *testing.T) {
	term, from := uint64(9), uint64(0xfeed)
	for kind, leads := range map[raftpb.MessageType]bool{
		raftpb.MsgApp: true, raftpb.MsgHeartbeat: true, raftpb.MsgSnap: true, raftpb.MsgTimeoutNow: true,
		raftpb.MsgAppResp: false, raftpb.MsgVote: false, raftpb.MsgPreVote: false, raftpb.MsgVoteResp: false,
	} {
		election := map[raftpb.MessageType]bool{
			raftpb.MsgVote: true, raftpb.MsgVoteResp: true, raftpb.MsgTimeoutNow: true, raftpb.MsgSnap: true,
		}[kind]
		m, err := proto.Marshal(&raftpb.Message{Type: &kind, Term: &term, From: &from})
		if err != nil {
			t.Fatal(err)
		}
		data := wire.EncodeEnvelope(&wire.Envelope{From: 77, Cluster: make([]byte, 16), Body: &wire.Envelope_Raft{Raft: m}})
		if f := peekFrame(data); f != (frameHead{from: 77, leads: leads, term: 9, raft: 0xfeed, election: election, preVote: kind == raftpb.MsgPreVote}) {
			t.Errorf("%s: %+v", kind, f)
		}
	}
}

func FuzzPeekFrame(f *testing.F) {
	f.Add(wire.EncodeEnvelope(&wire.Envelope{From: 1, Body: &wire.Envelope_Raft{Raft: []byte{8, 3}}}))
	f.Add([]byte{0xff})
	f.Fuzz(func(t *testing.T, data []byte) {
		got := peekFrame(data)
		if e, err := wire.DecodeEnvelope(data); err == nil && got.from != e.From {
			t.Fatalf("from %x, and decoded %x", got.from, e.From)
		}
	})
}
