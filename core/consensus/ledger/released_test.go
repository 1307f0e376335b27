package ledger

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core/wire"
)

// A releasedLedger is what the ledger of a release has made of drawn commands; see testdata/released/README.md.
type releasedLedger struct {
	Seed    uint64
	Bounds  SmallBounds
	Start   []byte // the state before the entries
	Entries [][]byte
	End     []byte // the release's state after them
	Lost    []byte // instead of the above: a state that the release wrote, and could not read
}

func releasedLedgers(t *testing.T) (list []releasedLedger) {
	paths, err := filepath.Glob("../../../testdata/released/*/ledgers.json.gz")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		list = append(list, readLedgers(t, path)...)
	}
	return list
}

func readLedgers(t *testing.T, path string) (list []releasedLedger) {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.NewDecoder(text).Decode(&list); err != nil {
		t.Fatal(err)
	}
	return list
}

func TestTheLogsOfAReleaseGiveTheSameState(t *testing.T) {
	logs := 0
	for _, r := range releasedLedgers(t) {
		if r.Lost != nil {
			continue
		}
		logs++
		s, err := Decode(r.Start)
		if err != nil {
			t.Fatalf("seed %d: %v", r.Seed, err)
		}
		s.Shrink(r.Bounds)
		for _, data := range r.Entries {
			entry, err := wire.DecodeEntry(data)
			if err != nil {
				t.Fatalf("seed %d: %v", r.Seed, err)
			}
			s.Apply(s.Applied()+1, entry)
		}
		var got, want wire.Ledger
		if err := errors.Join(proto.Unmarshal(s.Encode(), &got), proto.Unmarshal(r.End, &want)); err != nil {
			t.Fatal(err)
		}
		if !proto.Equal(&got, &want) {
			t.Errorf("seed %d, level %d: the state is\n%.2000v\nand the release's was\n%.2000v", r.Seed, s.Features(), &got, &want)
		}
	}
	if logs == 0 {
		t.Error("there are no logs")
	}
}

func TestTheStatesThatAReleaseCouldNotReadOpenAndRestore(t *testing.T) {
	states := 0
	for _, r := range releasedLedgers(t) {
		if r.Lost == nil {
			continue
		}
		states++
		var written wire.Ledger
		if err := proto.Unmarshal(r.Lost, &written); err != nil {
			t.Fatal(err)
		}
		s, err := Decode(r.Lost)
		if err != nil {
			t.Errorf("seed %d: %v", r.Seed, err)
			continue
		}
		if got := s.Records(); got < len(written.Tasks) {
			t.Errorf("seed %d: %d records were read, want all %d", r.Seed, got, len(written.Tasks))
		}
		s.Begin(s.Epoch().Next(1), s.Applied()+1000, 1, 1<<32)
		s.EndMayHaveRun(s.Wall())
		b := &book{T: t, State: s, now: s.Wall()}
		b.yes(raise(10)) // the highest level that the members in these states know
		b.reload()
	}
	if states == 0 {
		t.Error("there are no states")
	}
}
