package node

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"hb/core/wire"
)

// fixedAttempts is an attemptState with one attempt that is being killed.
type fixedAttempts struct {
	killed   uint64
	recalled bool
}

func (a fixedAttempts) MustFollowKill(fence uint64) bool { return fence == a.killed }
func (a fixedAttempts) AnswersRecall() bool              { return a.recalled }

func TestReportsAreUrgentOnlyAfterARecall(t *testing.T) {
	for _, e := range []*wire.Envelope{{Body: &wire.Envelope_Running{}}, {Body: &wire.Envelope_Done{}}, {Body: &wire.Envelope_Refused{}}} {
		for _, recalled := range []bool{false, true} {
			var f SendFrame
			classify(&f, e, fixedAttempts{recalled: recalled})
			if f.Urgent != recalled {
				t.Errorf("%T: urgent is %v, want %v", e.Body, f.Urgent, recalled)
			}
		}
	}
}

func TestAGrantYieldsUnlessItIsForExecAndItsKillWithdrawsIt(t *testing.T) {
	var kill SendFrame
	classify(&kill, &wire.Envelope{Body: &wire.Envelope_Kill{Kill: &wire.Kill{Fence: 7}}}, fixedAttempts{})
	for _, exec := range []bool{false, true} {
		var f SendFrame
		classify(&f, &wire.Envelope{Body: &wire.Envelope_Grant{Grant: &wire.Grant{Fence: 7, Spec: &wire.Spec{Exec: exec}}}}, fixedAttempts{})
		if f.Yields == exec || f.ID != kill.Withdraws {
			t.Errorf("exec=%v: yields is %v and the ID %d, want %v and %d", exec, f.Yields, f.ID, !exec, kill.Withdraws)
		}
	}
}

func TestOutputIsBulkAndVotesAndLeasesAreUrgent(t *testing.T) {
	raft := func(kind raftpb.MessageType) *wire.Envelope {
		data, err := proto.Marshal(&raftpb.Message{Type: kind.Enum(), Term: new(uint64(5)), To: new(uint64(6))})
		if err != nil {
			t.Fatal(err)
		}
		return &wire.Envelope{Body: &wire.Envelope_Raft{Raft: data}}
	}
	output := func(size int) *wire.Envelope {
		return &wire.Envelope{Body: &wire.Envelope_OutputChunk{OutputChunk: &wire.OutputChunk{Data: make([]byte, size)}}}
	}
	lease := func(given *wire.LeaseGiven) *wire.Envelope {
		return &wire.Envelope{Body: &wire.Envelope_LeaseGiven{LeaseGiven: given}}
	}
	for _, c := range []struct {
		name         string
		envelope     *wire.Envelope
		bulk, urgent bool
	}{
		{"a line of output", output(80), false, false},
		{"much output", output(32 << 10), true, false},
		{"entries", raft(raftpb.MsgApp), false, false},
		{"a vote", raft(raftpb.MsgVoteResp), false, true},
		{"a heartbeat", raft(raftpb.MsgHeartbeat), false, true},
		{"the answer to a read", &wire.Envelope{Body: &wire.Envelope_ReadIndexed{}}, false, true},
		{"a probe", &wire.Envelope{Body: &wire.Envelope_PathProbe{PathProbe: &wire.PathProbe{Padding: []byte{0}}}}, false, true},
		{"a renewal", &wire.Envelope{Body: &wire.Envelope_LeaseAsk{}}, false, true},
		{"the lease of a lock", lease(&wire.LeaseGiven{Locks: [][]byte{{1}}}), false, true},
		{"the lease of a task", lease(&wire.LeaseGiven{Fences: []uint64{1}}), false, true},
		{"the lease of a task that must not start", lease(&wire.LeaseGiven{Fences: []uint64{1, 2}}), false, false},
		{"an order to end a task", &wire.Envelope{Body: &wire.Envelope_Kill{}}, false, true},
	} {
		var f SendFrame
		classify(&f, c.envelope, fixedAttempts{killed: 2})
		if f.Bulk != c.bulk || f.Urgent != c.urgent {
			t.Errorf("%s: bulk %v and urgent %v, want %v and %v", c.name, f.Bulk, f.Urgent, c.bulk, c.urgent)
		}
	}
}

func TestOnlyCopiesOfAFrameShareAnID(t *testing.T) {
	command := &wire.Command{}
	frames := []*wire.Envelope{
		{Body: &wire.Envelope_Propose{Propose: &wire.Propose{Id: 7, Term: 1, Command: command}}},
		{Body: &wire.Envelope_Propose{Propose: &wire.Propose{Id: 8, Term: 1, Command: command}}},
		{Body: &wire.Envelope_Propose{Propose: &wire.Propose{Id: 7, Term: 2, Command: command}}},
		{Body: &wire.Envelope_Propose{Propose: &wire.Propose{Id: 7, Term: 1}}},
		{Body: &wire.Envelope_Propose{Propose: &wire.Propose{Id: 7, Term: 1, Stamp: 1}}},
	}
	for _, fence := range []uint64{7, 8} {
		frames = append(frames,
			&wire.Envelope{Body: &wire.Envelope_Grant{Grant: &wire.Grant{Fence: fence}}},
			&wire.Envelope{Body: &wire.Envelope_Kill{Kill: &wire.Kill{Fence: fence}}},
			&wire.Envelope{Body: &wire.Envelope_Kill{Kill: &wire.Kill{Fence: fence, Unstarted: true}}},
			&wire.Envelope{Body: &wire.Envelope_Refused{Refused: &wire.Refused{Fence: fence}}},
			&wire.Envelope{Body: &wire.Envelope_Done{Done: &wire.Done{Fence: fence}}},
			&wire.Envelope{Body: &wire.Envelope_DoneAck{DoneAck: &wire.DoneAck{Fence: fence}}})
	}
	seen := map[uint64]*wire.Envelope{0: nil}
	for _, e := range frames {
		id := FrameID(e)
		if other, taken := seen[id]; taken {
			t.Errorf("%v has the ID %d, and so has %v", e, id, other)
		}
		seen[id] = e
		repeat := proto.CloneOf(e)
		if m := repeat.GetPropose(); m != nil {
			m.Serial++
			m.Repeat = true
		}
		if got := FrameID(repeat); got != id {
			t.Errorf("the copy of %v has the ID %d, want %d", e, got, id)
		}
	}
}
