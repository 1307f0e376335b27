package cluster_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hb/commands/apptest"
	"hb/commands/fakenode"
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/node"
	"hb/core/node/cluster"
	"hb/core/node/locks"
	"hb/core/node/probe"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/work"
	"hb/core/wire"
)

// scene is a node of a made-up cluster, as somebody may find it who looks at the page.
type scene struct {
	members int
	worker  bool // the last member is one, with markup in a tag
	tasks   int
	failing int           // further schedules, which have failed
	trouble bool          // members dead or suspected, no leader, a queue that does not move
	name    string        // of the first member and of the newest task's command; empty: an ordinary one
	founded time.Duration // if not 0, the only event is an election so long ago

	version string // of the hb that is tested: another one on the node would be pointed out
	now     time.Time
	view    status.MembersView
	list    []*wire.Task
	right   *atomic.Uint32 // a control.Right, if more than Read
	server  *http.Server
}

// serveScene gives the socket of such a node.
func serveScene(t *testing.T, s *scene) string {
	t.Helper()
	hb := exec.Command(apptest.Program(), "version", "-o", "plain")
	hb.Args[0] = "hb" // else the tests would run themselves
	version, err := hb.Output()
	if err != nil {
		t.Fatal(err)
	}
	s.version, s.now = strings.TrimSpace(string(version)), time.Now()
	s.gather()
	s.submit()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: control.NewServer(s)}
	s.server, s.right = server, new(atomic.Uint32)
	go server.Serve(control.Limit(server, l, 1000, func(net.Conn) control.Caller {
		return control.Caller{Right: max(control.Read, control.Right(s.right.Load())), Output: true}
	}))
	t.Cleanup(func() { server.Close() })
	return socket
}

func (s *scene) ago(d time.Duration) int64 { return s.now.Add(-d).UnixNano() }

// gather makes the members.
func (s *scene) gather() {
	random := rand.New(rand.NewPCG(1, 2))
	s.view.Cluster = cluster.Info{ID: core.ClusterID{0xab}, Name: "lab"}
	for i := range s.members {
		m := status.MemberView{
			ID: core.NodeID(i + 1), Name: fmt.Sprintf("web%d", i+1), Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 7117),
			Status: core.Alive, Agreed: "up", Role: "member", Self: i == 0, Loaded: true, Applied: 5000, Version: s.version, Since: s.ago(9 * time.Hour),
			Load: core.Load{Stress: uint16(random.IntN(400)), Running: uint16(random.IntN(6)), Slots: 8}, RTT: time.Duration(200+random.IntN(900)) * time.Microsecond,
			Tags:  map[string]string{"zone": string(rune('a' + i%3))},
			Offer: &wire.Offer{Has: []*wire.Amount{{Name: wire.Processors, Amount: 8000}, {Name: wire.Memory, Amount: 32 << 30}}},
		}
		if i < 5 {
			m.Role = "voter"
		}
		if i == min(1, s.members-1) {
			m.Role = "leader"
		}
		if s.worker && i == s.members-1 {
			m.Role, m.Pool, m.Tags = "worker", "spot", map[string]string{"a": "<img src=x>"}
		}
		s.view.Members = append(s.view.Members, m)
	}
	if s.name != "" {
		s.view.Members[0].Name = s.name
	}
	if !s.trouble {
		return
	}
	for i, m := range s.view.Members {
		switch {
		case i == 1 || i == 2 || i == 3:
			m.Status, m.Agreed, m.Since, m.Blame = core.Dead, "up", s.ago(4*time.Minute), "no answer to web1"
		case i == 7:
			m.Status, m.Since, m.Blame = core.Suspect, s.ago(3*time.Second), "web1, web5: no answer"
		case i == 8:
			m.Load.Slots = 0
		case i == 9:
			m.Load.Stress = 970
		}
		if m.Role == "leader" {
			m.Role = "voter"
		}
		s.view.Members[i] = m
	}
}

// submit makes the tasks.
func (s *scene) submit() {
	commands := [][]string{{"make", "-j8", "test"}, {"pg_dump", "--format=custom", "shop"}, {"rsync", "-a", "/srv/media/", "store:/srv/media/"}, {"python3", "train.py", "--epochs", "40"}}
	for i := range s.tasks {
		at := time.Duration(s.tasks-i) * 11 * time.Second
		argv := commands[i%len(commands)]
		t := fakenode.TaskOf(tasks.Submit{Task: core.MintTaskID(s.now.Add(-at).UnixMilli(), [10]byte{byte(i), byte(i >> 8)}), Spec: &wire.Spec{Name: argv[0], Argv: argv}})
		t.SubmittedNanos, t.Attempts[0].Node = s.ago(at), uint64(i%max(1, s.members)+1)
		switch {
		case s.trouble && i%3 != 0:
			t.Status, t.Attempts = ledger.Queued, nil
		case i >= s.tasks-4: // they run
		default:
			t.Result = &wire.Result{StartedNanos: s.ago(at), EndedNanos: s.ago(at - 8*time.Second), StdoutTail: []byte("ok\n"), CpuNanos: 3e9, MaxRssBytes: 40 << 20}
			t.Status, t.EndedNanos, t.Attempts[0].Result, t.Attempts[0].Outcome = ledger.Succeeded, t.Result.EndedNanos, t.Result, "ended"
			if s.trouble && i%9 == 0 && i > s.tasks-40 {
				t.Status, t.Result.Exit = ledger.Failed, 2
			}
		}
		s.list = append(s.list, t)
	}
	if s.name != "" {
		s.list[len(s.list)-1].Spec.Argv = []string{s.name}
	}
}

// Ask answers as a node would.
func (s *scene) Ask(ctx context.Context, r node.Request) <-chan node.Reply {
	out := make(chan node.Reply, 300)
	last := func(body any) { out <- node.Reply{Body: body, Last: true} }
	switch q := r.(type) {
	case status.GetMembers:
		last(s.view)
	case status.Get:
		last(s.status())
	case work.GetLoad:
		last(s.load())
	case status.FollowEvents:
		for _, e := range s.events() {
			if e.Cursor > q.Since {
				out <- node.Reply{Body: e}
			}
		}
		last(nil)
	case tasks.List:
		var found []*wire.Task
		for _, t := range slices.Backward(s.list) {
			if len(q.Status) > 0 && !slices.Contains(q.Status, t.Status) || len(q.Nodes) > 0 && (len(t.Attempts) == 0 || !slices.Contains(q.Nodes, core.NodeID(t.Attempts[0].Node))) {
				continue
			}
			if found = append(found, t); len(found) == q.Limit && q.Newest {
				break
			}
		}
		slices.Reverse(found)
		last(tasks.ListView{Tasks: found[:min(len(found), max(q.Limit, 1))]})
	case tasks.Get:
		if t := s.task(q.Task); t != nil {
			last(t)
		} else {
			last(fakenode.Unheard(q.Task))
		}
	case tasks.FollowOutput:
		for i := range 40 {
			out <- node.Reply{Body: tasks.Output{Attempt: 1, Stream: 1, Data: fmt.Appendf(nil, "\x1b[32mok\x1b[0m  step %d of 40 <b>&amp;\n", i+1)}}
		}
		out <- node.Reply{Body: tasks.Output{Attempt: 1, Stream: 2, Data: []byte("warning: 3 files were newer\n")}}
		if t := s.task(q.Task); t.EndedNanos != 0 {
			last(t)
		} // else it goes on
	case work.GetRuns:
		runs := work.RunsView{}
		for _, t := range s.list[max(0, len(s.list)-4):] {
			if open := ledger.OpenAttempt(t); open != nil && !s.trouble {
				runs[core.Fence(open.Fence)] = t.SubmittedNanos
			}
		}
		last(runs)
	case tasks.Explain:
		last(&wire.Explained{Waits: "there is no leader to place it"})
	case tasks.ListSchedules:
		last(tasks.SchedulesView{Schedules: s.schedules()})
	case locks.List:
		last(s.locks())
	case probe.Mesh:
		last(s.mesh())
	default:
		last(core.Faultf(core.CodeInternal, "the page asked %T", r))
	}
	return out
}

func (s *scene) task(id core.TaskID) *wire.Task {
	at := slices.IndexFunc(s.list, func(t *wire.Task) bool { return bytes.Equal(t.Id, id[:]) })
	if at < 0 {
		return nil
	}
	return s.list[at]
}

func (s *scene) status() status.View {
	v := status.View{
		ID: 1, Name: s.view.Members[0].Name, Version: s.version, Cluster: s.view.Cluster, Detector: "swim", Term: 4, Commit: 5000, Applied: 5000, Role: "voter", Health: "healthy",
		Stress: 120, Uptime: 9 * time.Hour, Members: s.members,
	}
	for _, m := range s.view.Members {
		if m.Status == core.Alive {
			v.MembersAlive++
		}
		if m.Role != "member" {
			v.Voters = append(v.Voters, m.ID)
		}
		if m.Role == "leader" {
			v.Leader = cluster.LeaderView{ID: m.ID, Name: m.Name, Term: 4, Self: m.Self}
		}
	}
	for _, t := range s.list {
		switch t.Status {
		case ledger.Queued:
			v.Work.Queued++
		case ledger.Assigned:
			v.Work.Granted++
		}
	}
	if s.worker {
		v.Wall, v.Pools = s.ago(0), []ledger.Demand{{Pool: "spot", Waiting: 7, Running: 2, Oldest: s.ago(5 * time.Minute)}}
	}
	if s.trouble {
		v.Health, v.NoLeaderReason, v.NoLeaderHint = "no-quorum", "3 of 5 voters are dead: web2, web3, web4", "start hb on two of them: systemctl start hb.service"
	}
	return v
}

func (s *scene) load() work.LoadView {
	random := rand.New(rand.NewPCG(3, 4))
	var v work.LoadView
	for minute := range 60 {
		m := work.MinuteView{Wall: s.ago(time.Duration(59-minute) * time.Minute)}
		if s.trouble && minute > 55 {
			m.Queued = (minute - 55) * s.tasks / 6
		}
		for i, one := range s.view.Members {
			if s.trouble && one.Status == core.Dead && minute > 55 {
				continue
			}
			stress := 100 + 20*(i%7) + random.IntN(120)
			if minute > 20 && minute < 32 {
				stress += 300
			}
			m.Members = append(m.Members, work.MinuteLoad{ID: one.ID, Stress: uint16(min(1000, stress)), Running: uint16(stress / 120)})
		}
		v.Minutes = append(v.Minutes, m)
	}
	return v
}

func (s *scene) events() (list []node.Record) {
	add := func(ago time.Duration, kind, subject, detail string) {
		list = append(list, node.Record{Cursor: uint64(len(list) + 1), Wall: s.ago(ago), Kind: kind, Subject: subject, Detail: detail})
	}
	if s.founded > 0 {
		add(s.founded, "leader", "web1", "term 2")
		return list
	}
	add(9*time.Hour, "leader", "web2", "term 4")
	for i, m := range s.view.Members[:min(20, s.members)] {
		add(9*time.Hour-time.Duration(i)*time.Second, "agreed-up", m.Name, "")
	}
	if s.members >= 3 {
		add(8*time.Hour, "lock-acquired", "web", "on web3, with 10.0.0.200/24@eth0")
		add(5*time.Hour+3*time.Second, "agreed-down", "web3", "crash")
		add(5*time.Hour+time.Second, "lock-lost", "web", "on web3: the lease has expired")
		add(5*time.Hour, "lock-acquired", "web", "on web1, with 10.0.0.200/24@eth0")
		add(4*time.Hour, "agreed-up", "web3", "instance 2 at 10.0.0.3:7117")
	}
	add(40*time.Minute, "schedule-fired", "nightly", "")
	if s.trouble {
		add(39*time.Minute, "schedule-failed", "nightly", "failed: exit 2")
		for _, name := range []string{"web2", "web3", "web4"} {
			add(4*time.Minute+2*time.Second, "member-suspect", name, "no answer to web1")
			add(4*time.Minute, "member-dead", name, "no answer to web1")
		}
		add(4*time.Minute, "health", "web1", "no-quorum")
	}
	return list
}

func (s *scene) schedules() []*wire.Schedule {
	if len(s.list) == 0 {
		return nil
	}
	task := s.list[0]
	status := ledger.Succeeded
	if s.trouble {
		status = ledger.Failed
	}
	sched := func(name, cron string, argv ...string) *wire.Schedule {
		return &wire.Schedule{Name: name, Cron: cron, Overlap: "skip", CatchUp: "once", Spec: &wire.Spec{Name: argv[0], Argv: argv}, Reading: 1, Fired: 9, FiredNanos: s.ago(40 * time.Minute), Task: task.Id, Ended: &wire.LastEnd{Task: task.Id, Status: ledger.Succeeded, Nanos: s.ago(39 * time.Minute)}}
	}
	nightly := sched("nightly", "30 2 * * *", "backup", "--all")
	nightly.Ended.Status = status
	for day := range ledger.KeepRuns {
		run := &wire.LastEnd{Task: task.Id, Status: ledger.Succeeded, Nanos: s.ago(time.Duration(ledger.KeepRuns-1-day)*24*time.Hour + 39*time.Minute), Member: "web1", TookNanos: 95e9}
		if day == 6 || day == ledger.KeepRuns-1 {
			run.Status = status
		}
		nightly.Runs = append(nightly.Runs, run)
	}
	all := []*wire.Schedule{sched("certificates", "@daily", "renew"), nightly, sched("metrics", "*/5 * * * *", "push-metrics")}
	for n := range s.failing {
		sc := sched(fmt.Sprint("report", n), "@daily", "report")
		sc.Ended.Status = ledger.Failed
		all = append(all, sc)
	}
	return all
}

func (s *scene) locks() locks.ListView {
	if s.members < 3 {
		return locks.ListView{}
	}
	service := &wire.LockService{Addresses: []string{"10.0.0.200/24@eth0"}}
	return locks.ListView{Locks: []*wire.Lock{{Name: "web", Sessions: []*wire.LockSession{
		{Node: 1, Fence: 7, SinceNanos: s.ago(5 * time.Hour), Service: service}, {Node: 2, Service: service},
	}}}}
}

func (s *scene) mesh() probe.MeshView {
	var v probe.MeshView
	for _, m := range s.view.Members {
		v.Members = append(v.Members, probe.MeshMember{ID: m.ID, Name: m.Name, Self: m.Self, Answered: m.Status == core.Alive})
	}
	random := rand.New(rand.NewPCG(5, 6))
	for _, from := range s.view.Members {
		for _, to := range s.view.Members {
			if from.ID == to.ID {
				continue
			}
			p := probe.MeshPair{From: from.ID, To: to.ID, Known: true, Arrives: from.Status == core.Alive && to.Status == core.Alive, RTT: -1, Status: to.Status}
			if p.Arrives {
				p.RTT = time.Duration(150+random.IntN(2500)) * time.Microsecond
			}
			v.Pairs = append(v.Pairs, p)
		}
	}
	return v
}
