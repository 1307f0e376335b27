package control

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"hb/core"
	"hb/core/client"
	"hb/core/consensus/fsm"
	"hb/core/node"
	"hb/core/node/cluster"
	"hb/core/node/keys"
	"hb/core/node/lifecycle"
	"hb/core/node/locks"
	"hb/core/node/probe"
	"hb/core/node/replicas"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/node/work"
	"hb/core/wire"
	"hb/netutil/nettest"
)

// backend is a node that answers each request as a function says; nil means
// that it never does, and a reply without Last that it ends there.
type backend func(node.Request) []node.Reply

func (b backend) Ask(ctx context.Context, r node.Request) <-chan node.Reply {
	replies := b(r)
	if replies == nil {
		return make(chan node.Reply)
	}
	out := make(chan node.Reply, len(replies))
	for _, reply := range replies {
		out <- reply
	}
	close(out)
	return out
}

// last is one whole answer.
func last(body any) []node.Reply { return []node.Reply{{Body: body, Last: true}} }

// adminServer is NewServer for callers who may do everything.
func adminServer(b Backend) http.Handler {
	inner := NewServer(b)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		inner.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, Caller{Right: Admin})))
	})
}

// serve puts a handler behind a new socket and gives its path.
func serve(t *testing.T, h http.Handler) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: h, ErrorLog: nil}
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return path
}

// connect puts a handler behind connections in memory, and returns a client for it. Within
// synctest.Test, all timeouts and pauses then pass in virtual time.
func connect(t *testing.T, h http.Handler) *client.Client {
	l := nettest.ListenInMemory()
	var open sync.WaitGroup
	s := &http.Server{Handler: h, ConnState: func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			open.Add(1)
		case http.StateClosed, http.StateHijacked:
			open.Done()
		}
	}}
	go s.Serve(l)
	c := client.New()
	c.Dial = l.Dial
	t.Cleanup(func() {
		s.Close()
		c.Close()
		open.Wait() // net/http lingers after a body that it has not read
	})
	return c
}

// raw makes a request as curl would, and gives status and body.
func raw(t *testing.T, b backend, method, path, body string) (int, string) {
	t.Helper()
	c := connect(t, adminServer(b))
	req, err := http.NewRequestWithContext(soon(t), method, "http://hb"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return c.Connect() }
	resp, err := (&http.Transport{DialContext: dial, DisableCompression: true}).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(got)
}

// soon is a context that no test should see the end of.
func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

const noon = 1_700_000_000_123_456_789 // a time of day, Unix nanoseconds

func exampleTask() *wire.Task {
	id := core.MintTaskID(noon/1_000_000, [10]byte{1, 2, 3})
	result := &wire.Result{
		Exit: 7, StartedNanos: noon + 1e6, EndedNanos: noon + 2e9, StdoutTail: []byte("out\n"), StderrTail: []byte("bad \xff\n"),
		Truncated: true, CpuNanos: 15e5, MaxRssBytes: 4 << 20,
	}
	return &wire.Task{
		Id: id[:], Status: "failed", Index: 12, Final: 16 << 20, SubmittedNanos: noon, EndedNanos: noon + 2e9, Result: result,
		Spec: &wire.Spec{Name: "sh", Argv: []string{"sh", "-c", "exit 7"}, Key: "k", Retries: 1, TimeLimitNanos: 15e8, Env: []string{"A=b"}},
		Attempts: []*wire.Attempt{
			{N: 1, Fence: 12 << 20, Node: 2, Outcome: "requeued"},
			{N: 2, Fence: 15<<20 + 1, Node: 99, Outcome: "ended", Result: result},
		},
	}
}

// example answers every request with something that fills its shape.
func example(r node.Request) []node.Reply {
	leader := cluster.LeaderView{ID: 2, Name: "b", Addr: netip.MustParseAddrPort("127.0.0.1:7002"), Term: 4, Confirmed: true}
	switch q := r.(type) {
	case status.GetMembers:
		return last(status.MembersView{
			Cluster: cluster.Info{ID: core.ClusterID{1, 2}, Name: "lab"},
			Members: []status.MemberView{
				{
					ID: 1, Name: "a", Addr: netip.MustParseAddrPort("127.0.0.1:7001"), Status: core.Alive, Agreed: "up", Role: "voter", Self: true,
					Load: core.Load{Stress: 10, Running: 1, Slots: 4}, Loaded: true, RTT: 1500 * time.Microsecond, Applied: 9,
					Version: "0.1.0", Tags: map[string]string{"disk": "big"}, Instance: 3, Since: noon,
				},
				{ID: 2, Name: "b", Status: core.Suspect, Role: "leader", RTT: -1, Blame: "a: no ack"},
			},
		})
	case status.GetLeader:
		if q.Stale {
			return last(cluster.LeaderView{})
		}
		return last(leader)
	case tasks.ListSchedules:
		return last(tasks.SchedulesView{})
	case replicas.List:
		return last([]fsm.Status{{Summary: fsm.Summary{Name: "x"}}})
	case replicas.Next:
		return last(fsm.Page{})
	case replicas.Change:
		return last(replicas.Changed{})
	case values.Get:
		return last(values.View{})
	case locks.List:
		return last(locks.ListView{Locks: []*wire.Lock{{Name: "db", Sessions: []*wire.LockSession{
			{Session: make([]byte, 16), Node: 1, Fence: 7 << 20, SinceNanos: noon},
			{Session: bytes.Repeat([]byte{0xab}, 16), Node: 2, SinceNanos: noon + 1e9},
		}}}})
	case locks.Renew:
		return last(locks.View{Held: true, Fence: 7 << 20, Until: 1e12, Left: 9500 * time.Millisecond})
	case locks.Hold:
		return []node.Reply{
			{Body: locks.View{}},
			{Body: locks.View{Held: true, Fence: 7 << 20, Until: 1e12, Left: 9500 * time.Millisecond}},
			{Last: true},
		}
	case lifecycle.TransferLeader:
		return last(leader)
	case status.Get:
		return last(status.View{
			ID: 1, Name: "a", Version: "0.1.0", Cluster: cluster.Info{ID: core.ClusterID{1, 2}, Name: "lab"}, Features: status.FeaturesView{Cluster: 1, Here: 2, Holding: []string{"b (hb 0.1.0)"}}, Detector: "swim", Leader: leader,
			Term: 4, Commit: 20, Applied: 19, Voters: []core.NodeID{1, 2, 77}, Role: "voter", Health: "healthy", Stress: 12,
			Uptime: 90 * time.Second, MembersAlive: 3, Members: 4,
		})
	case tasks.Submit:
		return last(tasks.Submitted{Task: q.Task, Index: 30, Node: 2, Name: "b"})
	case tasks.Get, tasks.Delete, tasks.Wait, tasks.Cancel:
		return last(exampleTask())
	case tasks.ListRetries:
		return last(tasks.ListView{})
	case tasks.List:
		queued := core.MintTaskID(noon/1_000_000, [10]byte{9})
		return last(tasks.ListView{Tasks: []*wire.Task{exampleTask(), {Id: queued[:], Status: "queued", Spec: &wire.Spec{Name: "true", Argv: []string{"true"}}, SubmittedNanos: noon}}})
	case node.AppendNote:
		return last(node.Appended{Index: 41})
	case probe.Target:
		return last(probe.View{UDP: probe.Reach{OK: true, RTT: time.Millisecond}, TCP: probe.Reach{Error: "refused"}, Via: []probe.Reach{{Node: "b", OK: true, RTT: time.Second}, {Node: "c"}}})
	case probe.Mesh:
		return last(probe.MeshView{
			Members: []probe.MeshMember{{ID: 1, Name: "a", Self: true, Answered: true}, {ID: 2, Name: "b"}},
			Pairs:   []probe.MeshPair{{From: 1, To: 2, Known: true, Arrives: true, RTT: time.Millisecond, Status: core.Alive}, {From: 2, To: 1, RTT: -1}},
		})
	case status.Await, lifecycle.Leave, node.Forget:
		return last(nil)
	case status.GetVoters:
		return last(status.VotersView{Target: 3, Voting: 1, Members: []status.VoterView{{ID: 1, Name: "a", Role: "voter", Vote: "auto"}}})
	case node.SetVoters, node.SetVote:
		return last(status.VotersView{Target: 5, Voting: 2, Leader: 2, Known: true, Settled: true, Members: []status.VoterView{
			{ID: 2, Name: "b", Role: "leader", State: "up", Status: core.Alive, Vote: "promoted", Match: 20, Applied: 19, Zone: "x", Since: noon, Why: "promoted"},
		}})
	case keys.Get:
		return last(keys.View{
			Keys: []keys.Key{
				{Generation: 2, State: "current", Index: 40, SinceNanos: noon, Members: 2, Why: "a member was forgotten"},
				{Generation: 1, State: "accepted", Index: 2, SinceNanos: noon - 1e9, Why: "the cluster begins"},
			},
			Missing: []keys.Member{{ID: 3, Name: "c"}},
		})
	case keys.Rotate:
		return last(keys.View{Keys: []keys.Key{{Generation: 3, State: "current", Index: 41, SinceNanos: noon, Members: 3, Why: "asked for"}}})
	case work.GetLoad:
		return last(work.LoadView{Minutes: []work.MinuteView{
			{Wall: noon - 60e9, Queued: 3, Members: []work.MinuteLoad{{ID: 1, Stress: 900, Running: 4}}},
			{Wall: noon, Members: []work.MinuteLoad{{ID: 1, Stress: 10}, {ID: 2, Running: 1}, {ID: 99, Stress: 5}}},
		}})
	case status.GetPositions:
		return last(status.PositionsView{Commit: 20, Members: []status.PositionView{
			{ID: 2, Name: "b", Role: "leader", Status: core.Alive, OK: true, Term: 4, Commit: 20, Applied: 18, First: 2, Last: 21, Snapshot: 1, Match: 21},
			{ID: 1, Name: "a", Role: "member", Status: core.Dead, Self: true},
		}})
	case tasks.FollowOutput:
		return []node.Reply{
			{Body: tasks.Output{Attempt: 1, Stream: 1, Data: []byte("one\n")}},
			{Body: tasks.Output{Attempt: 1, Stream: 2, Data: []byte("two\n")}},
			{Body: tasks.Output{Attempt: 2, Stream: 1, Data: []byte("three\n")}},
			{Body: exampleTask(), Last: true},
		}
	case status.FollowEvents:
		return []node.Reply{
			{Body: node.Record{Cursor: 5, Wall: noon, Kind: "leader", Subject: "b", Detail: "term 4"}},
			{Body: node.Record{Cursor: 6, Wall: noon, Kind: "member-alive", Subject: "c"}},
			{Last: true},
		}
	case status.FollowLog:
		task := exampleTask().Id
		return []node.Reply{
			{Body: status.LogRecord{Index: 1, Term: 1, Kind: "empty", Text: "a new term"}},
			{Body: status.LogRecord{Index: 2, Term: 1, Wall: noon, Kind: "commands", Text: "submit, note", Commands: []*wire.Command{
				{Proposer: 1, Body: &wire.Command_Submit{Submit: &wire.Submit{Task: task}}},
				{Proposer: 99, Body: &wire.Command_Finish{Finish: &wire.Finish{Task: task}}},
				{Body: &wire.Command_Note{Note: &wire.Note{Text: []byte("hello")}}},
				{},
			}}},
			{Last: true},
		}
	}
	return last(core.Faultf(core.CodeInternal, "no example of %T", r))
}
