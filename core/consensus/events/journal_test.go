package events

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

// memory is a Store.
type memory map[uint64][]byte

func (m memory) Load(yield func(Entry)) error {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		yield(Entry{key, m[key]})
	}
	return nil
}

func (m memory) Save(changes []Entry) {
	for _, c := range changes {
		if m[c.Key] = c.Value; c.Value == nil {
			delete(m, c.Key)
		}
	}
}

// started returns a journal that begins with a snapshot at an index, which is also its time.
func started(db memory, start core.Instance, snapshot uint64) *Journal {
	return startedIn(db, start, 0, snapshot)
}

func startedIn(db memory, start core.Instance, epoch core.Epoch, snapshot uint64) *Journal {
	j := Open(db, "a", start)
	if gap, is := j.Begin(snapshot, int64(snapshot), 1000); is {
		j.Add(gap)
	}
	if gap, is := j.Resume(epoch, snapshot, int64(snapshot), 1000); is {
		j.Add(gap)
	}
	return j
}

// logged returns an event of a log entry.
func logged(index uint64, kind string) Record {
	return Record{Wall: int64(index), Index: index, Kind: kind}
}

// story returns the kinds and times of the events after a cursor.
func story(j *Journal, since uint64) string {
	var words []string
	for _, rec := range j.After(since, 2000) {
		if rec.OnlyFrequent {
			rec.Kind = "task-gap"
		}
		words = append(words, fmt.Sprintf("%s@%d", rec.Kind, rec.Wall))
	}
	return strings.Join(words, " ")
}

func want(t *testing.T, j *Journal, since uint64, text string) {
	t.Helper()
	if got := story(j, since); got != text {
		t.Errorf("after %d:\ngot  %.300s\nwant %s", since, got, text)
	}
}

func TestTasksDoNotPushOutOtherEvents(t *testing.T) {
	j := started(memory{}, 1, 0)
	crash := j.Add(logged(1, "agreed-down"))
	for i := range uint64(KeepFrequent + 1) {
		j.Add(logged(2+i, "task-done"))
	}
	if got := story(j, 0); !strings.HasPrefix(got, "agreed-down@1 task-gap@5001 task-done@5002 ") {
		t.Errorf("got %.100s", got)
	}
	for since, gap := range map[uint64]bool{crash.Cursor: true, crash.Cursor + 4999: true, crash.Cursor + 5000: false} {
		if strings.Contains(story(j, since), "gap") != gap {
			t.Errorf("%d after the crash: a gap is not %v", since-crash.Cursor, gap)
		}
	}
}

func TestARestartNeitherLosesNorDoublesAnEvent(t *testing.T) {
	db := memory{}
	j := started(db, 1, 0)
	j.Add(logged(1, "agreed-up"))
	j.Reached(2, 2)
	heard := j.Add(Record{Wall: 3, Kind: "leader", Detail: "term 2"})
	j.Add(logged(4, "agreed-down"))
	for start := core.Instance(2); start < 5; start++ {
		j = started(db, start, 2)
		j.Add(logged(3, "task-done"))
		j.Add(logged(4, "agreed-down"))
		want(t, j, 0, "agreed-up@1 leader@3 task-gap@2 task-done@3 agreed-down@4")
	}
	want(t, j, heard.Cursor, "gap@2000 task-done@3 agreed-down@4")
	want(t, j, j.Last(), "")
	if !j.Repeats(heard) || j.Repeats(Record{Kind: "leader", Detail: "term 3"}) {
		t.Error("the leader of before the restart is news, or the next one is not")
	}
}

func TestWhatTheLogCannotTellAgainIsAGap(t *testing.T) {
	for name, c := range map[string]struct {
		epoch  core.Epoch
		index  uint64
		damage bool
		want   string
	}{
		"whole":                  {0, 5, false, "agreed-up@1 agreed-down@5 task-gap@5"},
		"crash before the flush": {0, 9, false, "agreed-up@1 agreed-down@5 task-gap@9 gap@9"},
		"restore":                {7, 3, false, "agreed-up@1 agreed-down@5 task-gap@3 gap@1000"},
		"damage":                 {0, 5, true, "agreed-down@5 task-gap@5 gap@1000"},
	} {
		t.Run(name, func(t *testing.T) {
			db := memory{}
			j := started(db, 1, 0)
			up := j.Add(logged(1, "agreed-up"))
			j.Add(logged(5, "agreed-down"))
			if c.damage {
				db[up.Cursor] = []byte("{")
			}
			j = startedIn(db, 2, c.epoch, c.index)
			want(t, j, 0, c.want)
			j = startedIn(db, 3, c.epoch, c.index)
			if got := strings.Count(story(j, 0), " gap@"); got != strings.Count(c.want, " gap@") {
				t.Errorf("after the next start: %s", story(j, 0))
			}
		})
	}
}

func TestAReplacedNodeTellsAFollowerOfTheOldOne(t *testing.T) {
	db := memory{}
	old := started(db, 2, 0).Add(Record{Wall: 1, Kind: "leader"})
	j := started(db, 1, 0)
	j.Add(Record{Wall: 2, Kind: "health"})
	want(t, j, old.Cursor, "gap@2000 leader@1 health@2")
}

func TestStoredEventsAreBoundedInSizeAndAge(t *testing.T) {
	db := memory{}
	j := started(db, 1, 0)
	j.Add(logged(1, ledger.Administered))
	for i := range int64(2000) {
		j.Add(Record{Wall: 2 + i, Kind: "link-down", Detail: strings.Repeat("x", 4000)})
	}
	j = started(db, 2, 1)
	all := j.After(0, 0)
	if j.bytes > KeepBytes || j.bytes < KeepBytes*3/4 || all[0].Kind != ledger.Administered || all[1].Kind != Gap || all[1].Wall+1 != all[2].Wall {
		t.Fatalf("%d bytes: %.100s", j.bytes, story(j, 0))
	}
	late := int64(KeepFor + time.Hour)
	j.Add(Record{Wall: late, Kind: "leader"})
	if n := len(j.After(0, 0)); n != len(all)+1-expireMost {
		t.Errorf("one late event has left %d of %d", n, len(all))
	}
	for range len(all) {
		j.Add(Record{Wall: late, Kind: "leader"})
	}
	if got := story(j, 0); strings.Contains(got, "link-down") || !strings.HasPrefix(got, "admin@1 gap@2001 ") {
		t.Errorf("after a month: %.100s", got)
	}
}

func TestEarlierStartsThatStoredNothingLeaveOneGap(t *testing.T) {
	db := memory{}
	for start := range core.Instance(2) {
		if got := story(started(db, 5+start, 0), 0); got != "gap@1000" {
			t.Errorf("start %d tells %q, want one gap", 5+start, got)
		}
	}
	if got := story(started(memory{}, 2, 0), 0); got != "" {
		t.Errorf("the first start tells %q", got)
	}
}

func TestACursorOfAnotherJournalGetsAGapAndAllEvents(t *testing.T) {
	life := func(node core.NodeID, start core.Instance, now int64) *Journal {
		j := Open(nil, "a", start)
		j.Identify(node, now)
		for range 3 {
			j.Add(logged(7, "leader"))
		}
		return j
	}
	j := life(1, 2, 1000)
	for name, other := range map[string]*Journal{
		"another node": life(2, 2, 1000), "its earlier start": life(2, 1, 1000), "its later start": life(2, 3, 1000), "an older copy": life(1, 2, 1001),
	} {
		if got := j.After(other.Last()-1, 2000); len(got) != 4 || got[0].Kind != Gap || got[0].Cursor != 1 {
			t.Errorf("after a cursor of %s: %v", name, got)
		}
	}
	want(t, j, j.Last()-1, "leader@7")
	for _, own := range []uint64{life(1, 1, 500).Last(), 1<<InstanceBits + 9} { // the latter is of hb 0.3
		if got := j.After(own, 2000); len(got) != 4 || !strings.Contains(got[0].Detail, "started again") {
			t.Errorf("after a cursor of an earlier start: %v", got)
		}
	}
}

func TestANodeThatRejoinsReportsTheEventsOfTasksAsMissing(t *testing.T) {
	for snapshot, text := range map[uint64]string{4: "agreed-down@5 task-gap@4", 9: "agreed-down@5 gap@9"} {
		db := memory{}
		j := started(db, 1, 0)
		j.Add(logged(3, "task-done"))
		j.Add(logged(5, "agreed-down"))
		j = started(db, 2, 0)
		gap, missing := j.Resume(0, snapshot, int64(snapshot), 1000)
		if !missing || gap.From > 3 {
			t.Fatalf("snapshot at %d: %+v, %v", snapshot, gap, missing)
		}
		j.Add(gap)
		want(t, j, 0, text)
	}
}

func TestARestartIsNoGapForWhatTheLogTells(t *testing.T) {
	for _, c := range []struct {
		kinds    string
		snapshot uint64
		gap      bool
	}{
		{"agreed-down schedule-failed", 2, false},
		{"agreed-down", 9, true},
		{"agreed-down member-dead", 2, true},
		{"schedule-fired", 2, true},
		{"", 2, true},
	} {
		db := memory{}
		j := started(db, 1, 0)
		heard := j.Add(logged(1, "agreed-up"))
		j.Reached(2, 2)
		got := slices.ContainsFunc(started(db, 2, c.snapshot).After(heard.Cursor, 2000), func(r Record) bool {
			return r.Kind == Gap && r.Concerns(strings.Fields(c.kinds))
		})
		if got != c.gap {
			t.Errorf("%+v: got a gap: %t", c, got)
		}
	}
}
