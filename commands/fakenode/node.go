package fakenode

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/cluster"
	"hb/core/node/lifecycle"
	"hb/core/node/probe"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/work"
	"hb/core/wire"
)

// Node is a node without a cluster: it answers as its mode says, so that a
// script can meet every answer there is. A task's words choose its fate:
//
//	outcome STATUS [EXIT [SIGNAL [ERROR]]]   ends so, after printing to both streams
//	wait                                     stays queued until it is cancelled
//	forever                                  runs until it is cancelled
//	stubborn                                 runs on even then
type Node struct {
	mode  string
	mutex sync.Mutex
	tasks map[core.TaskID]*wire.Task
	asked map[string]int // requests so far, by type
	news  chan struct{}  // closed at the next request or change
	lost  bool           // an answer has been lost on purpose
	unled int            // requests that came when the leader was lost

	target int // voters that were asked for
	wishes map[core.NodeID]directory.Vote
	book   *ledger.State // of schedules
	door   *ledger.State // of tokens
}

// WaitAsked waits until a kind of request has come n times.
func (f *Node) WaitAsked(kind string, n int) bool {
	deadline := time.After(30 * time.Second)
	for {
		f.mutex.Lock()
		seen, news := f.asked[kind], f.news
		f.mutex.Unlock()
		if seen >= n {
			return true
		}
		select {
		case <-news:
		case <-deadline:
			return false
		}
	}
}

// AskedFor counts the requests of a kind so far.
func (f *Node) AskedFor(kind string) int {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return f.asked[kind]
}

// IDs lists the submitted tasks.
func (f *Node) IDs() (ids []string) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	for id := range f.tasks {
		ids = append(ids, id.String())
	}
	return ids
}

// changed wakes whoever waits; the mutex is held.
func (f *Node) changed() {
	close(f.news)
	f.news = make(chan struct{})
}

// Ask answers as the mode says.
func (f *Node) Ask(ctx context.Context, r node.Request) <-chan node.Reply {
	out := make(chan node.Reply, 100)
	f.mutex.Lock()
	defer f.mutex.Unlock()
	kind := strings.TrimPrefix(typeName(r), "node.")
	f.asked[kind]++
	f.changed()
	if f.mode == "hangs" {
		return out
	}
	if fault := f.refusal(r); fault != nil {
		out <- node.Reply{Body: fault, Last: true}
		return out
	}
	switch q := r.(type) {
	case tasks.Wait:
		go f.follow(ctx, q.Task, out, false)
	case tasks.FollowOutput:
		if f.tasks[q.Task] == nil {
			out <- node.Reply{Body: Unheard(q.Task), Last: true}
		} else if q.Follow {
			go f.follow(ctx, q.Task, out, true)
		} else {
			f.output(out)
			out <- node.Reply{Body: f.tasks[q.Task], Last: true}
		}
	case status.FollowEvents:
		if f.mode == "chatty" {
			go chatter(ctx, out)
		} else {
			f.events(q, out)
		}
	case status.FollowLog:
		f.log(q, out)
	case tasks.Submit:
		if f.mode == "forgetful" && !f.lost {
			f.lost = true
			close(out) // the answer is lost, the task is not
		} else {
			out <- node.Reply{Body: f.answer(q), Last: true}
		}
	default:
		out <- node.Reply{Body: f.answer(q), Last: true}
	}
	return out
}

func typeName(r node.Request) string {
	switch r.(type) {
	case tasks.Submit:
		return "SubmitTask"
	case tasks.Cancel:
		return "CancelTask"
	case tasks.FollowOutput:
		return "FollowOutput"
	case status.FollowLog:
		return "FollowLog"
	case tasks.Wait:
		return "WaitTask"
	case status.FollowEvents:
		return "FollowEvents"
	case status.Await:
		return "Await"
	}
	return "other"
}

// refusal is what some modes answer to some requests.
func (f *Node) refusal(r node.Request) *core.Fault {
	_, leader := r.(status.GetLeader)
	_, submit := r.(tasks.Submit)
	stale := leader && r.(status.GetLeader).Stale
	_, get := r.(tasks.Get)
	_, wait := r.(tasks.Wait)
	_, read := r.(tasks.FollowOutput)
	switch {
	case f.mode == "leader-lost" && (get || wait || read) && f.unled < 6 && f.unledNow():
		return core.Faultf(core.CodeNoQuorum, "there is no leader, or no quorum confirms it")
	case f.mode == "no-quorum" && leader && !stale:
		return core.Faultf(core.CodeNoQuorum, "no quorum confirmed a leader within 2s")
	case f.mode == "no-quorum" && submit:
		return core.Faultf(core.CodeNoQuorum, "there is no leader to take the task")
	case submit && len(r.(tasks.Submit).Spec.Argv) == 0 && r.(tasks.Submit).Spec.Name != "rotate":
		return core.Faultf(core.CodeUnheard, "no member defines a task named %q", r.(tasks.Submit).Spec.Name)
	case f.mode == "busy" && submit:
		return core.Faultf(core.CodeBusy, "100000 tasks are open").WithHint("try again later")
	case f.mode == "denied" && submit:
		return core.Faultf(core.CodeDenied, "no live member may run it").WithHint("allow_exec = true")
	case f.mode == "key" && submit:
		return core.Faultf(core.CodeBadInput, "the key is that of another task")
	}
	return nil
}

// Unheard returns the fault with which a node answers for an unknown task.
func Unheard(id core.TaskID) *core.Fault {
	return core.Faultf(core.CodeUnheard, "nobody knows a task %s", id)
}

// instant is when everything happens in a fake.
const instant = 1_700_000_000_000_000_000

func (f *Node) answer(r node.Request) any {
	switch q := r.(type) {
	case status.GetMembers:
		return f.members()
	case status.Get:
		return f.status()
	case status.GetLeader:
		if f.mode == "no-quorum" {
			return cluster.LeaderView{}
		}
		return f.leader()
	case lifecycle.TransferLeader:
		return f.leader()
	case tasks.Submit:
		return f.submit(q)
	case tasks.Get:
		return f.task(q.Task)
	case tasks.Cancel:
		return f.cancel(q.Task)
	case tasks.ListRetries:
		return tasks.ListView{}
	case work.GetRuns:
		return work.RunsView{}
	case tasks.Explain:
		e := explained()
		if n := f.crowd(); n > 0 {
			e = crowdChoice(n)
		}
		if q.Task != (core.TaskID{}) {
			e.Waits = "c is down"
		}
		return e
	case lifecycle.Drain:
		return nil
	case node.SetTags:
		return node.TagsView{Tags: q.Set}
	case tasks.ListSchedules:
		return f.schedules(q)
	case tasks.ChangeSchedule:
		return f.changeSchedule(q)
	case tasks.List:
		return f.list(q.Query)
	case node.AppendNote:
		return node.Appended{Index: uint64(len(q.Text))}
	case probe.Target:
		return f.probe(q)
	case probe.Mesh:
		return f.mesh(q)
	}
	return f.quorum(r)
}

func (f *Node) leader() cluster.LeaderView {
	return cluster.LeaderView{
		ID: 2, Name: "b", Addr: netip.MustParseAddrPort("127.0.0.1:7002"), Term: 4,
		Confirmed: true, Age: 1500 * time.Millisecond, Self: f.mode == "leads",
	}
}

func (f *Node) members() status.MembersView {
	if n := f.crowd(); n > 0 {
		return crowdMembers(n)
	}
	v := status.MembersView{Cluster: cluster.Info{ID: core.ClusterID{0xab}, Name: "lab"}}
	add := func(id core.NodeID, name string, believed core.Status, agreed, role string) *status.MemberView {
		v.Members = append(v.Members, status.MemberView{
			ID: id, Name: name, Addr: netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), 7000+uint16(id)),
			Status: believed, Agreed: agreed, Role: role, RTT: -1, Version: "0.1.0", Instance: 1, Since: instant,
		})
		return &v.Members[len(v.Members)-1]
	}
	self := add(1, "a", core.Alive, "up", "voter")
	self.Self, self.Loaded, self.Applied, self.Tags = true, true, 19, map[string]string{"disk": "big", "zone": "x"}
	self.Load = core.Load{Stress: 120, Running: 1, Slots: 4}
	other := add(2, "b", core.Alive, "up", "leader")
	other.RTT, other.Tags = 1250*time.Microsecond, map[string]string{"disk": "small"}
	add(3, "c", core.Dead, "down", "voter")
	add(4, "d", core.Suspect, "", "member").Blame = "b: no ack"
	if f.mode == "hostile" {
		v.Members[0].Name, v.Members[0].Tags = "a\x1b[2J\nb", map[string]string{"\x1b]0;x\x07": "\u202e"}
	}
	return v
}

func (f *Node) status() status.View {
	v := status.View{
		ID: 1, Name: "a", Version: "0.1.0", Cluster: cluster.Info{ID: core.ClusterID{0xab}, Name: "lab"}, Detector: "swim",
		Features: status.FeaturesView{Cluster: 1, Here: 2, Holding: []string{"b (hb 0.0.9)"}}, Leader: f.leader(), Term: 4, Commit: 20, Applied: 19, Voters: []core.NodeID{1, 2, 3}, Role: "voter", Health: "degraded",
		Stress: 120, Uptime: 90 * time.Second, MembersAlive: 2, Members: 4, Unconfined: "the whole of cgroup v2 is not to be seen here",
	}
	if n := f.crowd(); n > 0 {
		return crowdStatus(v, n)
	}
	return v
}

// submit knows the same key again, as the ledger does.
func (f *Node) submit(q tasks.Submit) any {
	for _, t := range f.tasks {
		if q.Spec.Key != "" && t.Spec.Key == q.Spec.Key {
			var id core.TaskID
			copy(id[:], t.Id)
			return tasks.Submitted{Task: id, Index: t.Index, Node: 2, Name: "b"}
		}
	}
	f.tasks[q.Task] = TaskOf(q)
	out := tasks.Submitted{Task: q.Task, Index: 30, Node: 2, Name: "b"}
	if f.mode == "all-down" {
		out.Node = 0
	}
	return out
}

// TaskOf returns the task that q submits, in the state that its words choose.
func TaskOf(q tasks.Submit) *wire.Task {
	t := &wire.Task{
		Id: q.Task[:], Spec: q.Spec, Status: "assigned", Index: 30, SubmittedNanos: instant,
		Attempts: []*wire.Attempt{{N: 1, Fence: 30 << 20, Node: 2}},
	}
	word := func(i int) string {
		if i < len(q.Spec.Argv) {
			return q.Spec.Argv[i]
		}
		return ""
	}
	if word(0) == "wait" {
		t.Status, t.Attempts = ledger.Queued, nil
	}
	if word(0) != "outcome" {
		return t
	}
	exit, _ := strconv.Atoi(word(2))
	sig, _ := strconv.Atoi(word(3))
	t.Status, t.EndedNanos = word(1), instant+2e9
	if t.Status == "unknown" {
		t.Reason = "its member was lost"
		return t
	}
	t.Result = &wire.Result{
		Exit: int32(exit), Signal: int32(sig), Error: word(4), StartedNanos: instant + 1e6, EndedNanos: instant + 2e9,
		StdoutTail: []byte("out\n"), StderrTail: []byte("err\n"), CpuNanos: 2e6, MaxRssBytes: 1 << 20,
	}
	t.Attempts[0].Result, t.Attempts[0].Outcome = t.Result, "ended"
	return t
}

func (f *Node) task(id core.TaskID) any {
	if t := f.tasks[id]; t != nil {
		return t
	}
	return Unheard(id)
}

func (f *Node) cancel(id core.TaskID) any {
	t := f.tasks[id]
	if t == nil {
		return Unheard(id)
	}
	if t.EndedNanos == 0 {
		t.Status = "cancelling"
		if word := t.Spec.Argv[0]; word == "forever" || word == "wait" {
			t.Status, t.EndedNanos, t.Result = "cancelled", instant+3e9, &wire.Result{Signal: 15, Cancelled: true}
		}
		f.changed()
	}
	return t
}

func explained() *wire.Explained {
	return &wire.Explained{Leading: true, Choice: 2, DemandNanos: 2e9, Candidates: []*wire.Candidate{
		{Node: 1, Name: "a", Slots: 4, Busy: 4, Known: true, OthersPermille: 250, Slowness: 1, CompletionNanos: 3e9, Why: "4 of 4 slots taken"},
		{Node: 2, Name: "b", Slots: 2, Busy: 1, Known: true, Slowness: 1.5, CompletionNanos: 3e9, Cost: 1},
		{Node: 3, Name: "c", Slowness: 1, Why: "down"},
	}}
}

// list is always the same, whatever was submitted.
func (f *Node) list(q ledger.Query) tasks.ListView {
	var v tasks.ListView
	add := func(n byte, q *wire.Spec) *wire.Task {
		t := TaskOf(tasks.Submit{Task: core.MintTaskID(instant/1_000_000, [10]byte{n}), Spec: q})
		v.Tasks = append(v.Tasks, t)
		return t
	}
	add(1, &wire.Spec{Name: "backup", Argv: []string{"outcome", "failed", "7"}, Key: "nightly"})
	queued := add(2, &wire.Spec{Name: "sh", Argv: []string{"sh", "-c", "echo 'it''s'"}})
	queued.Status, queued.Attempts = "queued", nil
	v.Tasks = slices.DeleteFunc(v.Tasks, func(t *wire.Task) bool {
		return len(q.Status) > 0 && !slices.Contains(q.Status, t.Status) || q.Name != "" && t.Spec.Name != q.Name ||
			q.Schedule != "" && t.Schedule != q.Schedule || t.SubmittedNanos < q.Since || len(q.Nodes) > 0 && (len(t.Attempts) == 0 || !slices.Contains(q.Nodes, core.NodeID(t.Attempts[0].Node)))
	})
	if len(v.Tasks) > 1 && f.mode == "paged" { // one a page
		at := min(int(q.After.Order), 1)
		v.Tasks, v.Next, v.More = v.Tasks[at:at+1], ledger.Cursor{Order: 1}, at == 0
	}
	return v
}

func (f *Node) output(out chan<- node.Reply) {
	first := tasks.Output{Attempt: 1, Stream: 1, Data: []byte("out\n")}
	if f.mode == "forgets-output" {
		first.At = 1000
	}
	out <- node.Reply{Body: first}
	out <- node.Reply{Body: tasks.Output{Attempt: 1, Stream: 2, Data: []byte("err\n")}}
}

// follow answers when the task has ended.
func (f *Node) follow(ctx context.Context, id core.TaskID, out chan<- node.Reply, output bool) {
	if output {
		f.output(out)
	}
	for {
		f.mutex.Lock()
		t, news := f.tasks[id], f.news
		ended := t != nil && t.EndedNanos != 0
		f.mutex.Unlock()
		switch {
		case t == nil:
			out <- node.Reply{Body: Unheard(id), Last: true}
			return
		case ended:
			out <- node.Reply{Body: t, Last: true}
			return
		}
		select {
		case <-news:
		case <-ctx.Done():
			return
		}
	}
}

func (f *Node) events(q status.FollowEvents, out chan<- node.Reply) {
	all := []node.Record{
		{Cursor: 1, Wall: instant, Kind: "member-alive", Subject: "b", Detail: "first heard of"},
		{Cursor: 2, Wall: instant + 1e9, Kind: "leader", Subject: "b", Detail: "term 4"},
		{Cursor: 3, Wall: instant + 2e9, Kind: "gap"},
	}
	if n := f.crowd(); n > 0 {
		all = crowdEvents(n)
	}
	for _, r := range all {
		if r.Cursor > q.Since && !q.FromNow {
			out <- node.Reply{Body: r}
		}
	}
	if !q.Follow {
		out <- node.Reply{Last: true}
	}
}

// chatter goes on until nobody listens.
func chatter(ctx context.Context, out chan<- node.Reply) {
	for cursor := uint64(1); ; cursor++ {
		select {
		case out <- node.Reply{Body: node.Record{Cursor: cursor, Wall: instant, Kind: "health", Subject: "a"}}:
		case <-ctx.Done():
			return
		}
	}
}

func (f *Node) log(q status.FollowLog, out chan<- node.Reply) {
	if n := f.crowd(); n > 0 {
		out <- node.Reply{Body: crowdLog(n)}
		out <- node.Reply{Last: true}
		return
	}
	for _, r := range []status.LogRecord{
		{Index: 1, Term: 1, Kind: "empty", Text: "a leader begins its term"},
		{Index: 2, Term: 1, Wall: instant, Kind: "commands", Text: "note: hi\nthere", Commands: []*wire.Command{
			{Proposer: 1, Body: &wire.Command_Note{Note: &wire.Note{Text: []byte("hi\nthere")}}},
		}},
	} {
		if r.Index >= q.From {
			out <- node.Reply{Body: r}
		}
	}
	if !q.Follow {
		out <- node.Reply{Last: true}
	}
}
