package wire

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// denseSchedules returns a command of about size bytes that sets schedules with the given
// number of empty arguments each.
func denseSchedules(size, words int) *Command {
	changes := &ChangeSchedules{}
	set := &SetSchedule{Schedule: &Schedule{Name: "s", Spec: &Spec{Argv: make([]string, words)}}}
	for range size / (proto.Size(set) + 4) {
		changes.Set = append(changes.Set, set)
	}
	return &Command{Body: &Command_ChangeSchedules{ChangeSchedules: changes}}
}

// denseRows returns n rows whose tags fill MaxTags with the shortest names and no values.
func denseRows(n int) []*Row {
	row := &Row{Id: 1, Name: "a", Addr: "10.0.0.1:7117", Tags: map[string]string{}}
	for i := range MaxTags / 4 {
		row.Tags[fmt.Sprintf("%02x", i)] = ""
	}
	rows := make([]*Row, n)
	for i := range rows {
		rows[i] = row
	}
	return rows
}

func TestTheDensestFramesCanBeRead(t *testing.T) {
	const largestProposal = 900 << 10
	propose := func(c *Command) *Envelope {
		return &Envelope{Body: &Envelope_Propose{Propose: &Propose{Command: c}}}
	}
	frames := map[string]*Envelope{
		"a grant of 64 KiB":  {Body: &Envelope_Grant{Grant: &Grant{Spec: &Spec{Argv: make([]string, 32<<10)}}}},
		"a table of members": {Body: &Envelope_Welcome{Welcome: &Welcome{Rows: denseRows(1000)}}},
	}
	frames["a worker's secrets"] = &Envelope{
		Secrets: slices.Repeat([]*TaskSecret{{Key: "k", Value: make([]byte, 64<<10)}}, 64),
		Body:    frames["a grant of 64 KiB"].Body,
	}
	for _, size := range []int{120 << 10, largestProposal} {
		for _, words := range []int{17, 7000, 8150} {
			frames[fmt.Sprintf("%d bytes of schedules with %d words", size, words)] = propose(denseSchedules(size, words))
		}
	}
	for name, sent := range frames {
		got, err := DecodeEnvelope(EncodeEnvelope(sent))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		got.ProtoReflect().SetUnknown(nil)
		if !proto.Equal(got, sent) {
			t.Errorf("%s: the frame that was read differs from the one sent", name)
		}
	}
}

func TestOnlyDenseFramesArePadded(t *testing.T) {
	page := &Envelope{Body: &Envelope_Page{Page: &Page{SnapshotData: make([]byte, 1<<20)}}}
	if got, want := len(EncodeEnvelope(page)), proto.Size(page); got != want {
		t.Errorf("a page takes %d bytes, want %d", got, want)
	}
	dense := &Envelope{Version: StreamVersion, Body: &Envelope_Propose{Propose: &Propose{Command: denseSchedules(600<<10, 7000)}}}
	if _, err := DecodeEnvelope(Marshal(dense)); !errors.Is(err, ErrMalformed) {
		t.Errorf("a dense frame without padding: got %v, want ErrMalformed", err)
	}
	if f := page.ProtoReflect().Descriptor().Fields().ByNumber(paddingField); f != nil {
		t.Errorf("the padding has the number of %s", f.FullName())
	}
}

func TestTheDensestEntryCanBeRead(t *testing.T) {
	for name, c := range map[string]*Command{
		"schedules": denseSchedules(900<<10, 8150),
		"members":   {Body: &Command_MemberUp{MemberUp: &MemberUp{Rows: denseRows(2500)}}},
	} {
		written := &Entry{Commands: []*Command{c}}
		got, err := DecodeEntry(EncodeEntry(written))
		if err != nil || !proto.Equal(got, written) {
			t.Errorf("%s: the entry was not read back: %v", name, err)
		}
	}
}

// An encoder spends at least two bytes on each field, so the heaviest bytes are one field
// at its shortest, repeated if it is a list.
func TestNoFieldOutweighsTheLongAllowance(t *testing.T) {
	all := []proto.Message{&raftpb.Message{}}
	for i := range File_hb_proto.Messages().Len() {
		all = append(all, newOf(File_hb_proto.Messages().Get(i)))
	}
	for _, m := range all {
		fields := m.ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			f := fields.Get(i)
			if got := heaviestByte(m, f); got > maxWeightOfByte {
				t.Errorf("a byte of %s weighs %d, want at most %d", f.FullName(), got, maxWeightOfByte)
			}
		}
	}
}

// heaviestByte returns the most that a byte of field f of m weighs, rounded up.
func heaviestByte(m proto.Message, f protoreflect.FieldDescriptor) int {
	short := protowire.AppendBytes(protowire.AppendTag(nil, f.Number(), protowire.BytesType), nil)
	counts := []int{1}
	if f.IsList() || f.IsMap() {
		counts = []int{1, 2, 9, 257, 5000}
	}
	most := 0
	for _, n := range counts {
		b := repeat(short, n)
		most = max(most, weight(b, m)/len(b)+1)
	}
	return most
}

func TestUnmarshalLongRefusesWhatNoEncoderWrites(t *testing.T) {
	blocks := repeat([]byte{10, 1, 1}, 1<<18) // each packed block copies the list
	if err := UnmarshalLong(blocks, &Running{}); !errors.Is(err, ErrMalformed) {
		t.Errorf("got %v, want ErrMalformed", err)
	}
}
