package fsm

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// A scene is a set without reserves, to which each command comes in an entry of its own.
type scene struct {
	Set
	t     *testing.T
	index uint64
	wall  time.Duration
	by    string
	old   bool // the cluster is at the first level that has state machines
}

// Records returns the set as a snapshot has it.
func (s *scene) Records() []*wire.StateMachine {
	frozen := s.Freeze()
	var l wire.Ledger
	if err := proto.Unmarshal(bytes.Join(frozen.Encode(), nil), &l); err != nil {
		s.t.Fatal(err)
	}
	return l.StateMachines
}

func (s *scene) try(c *wire.ChangeStateMachine) core.Code {
	s.index++
	f := s.Apply(Context{
		Fence: core.NewFence(s.index, 0), Wall: int64(s.wall), By: s.by,
		Features: map[bool]core.Features{true: core.FeaturesFSM, false: core.FeaturesNow}[s.old],
		Owns:     func(string) bool { return true }, Admits: func(limit, total, _ int) bool { return total <= limit },
	}, c)
	if f == nil {
		return 0
	}
	return f.Code
}

func (s *scene) want(code core.Code, c *wire.ChangeStateMachine) {
	s.t.Helper()
	before := &wire.Ledger{}
	if code != 0 {
		before.StateMachines = s.Records()
	}
	if got := s.try(c); got != code {
		s.t.Fatalf("got the code %d, want %d", got, code)
	}
	if code != 0 && !proto.Equal(before, &wire.Ledger{StateMachines: s.Records()}) {
		s.t.Fatal("a refused command has changed something")
	}
}

func batch(name string, writer, number, seen uint64, data []byte) *wire.ChangeStateMachine {
	return &wire.ChangeStateMachine{Name: name, Change: &wire.ChangeStateMachine_Batch{Batch: &wire.Batch{Writer: writer, Number: number, Position: seen, Data: data}}}
}

// part returns a part of the checkpoint of a replica that has applied all that m describes.
func part(m Summary, writer uint64, size, offset int, data []byte) *wire.ChangeStateMachine {
	return &wire.ChangeStateMachine{Name: m.Name, Change: &wire.ChangeStateMachine_Checkpoint{Checkpoint: &wire.Checkpoint{
		Writer: writer, History: m.History, Position: m.Position, Size: uint64(size), Offset: uint64(offset), Data: data,
	}}}
}

func (s *scene) checkpoint(name string, size int) (code core.Code) {
	data := make([]byte, MaxDataBytes)
	for at := 0; at < size && code == 0; at += len(data) {
		code = s.try(part(s.Summary(name), 1, size, at, data[:min(len(data), size-at)]))
	}
	return code
}

func TestABatchIsStoredOnceAcrossCheckpointsAndSnapshots(t *testing.T) {
	s := &scene{t: t}
	for _, number := range []uint64{1, 1, 3, 2, 3} {
		s.want(0, batch("a", 7, number, 0, nil))
	}
	if n := len(s.Page("a", 0, 0).Batches); n != 2 {
		t.Fatalf("%d batches are stored", n)
	}
	s.checkpoint("a", 1)
	var err error
	if s.Set, err = Load(s.Records(), s.index); err != nil {
		t.Fatal(err)
	}
	s.want(0, batch("a", 7, 3, 0, nil))
	for writer := range uint64(MaxWriters) {
		s.try(batch("a", 100+writer, 1, 0, nil))
	}
	s.want(core.CodeNo, batch("a", 7, 3, 0, nil))
	s.want(0, batch("a", 7, 4, s.Summary("a").Position, nil))
	if n := len(s.Page("a", 0, 0).Batches); n != MaxWriters+1 {
		t.Errorf("%d batches follow the checkpoint", n)
	}
}

func TestCheckpointsMakeRoomWhenCommandsAreRefused(t *testing.T) {
	s, data := &scene{t: t}, make([]byte, MaxDataBytes)
	const fit, machines = MaxCommandsBytes / (MaxDataBytes + batchOverhead), MaxAllCommandsBytes / MaxCommandsBytes
	for i := range machines {
		name := fmt.Sprint(i)
		for n := range uint64(fit) {
			s.try(batch(name, 1, n+1, 0, data))
		}
		if s.try(batch(name, 1, fit+1, 0, data)) != core.CodeBusy || s.Summary(name).CommandBytes != fit*(MaxDataBytes+batchOverhead) {
			t.Fatalf("%+v", s.Summary(name))
		}
	}
	for n := uint64(1); s.try(batch("more", 1, n, 0, data)) == 0; n++ {
		if n > machines {
			t.Fatal("all machines together have no limit")
		}
	}
	if code := s.checkpoint("0", MaxCheckpointBytes+1); code != core.CodeBadInput {
		t.Errorf("a checkpoint that is too large gets %d", code)
	}
	for i := range machines {
		if code := s.checkpoint(fmt.Sprint(i), MaxCheckpointBytes); code != 0 {
			t.Fatalf("the checkpoint gets %d", code)
		}
	}
	s.try(batch("0", 1, fit+1, 0, data))
	if more, same := s.checkpoint("more", 1), s.checkpoint("0", MaxCheckpointBytes); more != core.CodeBusy || same != 0 {
		t.Errorf("at the limit of checkpoints, a new one gets %d, and one of the same size %d", more, same)
	}
}

func TestTheNumberOfMachinesIsLimited(t *testing.T) {
	s := &scene{t: t}
	for i := range MaxMachines {
		s.try(batch(fmt.Sprint(i), 1, 1, 0, nil))
	}
	s.want(core.CodeBusy, batch("more", 1, 1, 0, nil))
	s.want(0, &wire.ChangeStateMachine{Name: "0", Change: &wire.ChangeStateMachine_Delete{Delete: true}})
	s.want(0, batch("more", 1, 1, 0, nil))
}

func TestOnlyACompleteNewerCheckpointOfTheSameHistoryCounts(t *testing.T) {
	s, x := &scene{t: t}, []byte("x")
	var at [4]Summary
	for i := range at {
		s.want(0, batch("a", 1, uint64(i+1), 0, x))
		at[i] = s.Summary("a")
	}
	s.want(0, part(at[1], 1, 2, 0, x))
	s.want(core.CodeNo, part(at[2], 2, 1, 0, x))
	if s.Summary("a") != at[3] {
		t.Fatalf("half a checkpoint has made %+v", s.Summary("a"))
	}
	s.wall += uploadPatience
	s.want(0, part(at[1], 2, 3, 0, []byte("a")))
	s.want(core.CodeNo, part(at[1], 1, 2, 1, x))
	s.want(core.CodeNo, part(at[1], 2, 3, 2, x))
	s.want(core.CodeBadInput, part(at[1], 2, 3, 1, []byte("bcd")))
	s.want(0, part(at[1], 2, 3, 1, []byte("bc")))
	s.want(core.CodeNo, part(at[0], 1, 1, 0, x))
	s.want(core.CodeNo, part(at[1], 1, 1, 0, x))
	if p := s.Page("a", at[0].History, at[0].Position); !p.Reset || !bytes.Equal(bytes.Join(p.Data, nil), []byte("abc")) || len(p.Batches) != 2 {
		t.Errorf("a replica behind the checkpoint gets %+v", p)
	}
	if p := s.Page("a", at[1].History, at[1].Position); p.Reset || len(p.Batches) != 2 {
		t.Errorf("a replica at the checkpoint gets %+v", p)
	}
	s.Begin(core.Epoch(0).Next(1))
	s.want(core.CodeNo, part(at[3], 1, 1, 0, x))
	if p := s.Page("a", at[3].History, at[3].Position); !p.Reset {
		t.Errorf("a replica of the old epoch gets %+v", p)
	}
}

func TestLoadRefusesInconsistentRecords(t *testing.T) {
	for _, records := range [][]*wire.StateMachine{
		{{Name: "a"}},
		{{Name: "a", History: 1}, {Name: "a", History: 1}},
		{{Name: "a", History: 1, Checkpoint: &wire.Checkpoint{Size: 1}}},
		{{Name: "a", History: 1, Checkpoint: &wire.Checkpoint{Position: 2}, Batches: []*wire.Batch{{Position: 2}}}},
		{{Name: "a", History: 1, Batches: []*wire.Batch{{Position: uint64(core.NewFence(10, 0))}}}},
	} {
		if _, err := Load(records, 9); err == nil {
			t.Errorf("%v is loaded", records)
		}
	}
}

func TestCheckpointsAreRarerOnlyWhileThereIsRoom(t *testing.T) {
	const size, batchSize = 1 << 20, 64 << 10
	s := &scene{t: t}
	data, number := make([]byte, batchSize-batchOverhead), uint64(0)
	write := func(name string) (due bool) {
		number++
		s.want(0, batch(name, 1, number, 0, data))
		return s.CheckpointDue(name, s.Summary(name).Position)
	}
	write("a")
	for _, want := range []int{2 * size, size} {
		if code := s.checkpoint("a", size); code != 0 {
			t.Fatalf("the checkpoint is refused with %d", code)
		}
		got := batchSize
		for ; !write("a"); got += batchSize {
		}
		if got != want {
			t.Errorf("a checkpoint is due after %d bytes, want %d", got, want)
		}
		for range roomyBytes / batchSize {
			write(fmt.Sprint("idle", number%2))
		}
	}
}
