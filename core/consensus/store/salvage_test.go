package store

import (
	"bytes"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/protobuf/proto"
)

// longLog has the entries 2 to 100 in segments of several blocks, and a snapshot at 90. Hard
// states come with the entries up to lastHard.
func longLog(t *testing.T, lastHard uint64) (*memFS, *Restored) {
	m := newMemFS()
	s, _, err := OpenWith(m, Options{Segment: 8 * block, Journal: 2 * block})
	must(t, err)
	must(t, s.SaveSnapshot(snapshotAt(1, 1, "genesis"), 2, true))
	must(t, s.SaveIdentity(identity()))
	for i := uint64(2); i <= 100; i++ {
		entry := entryRecord(2, i, fmt.Sprintf("<%d>%700s", i, ""))
		if i <= lastHard {
			put(t, s, entry, hardState(i, 78, i-1))
		} else {
			put(t, s, entry)
		}
	}
	putJournal(t, s, intent(1))
	must(t, s.SaveSnapshot(snapshotAt(2, 90, "state"), 2, false))
	must(t, s.Close())
	_, truth := mustOpen(t, m.with("", []byte{}))
	return m, truth
}

// flipEntries returns a copy of a longLog in which some entries are damaged.
func flipEntries(m *memFS, indexes ...int) *memFS {
	m = m.with("", []byte{})
	for _, f := range m.files {
		for _, i := range indexes {
			f.data = bytes.ReplaceAll(f.data, fmt.Appendf(nil, "<%d> ", i), fmt.Appendf(nil, "<%d>!", i))
		}
	}
	return m
}

func TestDamageUnderASnapshotCostsNothing(t *testing.T) {
	m, truth := longLog(t, 100)
	last := m.files[segmentName(walDir, 3)].data
	for i := 2; i < 100; i++ {
		damaged := flipEntries(m, i, i/2)
		_, r := mustOpen(t, damaged)
		base := bytes.Contains(last[:2*sector], fmt.Appendf(nil, "<%d> ", i)) // it may have held a doubt
		if (r.Damaged != nil) != (i > 90 || base) {
			t.Fatalf("entry %d: damaged: %v", i, r.Damaged)
		} else if r.Damaged != nil {
			continue
		}
		_, again := mustOpen(t, damaged)
		if len(r.Remarks) != 1 || !strings.Contains(r.Remarks[0], ".wal") || len(again.Remarks) > 0 {
			t.Errorf("entry %d: remarks %q, then %q", i, r.Remarks, again.Remarks)
		}
		for _, r := range []*Restored{r, again} {
			if r.Damaged != nil || r.Doubt != nil || !sameEntries(r.Entries, truth.Entries) || !proto.Equal(r.Hard, truth.Hard) {
				t.Fatalf("entry %d: %v, %v, %d entries, %v", i, r.Damaged, r.Doubt, len(r.Entries), r.Hard)
			}
		}
	}
}

func TestASnapshotDoesNotCoverAVote(t *testing.T) {
	m, _ := longLog(t, 85)
	if _, r := mustOpen(t, flipEntries(m, 85)); r.Damaged == nil {
		t.Errorf("the last vote is forgotten: %v", r.Hard)
	}
}

func TestNoUnreadableBlockLosesAnythingInSilence(t *testing.T) {
	m, truth := longLog(t, 100)
	counts := map[string]int{}
	for _, name := range m.names() {
		for at := 0; at < len(m.files[name].data) && strings.Contains(name, "/"); at += block {
			bad := m.with("", []byte{})
			bad.files[name].bad = []int64{int64(at)}
			_, err := Copy(bad)
			must(t, err)
			tally(t, counts, bad, truth, fmt.Sprintf("%s at byte %d", name, at))
		}
	}
	if counts["refused"] > 0 || counts["damaged"] == 0 || counts["remarked"] < 16 {
		t.Error(counts)
	}
}

// badInode is a file system on which one file cannot be opened.
type badInode struct {
	FS
	name string
}

func (b badInode) Open(name string) (File, error) {
	if name == b.name {
		return nil, syscall.EIO
	}
	return b.FS.Open(name)
}

func TestASegmentThatCannotBeOpenedIsDamaged(t *testing.T) {
	for number, covered := range map[uint64]bool{1: true, 3: false} {
		m, _ := longLog(t, 100)
		s, r := mustOpen(t, badInode{m, segmentName(walDir, number)})
		if (r.Damaged == nil) != covered {
			t.Errorf("segment %d: %v", number, r.Damaged)
		}
		must(t, s.SetAside())
	}
}
