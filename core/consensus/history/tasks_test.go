package history

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func same(a, b []*wire.Task) bool {
	return slices.EqualFunc(a, b, func(a, b *wire.Task) bool { return proto.Equal(a, b) })
}

func TestTheHistoryAnswersAsTheLedgerDid(t *testing.T) {
	m := newMember(t)
	id := m.run(batch(5000), 0)
	task, elements, ends := m.task(id), m.state.Elements(id), m.state.EndedElements(id, 0, 5000)
	m.flood()
	m.restart()
	if _, recent := m.state.Task(id); recent || !proto.Equal(m.task(id), task) {
		t.Fatalf("in the ledger: %t; the record is %v", recent, m.task(id))
	}
	for _, n := range []uint32{1, 64, 65, 5000} {
		if got := m.task(ledger.ElementID(id, n)); !proto.Equal(got, elements[n-1]) {
			t.Errorf("element %d is %v", n, got)
		}
	}
	if got := m.task(ledger.ElementID(id, 5001)); got != nil {
		t.Errorf("element 5001 is %v", got)
	}
	for _, part := range [][2]int{{0, 5000}, {63, 2}, {4090, 10}, {4999, 9}, {5000, 1}} {
		skip, end := part[0], min(5000, part[0]+part[1])
		if got, err := m.records.Elements(id, skip, part[1]); err != nil || !same(got, elements[skip:end]) {
			t.Errorf("Elements%v: %d records, %v", part, len(got), err)
		}
		if got, err := m.records.Ended(id, skip, part[1]); err != nil || !same(got, ends[skip:end]) {
			t.Errorf("Ended%v: %d records, %v", part, len(got), err)
		}
	}
}

func TestPagesSpanLedgerAndHistory(t *testing.T) {
	m := newMember(t)
	m.schedule("nightly")
	var all []*wire.Task
	for i := range 30 {
		m.now += int64(time.Hour)
		all = append(all, m.task(m.run(job([]string{"a", "b"}[i%2]), 0)), m.task(m.fire("nightly", 0)))
		if i == 20 {
			m.flood()
		}
	}
	for _, q := range []ledger.Query{
		{Name: "a"}, {Schedule: "nightly", Limit: 7}, {Name: "b", Limit: 9, Newest: true}, {Name: "a", Status: []string{ledger.Failed}},
		{FirstID: core.TaskID(all[4].Id), LastID: core.TaskID(all[4].Id)}, {Name: "a", FirstID: core.TaskID(all[8].Id), LastID: core.TaskID(all[48].Id), Limit: 3},
		{Name: "b", LastID: core.TaskID(all[22].Id), Limit: 2, Newest: true},
		{Name: "nightly", Since: all[10].SubmittedNanos, Until: all[51].SubmittedNanos, Limit: 4},
	} {
		want := slices.DeleteFunc(slices.Clone(all), func(t *wire.Task) bool { return !q.Matches(t) })
		if q.Newest {
			want = want[len(want)-q.Limit:]
		}
		var got []*wire.Task
		for more := true; more; {
			older, err := m.records.Find(q)
			m.check(err)
			var page []*wire.Task
			page, q.After, more = q.Merge(m.state.View().Find(q), older)
			got = append(got, page...)
		}
		if !same(got, want) {
			t.Errorf("%+v lists %d tasks, want %d", q, len(got), len(want))
		}
	}
}

func TestRecordAndOutputExpireTogether(t *testing.T) {
	for _, moved := range []bool{false, true} {
		m := newMember(t)
		keeps := []time.Duration{time.Hour, ledger.DefaultKeep, 30 * day}
		var ids []core.TaskID
		for _, keep := range keeps {
			spec := job("job")
			if keep != ledger.DefaultKeep {
				spec.KeepNanos = int64(keep)
			}
			ids = append(ids, m.run(spec, 1))
		}
		began := m.now
		if moved {
			m.flood()
		}
		for i, keep := range keeps {
			m.now = began + int64(keep-time.Minute)
			if m.sweep(math.MaxInt64, false); !m.has(ids[i]) {
				t.Fatalf("moved %t: what is kept for %v is gone a minute before", moved, keep)
			}
			fence := core.Fence(m.task(ids[i]).Attempts[0].Fence)
			m.now = began + int64(keep+time.Minute)
			v := m.sweep(math.MaxInt64, false)
			if m.task(ids[i]) != nil || !slices.ContainsFunc(v.Expired, func(o Output) bool { return o.Fence == fence }) || m.records.Never(ids[i], m.now) {
				t.Fatalf("moved %t: what is kept for %v is there a minute after, or said never to have been", moved, keep)
			}
		}
		m.sweep(math.MaxInt64, false)
		for _, bucket := range []Bucket{tasksBucket, partsBucket, idsBucket, expiryBucket, blobsBucket, retriesBucket, outputsBucket} {
			m.check(m.db.Scan(bucket, nil, func(key, _ []byte) bool {
				t.Errorf("moved %t: %x is left in %s", moved, key, bucket)
				return false
			}))
		}
		if s, err := m.records.Summary(); err != nil || s.Records != 0 || s.Bytes != 0 {
			t.Errorf("moved %t: the summary of nothing is %+v, %v", moved, s, err)
		}
	}
}

func TestADeletedTaskGoesWithItsOutput(t *testing.T) {
	m := newMember(t)
	old, other := m.run(batch(3), 1), m.run(job("other"), 1)
	m.flood()
	for id, outputs := range map[core.TaskID]int{old: 3, m.run(job("recent"), 1): 1} {
		m.apply(&wire.Command{Body: &wire.Command_DeleteTask{DeleteTask: &wire.DeleteTask{Task: id[:]}}})
		if v := m.sweep(math.MaxInt64, false); m.task(id) != nil || len(v.Expired) != outputs || !m.has(other) || m.records.Fetching() {
			t.Errorf("%d of %d outputs go, and the record is %v", len(v.Expired), outputs, m.task(id))
		}
	}
}

func TestTheLargestJobGivesWayFirst(t *testing.T) {
	m := newMember(t)
	m.schedule("nightly")
	small := m.run(job("small"), 10)
	var nights []core.TaskID
	for range KeptRuns + 1 {
		nights = append(nights, m.fire("nightly", 100))
	}
	m.now += int64(day)
	large := m.run(batch(100), 100)
	if v := m.sweep(1000, false); len(v.Early) > 0 {
		t.Fatalf("in the first hour of the large job, %d outputs of %s give way", len(v.Early), v.Early[0].Job())
	}
	m.now += int64(2 * time.Hour)
	if v := m.sweep(1000, false); len(v.Early) != 95 || !m.has(small) || !m.has(nights[0]) || !m.has(ledger.ElementID(large, 100)) {
		t.Fatalf("%d outputs give way, want the first 95 of the large job", len(v.Early))
	}

	open := m.submit(batch(2))
	first := ledger.ElementID(open, 1)
	fence := m.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: first[:], Attempt: 1, Node: self, Instance: 1}}})[0].Fence
	m.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: first[:], Fence: uint64(fence), Result: &wire.Result{}}}})
	m.outputs = append(m.outputs, Output{Fence: fence, Bytes: 5000, Written: m.now})
	if m.sweep(5300, true); len(m.outputs) != KeptRuns+1 || !m.has(first) || !m.has(nights[1]) {
		t.Fatalf("without other room %d outputs stay, want the last runs and that of the open job", len(m.outputs))
	}
}

func TestTheRecordsOfTheLargestJobGiveWayFirst(t *testing.T) {
	m := newMember(t)
	small, large := m.run(job("small"), 0), m.run(batch(5000), 0)
	m.flood()
	before, err := m.records.Summary()
	m.check(err)
	dropped, err := m.records.Shrink(before.Bytes-1, m.now, nil)
	if err != nil || len(dropped) != 1 || m.task(large) != nil || m.task(small) == nil {
		t.Fatalf("dropped %v, %v", dropped, err)
	}
	m.restart()
	if s, err := m.records.Summary(); err != nil || s.Dropped != 5001 || s.Records != before.Records-5001 {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestALostRecordFromTheFutureDoesNotMakeNewIDsTooOld(t *testing.T) {
	m := newMember(t)
	now := m.now
	m.now += int64(5 * day) // the leader's clock is ahead
	future := m.run(job("early"), 0)
	m.flood()
	restored := newMember(t)
	restored.state = m.state
	restored.restart()
	after, upTo, err := restored.records.Missing()
	m.check(err)
	m.check(restored.records.GiveUp(after, upTo))

	mintedAgo := func(d time.Duration) core.TaskID { return core.MintTaskID((now-int64(d))/1e6, [10]byte{1}) }
	if !restored.records.Never(mintedAgo(time.Second), now) {
		t.Error("a new ID counts as one that may have been used")
	}
	if restored.records.Never(mintedAgo(time.Hour), now) || restored.records.Never(future, now) {
		t.Error("an ID whose record may be lost counts as unused")
	}
}

func TestAMemberImportsWhatItHasMissed(t *testing.T) {
	m := newMember(t)
	ids := []core.TaskID{m.run(job("small"), 0), ledger.ElementID(m.run(batch(300), 0), 200)}
	m.flood()
	other := newMember(t)
	other.state = m.state
	other.restart()
	after, upTo, err := other.records.Missing()
	if err != nil || after != 0 || upTo == 0 || other.records.Never(ids[0], m.now) {
		t.Fatalf("it misses %d to %d, %v", after, upTo, err)
	}
	var export bytes.Buffer
	m.check(m.records.Export(&export, after, upTo))
	if other.records.Import(bytes.NewReader(export.Bytes()[:export.Len()-1])) == nil || !other.records.Fetching() {
		t.Fatal("an export that is cut short counts")
	}
	m.check(other.records.Import(&export))
	mine, _ := m.records.Summary()
	theirs, _ := other.records.Summary()
	if other.records.Fetching() || mine.Records != theirs.Records || mine.Bytes != theirs.Bytes {
		t.Errorf("it has %+v, want %+v", theirs, mine)
	}
	for _, id := range ids {
		if !proto.Equal(other.task(id), m.task(id)) {
			t.Errorf("its record of %v is %v", id, other.task(id))
		}
	}
}

func TestAfterARepairTheRestIsCountedAndTheLostIsMissed(t *testing.T) {
	m := newMember(t)
	sound, hit := m.run(job("sound"), 0), m.run(job("to be damaged"), 0)
	m.flood()
	m.restart()
	before, _ := m.records.Summary()
	m.check(m.db.Close())
	path := filepath.Join(m.dir, FileName)
	content, err := os.ReadFile(path)
	m.check(err)
	m.check(os.WriteFile(path, bytes.ReplaceAll(content, []byte("to be damaged"), []byte("now damaged!!")), 0o600))
	m.open()
	m.restart()
	if m.task(hit) != nil || m.task(sound) == nil || !m.records.Fetching() {
		t.Fatalf("the damaged record is %v, the sound one %v; fetching: %t", m.task(hit), m.task(sound), m.records.Fetching())
	}
	if s, err := m.records.Summary(); err != nil || s.Records != before.Records-1 {
		t.Errorf("%d records of %d are counted, %v", s.Records, before.Records, err)
	}
}

func TestALossThatTheLastFlushFindsIsKnownAfterARestart(t *testing.T) {
	m := newMember(t)
	m.flood()
	m.restart()
	m.flood() // the summary that waits for a flush counts all records
	m.check(os.Truncate(filepath.Join(m.dir, FileName), 0))
	m.restart()
	if !m.records.Fetching() {
		t.Error("the history is taken for complete")
	}
}

func TestAnExportSaysWhatItLacks(t *testing.T) {
	m := newMember(t)
	m.flood()
	m.restart()
	inspect := func() Contents {
		var export bytes.Buffer
		m.check(m.records.Export(&export, 0, m.state.Applied()))
		c, err := Inspect(&export, m.state.LastArchived())
		m.check(err)
		return c
	}
	if c := inspect(); c.Records == 0 || c.Fetching || c.LostUntil != 0 {
		t.Errorf("of a complete history: %+v", c)
	}
	m.check(os.Truncate(filepath.Join(m.dir, FileName), 0))
	if c := inspect(); c != (Contents{Fetching: true}) {
		t.Errorf("of an emptied history: %+v", c)
	}
	m.check(m.records.GiveUp(0, m.state.LastArchived()))
	if c := inspect(); c.Fetching || c.LostUntil == 0 {
		t.Errorf("of a history that no member can complete: %+v", c)
	}
}

func FuzzImport(f *testing.F) {
	m := newMember(f)
	m.run(batch(2), 0)
	m.now += int64(15 * day)
	id := m.state.Due(m.now, 1)[0]
	m.apply(&wire.Command{Body: &wire.Command_Expire{Expire: &wire.Expire{Tasks: [][]byte{id[:]}}}})
	var export bytes.Buffer
	m.check(m.records.Export(&export, 0, math.MaxUint64))
	f.Add(export.Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		h := NewTasks(Memory())
		if h.Import(bytes.NewReader(b)) != nil {
			return
		}
		if err := h.Expire(math.MaxInt64, math.MaxUint64, nil); err != nil {
			t.Errorf("what was imported does not expire: %v", err)
		}
	})
}

// An attempt that was taken back has no result, and what it left on disk is not known.
func TestATaskThatEndsWithoutAResultKeepsItsOutput(t *testing.T) {
	m := newMember(t)
	id := m.submit(job("taken back"))
	fence := m.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: id[:], Attempt: 1, Node: self, Instance: 1}}})[0].Fence
	m.outputs = append(m.outputs, Output{Fence: fence, Bytes: 1, Written: m.now})
	m.apply(
		&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: id[:], Fence: uint64(fence), Abandoned: true}}},
		&wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: id[:]}}},
	)
	m.flood()
	m.restart()
	kept := m.sweep(math.MaxInt64, false).Kept
	at := slices.IndexFunc(kept, func(o Output) bool { return o.Fence == fence })
	if task := m.task(id); task.Status != ledger.Cancelled || at < 0 || kept[at].Job() != ledger.Job(task) {
		t.Errorf("the record is %v, and its output is at %d of those kept", task, at)
	}
}

func TestACopyOfAnotherMachinesResultsExpiresWithItsTask(t *testing.T) {
	const other, keep = self + 1, 30 * day
	for _, moved := range []bool{false, true} {
		m := newMember(t)
		row := &wire.Row{Id: other, Name: "b", Addr: "10.0.0.2:7117", Instance: 1, Features: uint32(core.FeaturesNow)}
		m.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{row}}}})
		spec := batch(2)
		spec.Replicate, spec.KeepNanos = true, int64(keep)
		m.submit(spec)
		for _, e := range m.state.QueuedTasks() {
			fence := m.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: e.Id, Attempt: 1, Node: other, Instance: 1}}})[0].Fence
			m.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: e.Id, Fence: uint64(fence), Result: &wire.Result{Copies: 2}}}})
			m.outputs = append(m.outputs, Output{Fence: fence, Bytes: 1, Written: m.now})
		}
		copies, began := slices.Clone(m.outputs), m.now
		if moved {
			m.flood()
		}
		expired := func(after time.Duration) (n int) {
			m.now = began + int64(after)
			for _, o := range m.sweep(math.MaxInt64, false).Expired {
				if o.Fence == copies[0].Fence || o.Fence == copies[1].Fence {
					n++
				}
			}
			return n
		}
		if before, after := expired(keep-time.Minute), expired(keep+time.Minute); before != 0 || after != 2 {
			t.Errorf("moved %t: %d copies expire a minute before their task, and %d a minute after", moved, before, after)
		}
	}
}

func TestPoolTagBeginsThePoolOfAnAttempt(t *testing.T) {
	if got := wire.Marshal(&wire.Attempt{Pool: "p"}); string(got) != poolTag+"\x01p" {
		t.Errorf("an attempt's pool is encoded as %q", got)
	}
}

func TestTheLastRunOfAScheduleStaysUntilTheNext(t *testing.T) {
	for name, end := range map[string]func(*member, core.TaskID){
		"the next run": func(m *member, _ core.TaskID) { m.fire("report", 0) },
		"its deletion": func(m *member, id core.TaskID) {
			m.apply(&wire.Command{Body: &wire.Command_DeleteTask{DeleteTask: &wire.DeleteTask{Task: id[:]}}})
		},
	} {
		m := newMember(t)
		m.schedule("report")
		earlier := m.fire("report", 1)
		last := m.fire("report", 2)
		m.now += int64(40 * day)
		m.sweep(1000, false)
		// The node restarts, and sweeps before it has replayed its log.
		m.check(m.records.Expire(m.now, 0, nil))
		empty := ledger.New(core.ClusterID{1}, "test")
		outputs := []Output{{Fence: m.outputs[0].Fence, Bytes: m.outputs[0].Bytes}}
		v, err := m.records.Judge(Sweep{Outputs: outputs, Records: empty.View(), Now: m.now, Bytes: 1000})
		m.check(err)
		if len(v.Kept) != 1 || v.Kept[0].Bytes != 2 || m.task(last) == nil || m.task(earlier) != nil {
			t.Fatalf("got %+v, want only the record and the output of the last run", v)
		}
		end(m, last)
		if v := m.sweep(1000, false); len(v.Expired) != 1 || m.task(last) != nil {
			t.Errorf("after %s: got %+v, want the record and the output deleted", name, v)
		}
	}
}
