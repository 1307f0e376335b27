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

// A member that catches up gets the records of many tasks before Shrink has a turn.
func TestABacklogOfRecordsStaysNearItsQuota(t *testing.T) {
	const (
		quota = 4 << 20
		tasks = 3000
	)
	m := newMember(t)
	m.schedule("backup")
	backup := m.fire("backup", 0)
	stopping := true
	m.records.OverQuota = func(size int64) (Quota, bool, error) {
		if size > quota && stopping {
			return Quota{}, false, os.ErrClosed
		}
		return Quota{Bytes: quota, Now: m.now, Spare: LastRunsOf(m.state.Schedules())}, size > quota, nil
	}
	reported := false
	m.records.Reclaimed = func(Quota) { reported = true }

	bulky := job("bulky")
	bulky.Argv = append(bulky.Argv, strings.Repeat("x", 14000))
	var ids []core.TaskID
	for n := range int64(tasks) {
		id := core.MintTaskID(m.now/1e6+n, [10]byte{1})
		ids = append(ids, id)
		m.state.Apply(m.state.Applied()+1, &wire.Entry{WallNanos: m.now + n*1e6, Commands: []*wire.Command{
			{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: bulky}}},
			{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: id[:]}}},
		}})
	}
	backlog, _ := m.state.TakeMoved()
	m.records.Add(backlog)
	if m.records.Sync() == nil {
		t.Error("Sync succeeded, although the backlog could neither be kept nor evicted")
	}
	stopping = false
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
