package history

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// cancelLargeTasks submits and cancels tasks of 14 kB. It returns their IDs, and the records that
// have left the ledger. Those are not yet added to the history.
func (m *member) cancelLargeTasks(count int64) ([]core.TaskID, ledger.Moved) {
	bulky := job("bulky")
	bulky.Argv = append(bulky.Argv, strings.Repeat("x", 14000))
	var ids []core.TaskID
	for n := range count {
		id := core.MintTaskID(m.now/1e6+n, [10]byte{1})
		ids = append(ids, id)
		m.state.Apply(m.state.Applied()+1, &wire.Entry{WallNanos: m.now + n*1e6, Commands: []*wire.Command{
			{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: bulky}}},
			{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: id[:]}}},
		}})
	}
	backlog, _ := m.state.TakeMoved()
	return ids, backlog
}

// A member that catches up gets the records of many tasks before Shrink has a turn. This one also
// restarts in the middle of them.
func TestABacklogOfRecordsStaysNearItsQuota(t *testing.T) {
	const quota = 4 << 20
	m := newMember(t)
	m.schedule("backup")
	backup := m.fire("backup", 0)
	ids, backlog := m.cancelLargeTasks(3000)

	// A node that is stopping cannot tell which records to spare.
	m.records.OverQuota = func(size int64) (Quota, bool, error) {
		if size > quota {
			return Quota{}, false, os.ErrClosed
		}
		return Quota{}, false, nil
	}
	m.records.Add(backlog)
	for range 2 {
		if m.records.Sync() == nil {
			t.Error("Sync succeeded, although the backlog could neither be kept nor evicted")
		}
	}
	m.check(m.db.Close())

	// After the restart, the log yields the same backlog again.
	m.open()
	m.records.OverQuota = func(size int64) (Quota, bool, error) {
		return Quota{Bytes: quota, Now: m.now, Spare: LastRunsOf(m.state.Schedules())}, size > quota, nil
	}
	reported := false
	m.records.Reclaimed = func(Quota) {
		reported = true
		if m.records.Status().Records == 0 {
			t.Error("during the backlog, the status lacks the records from before the restart")
		}
	}
	m.records.Add(backlog)
	m.check(m.records.Sync())

	file, err := os.Stat(filepath.Join(m.dir, FileName))
	m.check(err)
	if file.Size() > 2*quota {
		t.Errorf("the file has %d MiB, with a quota of %d", file.Size()>>20, quota>>20)
	}
	var gone int64
	for _, id := range ids {
		if m.task(id) == nil {
			gone++
		}
	}
	s := m.records.Status()
	if gone == 0 || s.Dropped != gone || !reported {
		t.Errorf("%d records are gone, and %d are counted; reported: %t", gone, s.Dropped, reported)
	}
	if s.Bytes < quota*3/4 {
		t.Errorf("only %d bytes of records are left", s.Bytes)
	}
	if m.task(backup).GetStatus() != ledger.Succeeded {
		t.Error("the last run of the schedule is gone")
	}
}

// Each eviction scans all records, so evictions that free nothing must become rarer.
func TestSparedRecordsAboveTheQuotaAreRarelyScanned(t *testing.T) {
	const quota = 4 << 20
	m := newMember(t)
	ids, backlog := m.cancelLargeTasks(3000)
	spare := Spared{}
	for _, id := range ids {
		spare[id] = 0
	}
	scans := 0
	m.records.OverQuota = func(size int64) (Quota, bool, error) {
		if size > quota {
			scans++
		}
		return Quota{Bytes: quota, Now: m.now, Spare: spare}, size > quota, nil
	}
	m.records.Reclaimed = func(Quota) { t.Error("a spared record was evicted") }
	m.records.Add(backlog)
	m.check(m.records.Sync())

	// Growing by a quarter, 5 MiB become more than the backlog's 42 MB in ten steps.
	if scans == 0 || scans > 10 {
		t.Errorf("got %d scans, want 1 to 10", scans)
	}
}
