package history

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

const (
	day  = 24 * time.Hour
	self = 1
)

// A member is a ledger with the real bounds, its history, and the outputs on an imagined disk.
type member struct {
	testing.TB
	dir     string
	state   *ledger.State
	db      *DB
	records *Tasks
	now     int64
	minted  uint64
	outputs []Output
}

func newMember(t testing.TB) *member {
	m := &member{TB: t, dir: t.TempDir(), state: ledger.New(core.ClusterID{1}, "test"), now: time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC).UnixNano()}
	m.open()
	t.Cleanup(func() { m.check(m.db.Close()) })
	row := &wire.Row{Id: self, Name: "a", Addr: "10.0.0.1:7117", Instance: 1, Features: uint32(core.FeaturesNow)}
	m.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{row}}}})
	m.apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: row.Features}}})
	return m
}

func (m *member) check(err error) {
	if err != nil {
		m.Helper()
		m.Fatal(err)
	}
}

func (m *member) open() {
	m.db = Open(m.dir, func(text string) { m.Log(text) })
	m.records = NewTasks(m.db)
	m.records.SetSelf(self)
}

// restart goes on from a snapshot and the file.
func (m *member) restart() {
	m.check(m.records.Sync())
	m.check(m.db.Close())
	var err error
	m.state, err = ledger.Decode(m.state.Encode())
	m.check(err)
	m.open()
	m.apply()
}

func (m *member) apply(commands ...*wire.Command) []ledger.Outcome {
	m.now += int64(time.Millisecond)
	outcomes := m.state.Apply(m.state.Applied()+1, &wire.Entry{WallNanos: m.now, Commands: commands})
	for _, o := range outcomes {
		if o.Verdict != nil {
			m.Fatalf("%v was refused: %v", o.Command, o.Verdict)
		}
	}
	if moved, ok := m.state.TakeMoved(); ok {
		m.records.Add(moved)
		m.check(m.records.Settle())
	}
	return outcomes
}

func (m *member) submit(spec *wire.Spec) core.TaskID {
	var random [10]byte
	m.minted++
	binary.BigEndian.PutUint32(random[:], uint32(m.minted))
	id := core.MintTaskID(m.now/1e6, random)
	m.apply(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: spec}}})
	return id
}

// work runs all tasks that wait, the last of them first. Each leaves so many bytes of output.
func (m *member) work(bytes int64) {
	for queued := m.state.QueuedTasks(); len(queued) > 0; queued = m.state.QueuedTasks() {
		var assigns, finishes []*wire.Command
		for _, t := range queued {
			assigns = append(assigns, &wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: t.Id, Attempt: 1, Node: self, Instance: 1}}})
		}
		outcomes := m.apply(assigns...)
		for i, o := range outcomes {
			m.outputs = append(m.outputs, Output{Fence: o.Fence, Bytes: bytes, Inodes: 1, Written: m.now})
			last := outcomes[len(outcomes)-1-i]
			result := &wire.Result{StdoutTail: fmt.Appendf(nil, "output of %d\n", last.Task.N)}
			finishes = append(finishes, &wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: last.Task.Id, Fence: uint64(last.Fence), Result: result}}})
		}
		m.apply(finishes...)
	}
}

func (m *member) run(spec *wire.Spec, bytes int64) core.TaskID {
	id := m.submit(spec)
	m.work(bytes)
	return id
}

func job(name string) *wire.Spec { return &wire.Spec{Name: name, Argv: []string{name}} }

func batch(lines uint32) *wire.Spec {
	spec := job("batch")
	spec.Array, spec.Items = lines, &wire.Blob{Id: make([]byte, 32)}
	return spec
}

func (m *member) schedule(name string) {
	sc := &wire.Schedule{Name: name, Cron: "* * * * *", Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpSkip, Spec: job(name)}
	m.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}})
}

// fire runs a schedule's task.
func (m *member) fire(name string, bytes int64) core.TaskID {
	sc, _ := m.state.Schedule(name)
	o := m.apply(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: name, Order: sc.Order, AtNanos: m.now + 1}}})
	m.work(bytes)
	return core.TaskID(o[0].Task.Id)
}

// flood pushes all ended tasks out of the ledger.
func (m *member) flood() {
	for range 2 {
		m.run(batch(1500), 0)
		m.apply(&wire.Command{Body: &wire.Command_Expire{Expire: &wire.Expire{}}})
	}
}

// sweep does what the leader and the daemon do each minute, with so much room for output.
func (m *member) sweep(room int64, urgent bool) Verdict {
	expire := &wire.Expire{}
	for _, id := range m.state.Due(m.now, 1024) {
		expire.Tasks = append(expire.Tasks, id[:])
	}
	m.apply(&wire.Command{Body: &wire.Command_Expire{Expire: expire}})
	m.check(m.records.Settle())
	spared, err := m.records.Spared(m.state.Schedules(), m.state.View())
	m.check(err)
	m.check(m.records.Expire(m.now, m.state.Applied(), spared))
	for i, o := range m.outputs {
		m.outputs[i] = Output{Fence: o.Fence, Bytes: o.Bytes, Inodes: 1, Written: o.Written, Copy: o.Copy}
	}
	slices.SortFunc(m.outputs, func(a, b Output) int { return cmp.Compare(a.Fence, b.Fence) })
	v, err := m.records.Judge(Sweep{
		Outputs: m.outputs, Records: m.state.View(), Applied: m.state.Applied(), Last: spared,
		Now: m.now, Keep: ledger.DefaultKeep, Bytes: room, Inodes: 1 << 40, Urgent: urgent,
	})
	m.check(err)
	m.outputs = v.Kept
	return v
}

// task returns a record from wherever it is, or nil.
func (m *member) task(id core.TaskID) *wire.Task {
	t, ok := m.state.Task(id)
	if !ok {
		var err error
		t, err = m.records.Task(id)
		m.check(err)
	}
	return t
}

// has reports whether the record and the output of a task are there.
func (m *member) has(id core.TaskID) bool {
	t := m.task(id)
	return t != nil && slices.ContainsFunc(m.outputs, func(o Output) bool { return uint64(o.Fence) == t.Attempts[0].Fence })
}

func expiryOf(id core.TaskID, now int64) *wire.Entry {
	return &wire.Entry{WallNanos: now, Commands: []*wire.Command{{Body: &wire.Command_Expire{Expire: &wire.Expire{Tasks: [][]byte{id[:]}}}}}}
}

func deletionOf(id core.TaskID) *wire.Command {
	return &wire.Command{Body: &wire.Command_DeleteTask{DeleteTask: &wire.DeleteTask{Task: id[:]}}}
}
