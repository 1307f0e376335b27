package tasks_test

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/membership/member"
	"hb/core/node/part/parttest"
	"hb/core/node/requests"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// taskID returns an ID that was created n milliseconds after the Unix epoch.
func taskID(n byte) core.TaskID { return core.TaskID{5: n} }

func spec() *wire.Spec { return &wire.Spec{Name: "true", Argv: []string{"true"}} }

// A fakeHistory keeps archived records in memory, and ignores deletions.
type fakeHistory struct {
	tasks.History
	records  map[core.TaskID]*wire.Task
	fetching bool
	err      error
	finds    int
}

func (h *fakeHistory) Fetching() bool { return h.fetching }

func (h *fakeHistory) Lacks() string { return "" }

func (h *fakeHistory) Find(ledger.Query) (found []*wire.Task, _ error) {
	h.finds++
	if t := h.records[taskID(1)]; t != nil {
		found = append(found, t)
	}
	return found, h.err
}

// A fixture is the part on the leader of three members, and the part's Host. Recalls are
// answered at each Settle.
type fixture struct {
	*parttest.Cluster
	t         *testing.T
	part      *tasks.Part
	history   fakeHistory
	recalled  []tasks.Recalled
	reads     []*wire.RunnerRead
	copyReads []*wire.RunnerRead
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Cluster: parttest.New(3, nil), t: t, history: fakeHistory{records: map[core.TaskID]*wire.Task{}}}
	f.part = tasks.New(f.Env, f, &f.history)
	f.OnApplied = func(o *ledger.Outcome) { f.part.EntryApplied([]ledger.Outcome{*o}) }
	f.OnAdvance = func() {
		f.part.Advance()
		for len(f.recalled) > 0 {
			ev := f.recalled[0]
			f.recalled = f.recalled[1:]
			f.part.HandleRecalled(ev)
		}
	}
	return f
}

func (f *fixture) Archive(moved ledger.Moved) {
	for _, r := range moved.Records {
		f.history.records[core.TaskID(r.Task().Id)] = r.Task()
	}
}

func (f *fixture) Recall(ticket uint64, ids []core.TaskID) {
	ev := tasks.Recalled{Ticket: ticket, Never: !f.history.fetching, Fetching: f.history.fetching, Err: f.history.err}
	for _, id := range ids {
		ev.Tasks = append(ev.Tasks, f.history.records[id])
	}
	f.recalled = append(f.recalled, ev)
}

func (f *fixture) CheckMember(word string) *core.Fault {
	if len(f.View.Lookup(word)) != 1 {
		return core.Faultf(core.CodeUnheard, "no such member")
	}
	return nil
}

func (f *fixture) ReadOutput(read *wire.RunnerRead)    { f.reads = append(f.reads, read) }
func (f *fixture) ReadCopy(read *wire.RunnerRead)      { f.copyReads = append(f.copyReads, read) }
func (*fixture) Explain(*wire.Explain) *wire.Explained { return &wire.Explained{Choice: 3} }
func (*fixture) Labels(id core.NodeID) *wire.Row       { return member.ToWire(0, parttest.Row(id)) }
func (*fixture) PathRTT(core.NodeID) time.Duration     { return 0 }
func (*fixture) Load() core.Load                       { return core.Load{Slots: 1} }

// apply applies a command that the ledger must accept, and returns its fence.
func (f *fixture) apply(c *wire.Command) uint64 {
	f.t.Helper()
	o := f.Apply(c)[0]
	if o.Verdict != nil {
		f.t.Fatalf("%v is refused: %v", c, o.Verdict)
	}
	return uint64(o.Fence)
}

func (f *fixture) submit(id core.TaskID, s *wire.Spec) tasks.Submitted {
	f.t.Helper()
	return answer[tasks.Submitted](f, f.ask(tasks.Submit{Task: id, Spec: s}))
}

// assign grants the next attempt of a task to a member, and returns its fence.
func (f *fixture) assign(id core.TaskID, node uint64) uint64 {
	f.t.Helper()
	t, _ := f.Ledger.Task(id)
	return f.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: id[:], Attempt: uint32(len(t.Attempts) + 1), Node: node, Instance: 1}}})
}

func (f *fixture) finish(id core.TaskID, fence uint64, exit int32) {
	f.t.Helper()
	f.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: id[:], Fence: fence, Result: &wire.Result{Exit: exit}}}})
}

// archive runs a new task, and moves its record out of the ledger. A deletion does that
// without the thousands of tasks that it would otherwise take.
func (f *fixture) archive(id core.TaskID, exit int32) tasks.Submitted {
	f.t.Helper()
	submitted := f.submit(id, spec())
	f.finish(id, f.assign(id, 2), exit)
	answer[*wire.Task](f, f.ask(tasks.Delete{Task: id}))
	return submitted
}

func (f *fixture) ask(q tasks.Request) uint64 {
	id := f.Open("")
	f.part.Handle(id, q)
	f.Pass(time.Millisecond) // a second round serves what the first has made to wait
	return id
}

// answer returns the last reply to a request, which must have type T.
func answer[T any](f *fixture, id uint64) T {
	f.t.Helper()
	body, _ := f.Answer(id)
	if later, ok := body.(requests.Later); ok {
		body = later()
	}
	v, ok := body.(T)
	if !ok {
		f.t.Fatalf("answer %v, want a %T", body, v)
	}
	return v
}

func (f *fixture) wantFault(id uint64, code core.Code) {
	f.t.Helper()
	if fault := answer[*core.Fault](f, id); fault.Code != code {
		f.t.Errorf("error %q has code %d, want %d", fault.Message, fault.Code, code)
	}
}

func (f *fixture) wantOpen(id uint64) {
	f.t.Helper()
	if body, ok := f.Answer(id); ok {
		f.t.Fatalf("answer %v, want none yet", body)
	}
}
