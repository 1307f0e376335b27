package history

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
)

func (m *member) export() *bytes.Buffer {
	var b bytes.Buffer
	m.check(m.records.Export(&b, 0, math.MaxUint64))
	return &b
}

// peer returns a member with the same ledger and an empty history.
func (m *member) peer() *member {
	other := newMember(m.TB)
	other.state, other.now = m.state, m.now
	other.restart()
	return other
}

func (m *member) zeroFile() {
	m.check(m.records.Sync())
	overwrite(m, filepath.Join(m.dir, FileName), make([]byte, 1<<20))
}

func TestARepairThatLosesNoRecordLeavesTheHistoryComplete(t *testing.T) {
	for name, harm := range map[string]func(m *member, path string){
		"deleted": func(m *member, path string) { m.check(os.Remove(path)) },
		"an index": func(m *member, path string) {
			content, err := os.ReadFile(path)
			m.check(err)
			overwrite(m, path, bytes.ReplaceAll(content, []byte(idsBucket), []byte("idt")))
		},
	} {
		m := newMember(t)
		id := m.run(job("small"), 0)
		m.flood()
		m.restart()
		before, _ := m.records.Summary()
		harm(m, filepath.Join(m.dir, FileName))
		for range 2 {
			if m.task(id) == nil || m.records.Fetching() || m.records.Status().Records != before.Records || m.db.Repairs().LostRecords != 0 {
				t.Errorf("%s: the record is %v, and the status %+v", name, m.task(id), m.records.Status())
			}
			m.restart()
		}
	}
}

// moveAway moves a task out of the ledger, and returns that step.
func (m *member) moveAway() (core.TaskID, ledger.Moved) {
	id := m.run(job("small"), 0)
	m.now += int64(15 * day)
	m.state.Apply(m.state.Applied()+1, expiryOf(id, m.now))
	moved, _ := m.state.TakeMoved()
	m.records.Add(moved)
	return id, moved
}

func TestWhatARepairLosesComesBackFromTheLog(t *testing.T) {
	m := newMember(t)
	id, moved := m.moveAway()
	m.records.Replay = func(uint64) (ledger.Moved, error) { return moved, nil }
	m.zeroFile()
	if m.task(id) == nil || m.records.Fetching() {
		t.Errorf("the record is %v, and the status %+v", m.task(id), m.records.Status())
	}
}

func TestWhatWasGivenUpComesBackWhenTheLogIsAppliedAgain(t *testing.T) {
	m := newMember(t)
	id, moved := m.moveAway()
	m.zeroFile()
	m.check(m.db.Check())
	m.check(m.records.GiveUp(0, moved.Index))
	if m.records.Lacks() == "" {
		t.Error("the loss is not reported")
	}
	m.restart()
	m.records.Add(moved)
	if m.task(id) == nil || m.records.Lacks() != "" {
		t.Errorf("the record is %v, and the status %+v", m.task(id), m.records.Status())
	}
}

func TestAPartialHistoryIsNotOfferedAsWhole(t *testing.T) {
	for name, lose := range map[string]func(*member){
		"thinned": func(m *member) {
			_, err := m.records.Shrink(1000, m.now, nil)
			m.check(err)
		},
		"lost": func(m *member) {
			m.zeroFile()
			m.check(m.db.Check())
			m.check(m.records.GiveUp(0, m.state.LastArchived()))
		},
	} {
		whole := newMember(t)
		whole.run(batch(2500), 0)
		whole.flood()
		partial, patient, hasty := whole.peer(), whole.peer(), whole.peer()
		partial.check(partial.records.Import(whole.export()))
		lose(partial)
		if c, err := Inspect(partial.export(), whole.state.LastArchived()); err != nil || !c.Thinned && c.LostUntil == 0 || partial.records.Lacks() == "" {
			t.Errorf("%s: its backup has %+v, %v", name, c, err)
		}
		for _, m := range []*member{patient, hasty} {
			if lacks, err := m.records.Merge(partial.export()); err != nil || !lacks || !m.records.Fetching() {
				t.Errorf("%s: a peer takes it for whole: %v", name, err)
			}
		}
		_, err := patient.records.Merge(whole.export())
		patient.check(err)
		patient.check(patient.records.Accept())
		hasty.check(hasty.records.Accept())
		if patient.records.Fetching() || hasty.records.Fetching() || patient.records.Lacks() != "" || hasty.records.Lacks() == "" {
			t.Errorf("%s: the peers have %+v and %+v", name, patient.records.Status(), hasty.records.Status())
		}
		hasty.check(hasty.records.Expire(hasty.now+int64(15*day), hasty.state.Applied(), nil))
		if hasty.records.Lacks() != "" {
			t.Errorf("%s: it lacks what has expired", name)
		}
	}
}

func TestARestoreUndoesLaterRecordsAndDeletions(t *testing.T) {
	m := newMember(t)
	first, _ := m.moveAway()
	earlier := m.state.Encode()
	second, _ := m.moveAway()
	later, backup := m.state.Encode(), m.export()
	restore := func(snapshot []byte) {
		epoch, index := m.state.Epoch().Next(1), m.state.Applied()+1000
		var err error
		m.state, err = ledger.Decode(snapshot)
		m.check(err)
		m.state.Begin(epoch, index, self, 1)
		ledger.Abandon(m.state)
		m.restart()
	}
	restore(earlier)
	if m.task(first) == nil || m.task(second) != nil || m.records.Fetching() {
		t.Fatalf("the records are %v and %v, and the status %+v", m.task(first), m.task(second), m.records.Status())
	}
	restore(later)
	if !m.records.Fetching() {
		t.Fatal("it does not miss what only the later snapshot has")
	}
	m.check(m.records.Import(backup))
	m.apply(deletionOf(first))
	restore(later)
	if !m.records.Fetching() {
		t.Error("it does not miss the task that was deleted after the snapshot")
	}
}

func TestAFileThatCannotBeMappedLosesItsOldestRecords(t *testing.T) {
	m := newMember(t)
	var ids []core.TaskID
	for range 300 {
		spec := job("large")
		spec.Argv = append(spec.Argv, strings.Repeat("x", 15_000))
		ids = append(ids, m.run(spec, 0))
	}
	m.flood()
	m.check(m.records.Sync())
	m.check(m.db.Close())
	m.check(os.Truncate(filepath.Join(m.dir, FileName), 64<<20))
	m.open()
	for _, c := range []struct {
		limit int64
		fits  bool
	}{{32 << 20, true}, {4 << 20, false}} {
		m.db.file.maxSize = c.limit
		m.check(m.db.Check())
		if (m.task(ids[0]) != nil) != c.fits || (m.db.Damaged() == 0) != c.fits || m.task(ids[299]) == nil || m.db.file.info.Size() > c.limit {
			t.Errorf("within %d bytes the file has %d, and the status is %+v", c.limit, m.db.file.info.Size(), m.records.Status())
		}
	}
}
