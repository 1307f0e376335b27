package store

import (
	"strings"
	"testing"

	"hb/core/wire"
)

func TestTheLargestEntriesAreReadBack(t *testing.T) {
	m, s := member(t)
	data := strings.Repeat("x", 1<<20)
	var records []*wire.Record
	for i := range uint64(9) { // more than the daemon gathers for one frame
		records = append(records, entryRecord(1, 2+i, data))
	}
	put(t, s, append(records, hardState(1, 0, 10))...)
	_, r := reopen(t, s, m)
	if len(r.Entries) != len(records) {
		t.Fatalf("got %d entries, want %d", len(r.Entries), len(records))
	}
	for _, e := range r.Entries {
		if string(e.Data) != data {
			t.Errorf("entry %d: got %d bytes that differ from the %d written", e.GetIndex(), len(e.Data), len(data))
		}
	}
}

func TestTheLargestAndDensestJournalRecordsAreReadBack(t *testing.T) {
	m, s := member(t)
	dense := intent(1)
	dense.GetIntent().Grant.Spec.Argv = make([]string, 100_000)
	large := ended(1)
	large.GetEnded().Result.StderrTail = make([]byte, 16<<20) // the runner of hb 0.6 does not cut its notes
	want := []*wire.Record{dense, large}
	putJournal(t, s, want...)
	if _, r := reopen(t, s, m); !sameRecords(r.Journal, want) {
		t.Errorf("got %d records that differ from the %d written", len(r.Journal), len(want))
	}
}
