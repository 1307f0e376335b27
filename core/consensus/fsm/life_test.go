package fsm

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

func ofVersion(version uint32, c *wire.ChangeStateMachine) *wire.ChangeStateMachine {
	if b := c.GetBatch(); b != nil {
		b.Version = version
	} else {
		c.GetCheckpoint().Version = version
	}
	return c
}

func rewrite(c *wire.ChangeStateMachine) *wire.ChangeStateMachine {
	c.GetCheckpoint().Rewrite = true
	return c
}

func failure(text string, stopped bool) *wire.ChangeStateMachine {
	return &wire.ChangeStateMachine{Name: "a", Change: &wire.ChangeStateMachine_Failure{Failure: &wire.ReplicaFailure{Text: text, Stopped: stopped}}}
}

func (s *scene) status() Status { return s.Statuses(int64(s.wall), "a")[0] }

func TestNoCheckpointReplacesANewerVersion(t *testing.T) {
	s, x := &scene{t: t}, []byte("x")
	s.want(0, batch("a", 1, 1, 0, x))
	before := s.Summary("a")
	s.want(0, ofVersion(2, batch("a", 1, 2, 0, x)))
	s.want(0, part(before, 1, 1, 0, x))
	for number := range uint64(2) { // over a newer command, and then over a newer checkpoint
		s.want(0, batch("a", 1, 3+number, 0, x))
		m := s.Summary("a")
		s.want(core.CodeBadInput, part(m, 1, 1, 0, x))
		s.want(core.CodeBadInput, rewrite(ofVersion(1, part(m, 1, 1, 0, x))))
		s.want(0, ofVersion(2, part(m, 1, 2, 0, x)))
		s.want(core.CodeNo, part(m, 1, 2, 1, x))
		s.want(0, ofVersion(2, part(m, 1, 2, 1, x)))
	}
}

func TestAFullMachineTakesSmallBatchesAndThenOnlyARewrite(t *testing.T) {
	s, x := &scene{t: t, old: true}, []byte("x")
	fill := func(size int) (n int) {
		for s.try(batch("a", 1, s.index+1, 0, make([]byte, size))) == 0 {
			n++
		}
		return n
	}
	_, _ = fill(MaxDataBytes), fill(0)
	if s.status().CommandBytes > MaxCommandsBytes || s.status().Warning == "" {
		t.Fatalf("beside older members: %+v", s.status())
	}
	s.old = false
	if large, small := fill(smallBytes+1), fill(smallBytes); large != 0 || small != reserveBytes/(smallBytes+batchOverhead) {
		t.Fatalf("the reserve takes %d large and %d small batches", large, small)
	}
	stale := s.Summary("a")
	s.want(0, rewrite(part(stale, 2, 2, 0, x)))
	if n := fill(0); n < reserveBytes/batchOverhead {
		t.Fatalf("only %d empty batches fit", n)
	}
	s.want(core.CodeNo, rewrite(part(stale, 2, 2, 1, x)))
	for range 2 {
		m := s.Summary("a")
		s.want(0, rewrite(part(m, 2, 1, 0, x)))
		s.want(core.CodeNo, rewrite(part(m, 2, 1, 0, x)))
		s.want(core.CodeNo, part(m, 1, 1, 0, x))
		if p := s.Page("a", m.History, m.Position); !p.Reset || p.History != m.History || s.status().Warning != "" {
			t.Fatalf("a replica that was up to date gets %+v of %+v", p, s.status())
		}
	}
	s.want(core.CodeNo, rewrite(part(s.Summary("none"), 2, 1, 0, x)))
}

func TestAGrowingStateIsReportedBeforeItOutgrowsACheckpoint(t *testing.T) {
	data := make([]byte, 50_000)
	for initial := 0; initial < 11<<20; initial += 700_000 {
		s, size := &scene{t: t}, initial
		for s.status().Warning == "" {
			s.want(0, batch("a", 1, s.index+1, 0, data))
			size += len(data)
			if s.CheckpointDue("a", s.Summary("a").Position) {
				s.checkpoint("a", size)
			}
		}
		if size < 12<<20 || size > 14<<20 {
			t.Errorf("from %d bytes: the first warning comes at %d", initial, size)
		}
	}
}

func TestAFailureIsReportedUntilItIsOver(t *testing.T) {
	s := &scene{t: t, by: "alice@web1"}
	want := func(failed, stopped bool) {
		t.Helper()
		if st := s.status(); st.CheckpointFailed != failed || st.ReplicaStopped != stopped || strings.Contains(st.Warning, "alice@web1") != (failed || stopped) {
			t.Errorf("%+v", st)
		}
	}
	s.want(core.CodeUnheard, failure("NaN", false))
	s.want(0, batch("a", 1, 1, 0, nil))
	s.want(core.CodeBadInput, failure("two\nlines", false))
	s.want(0, failure("NaN", false))
	s.want(0, failure("EOF", true))
	want(true, true)
	s.by = "alice@web2"
	s.checkpoint("a", 1)
	s.want(0, failure("", false))
	want(false, true)
	s.wall = stoppedFor
	want(false, false)
	s.wall, s.by = 0, "alice@web1"
	s.want(0, failure("", false))
	want(false, false)
}

func TestEveryFieldIsEncoded(t *testing.T) {
	b := &wire.Batch{Writer: 1, Number: 2, Position: 4, Data: make([]byte, minChunk), Version: 5}
	want := &wire.StateMachine{
		Name: "a", By: "b", History: 1, Batches: []*wire.Batch{b}, Writers: []*wire.Batch{b}, Forgotten: 2, UploadNanos: 3, Version: 5, Growing: true,
		Checkpoint: &wire.Checkpoint{Position: 3, Size: 1, Data: []byte("x"), Version: 1}, Upload: &wire.Checkpoint{Size: 2, Data: []byte("y"), Rewrite: true},
		CheckpointFailure: &wire.ReplicaFailure{Text: "c"}, ReplicaFailure: &wire.ReplicaFailure{Text: "d"},
	}
	for _, m := range []proto.Message{b, want} {
		for fields, i := m.ProtoReflect().Descriptor().Fields(), 0; i < fields.Len(); i++ {
			if !m.ProtoReflect().Has(fields.Get(i)) {
				t.Errorf("add %s to Freeze, Encode and this test", fields.Get(i).FullName())
			}
		}
	}
	set, err := Load([]*wire.StateMachine{proto.CloneOf(want)}, 9)
	if s := (&scene{Set: set, t: t}); err != nil || !proto.Equal(s.Records()[0], want) {
		t.Errorf("got %v, %v", s.Records(), err)
	}
}

func TestAFrozenSetStaysAsItWasAndIsEncodedAsByOlderMembers(t *testing.T) {
	s, source := &scene{t: t, old: true}, rand.NewChaCha8([32]byte{})
	whole := make([]byte, 100_000)
	_, _ = source.Read(whole)
	s.want(0, batch("a", 1, 1, 0, nil))
	m := s.Summary("a")
	for at := 0; at < len(whole); {
		frozen, want := s.Freeze(), wire.Marshal(&wire.Ledger{StateMachines: s.Records()})
		data := whole[at:min(at+rand.New(source).IntN(3*minChunk/2), len(whole))]
		s.want(0, part(m, 1, len(whole), at, bytes.Clone(data)))
		s.want(0, batch("a", 1, s.index, 0, data))
		at += len(data)
		if !bytes.Equal(bytes.Join(frozen.Encode(), nil), want) {
			t.Fatalf("it differs after %d bytes", at)
		}
	}
	if !bytes.Equal(s.Records()[0].Checkpoint.Data, whole) {
		t.Error("the checkpoint is not its parts")
	}
}
