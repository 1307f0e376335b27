package node

import (
	"context"
	"encoding/binary"
	"fmt"
	"runtime"
	"runtime/pprof"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/node/commit"
	"hb/core/node/locks"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/node/workers"
	"hb/core/wire"
)

// These sizes are those of hb-limits(7). The queue leaves room for a run of each schedule.
const (
	fullArrays    = 10
	fullArraySize = 9_800
	fullSchedules = 1_000
	fullLocks     = 10_000
	fullValues    = 100_000 // small ones, since their number costs more than their size
	firstWorker   = 1_000   // its ID
	lockHolder    = 2       // the ID of the member whose clients hold the locks
)

// A fullNode is an only voter whose ledger is filled to the limits.
type fullNode struct {
	*solo
	b       *testing.B
	workers int
}

// numbered returns size bytes that differ for each n.
func numbered(n, size int) []byte {
	b := make([]byte, size)
	binary.BigEndian.PutUint64(b, uint64(n+1)<<16)
	return b
}

func arrayID(n int) core.TaskID { return core.MintTaskID(int64(n+1), [10]byte{byte(n + 1)}) }

// commit commits count commands, and fails if the ledger refuses one.
func (f *fullNode) commit(count int, command func(i int) *wire.Command) {
	const batch = 256
	open := 0
	for i := range count {
		c := command(i)
		open++
		f.n.commit.Decide(c, func(r commit.Result) {
			open--
			if r.Verdict != nil {
				f.b.Fatalf("command %d, a %T, is refused: %v", i, c.Body, r.Verdict)
			}
		})
		if open == batch || i == count-1 {
			f.tell(Tick{})
			f.until("committed", func() bool { return open == 0 })
		}
	}
}

func newFullNode(b *testing.B, workerCount int) *fullNode {
	s, _ := chartered(b, 90*24*time.Hour)
	f := &fullNode{solo: s, b: b, workers: workerCount}
	f.pass(time.Second)
	f.n.work.Deposed() // it would place tasks, and slow the filling down
	f.addWorkers()
	f.commit(fullValues, func(i int) *wire.Command {
		value := &wire.SetValue{Key: fmt.Sprintf("key/%06d", i), Value: numbered(i, 16)}
		return &wire.Command{Body: &wire.Command_SetValue{SetValue: value}}
	})
	f.commit(fullSchedules, func(i int) *wire.Command {
		spec := &wire.Spec{Name: fmt.Sprint("job", i), Argv: []string{"true"}}
		sc := &wire.Schedule{Name: spec.Name, Cron: "* * * * *", Zone: "UTC", Overlap: ledger.OverlapSkip, CatchUp: ledger.CatchUpOnce, Spec: spec}
		return &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}}
	})
	f.commit(fullArrays, f.array)
	running := f.n.ledger.QueuedTasks()
	f.commit(f.workers, func(i int) *wire.Command {
		assign := &wire.Assign{Task: running[i].Id, Attempt: 1, Node: uint64(firstWorker + i), Instance: 1}
		return &wire.Command{Body: &wire.Command_Assign{Assign: assign}}
	})
	f.addLocks()
	return f
}

func (f *fullNode) array(i int) *wire.Command {
	id := arrayID(i)
	spec := &wire.Spec{Name: "sleep", Argv: []string{"sleep", "999"}, Array: fullArraySize, By: "root"}
	return &wire.Command{Admin: true, Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: spec}}}
}

func admitWith(token string, id int) *wire.Command {
	admit := &wire.Admit{
		Token: []byte(token), Hash: bytesOf(9), Node: uint64(id), Name: fmt.Sprint("m", id),
		SignKey: numbered(id, 32), WrapKey: numbered(id, 32),
	}
	return &wire.Command{Body: &wire.Command_Admit{Admit: admit}}
}

func (f *fullNode) addWorkers() {
	const tokenID = "fleet"
	f.commit(1, func(int) *wire.Command {
		token := &wire.CreateToken{Id: []byte(tokenID), Hash: bytesOf(9), TtlNanos: int64(time.Hour), Worker: &wire.WorkerRights{Pool: "p", AnyTask: true}}
		return &wire.Command{Body: &wire.Command_CreateToken{CreateToken: token}}
	})
	f.commit(f.workers, func(i int) *wire.Command { return admitWith(tokenID, firstWorker+i) })
	f.greet()
}

func (f *fullNode) addLocks() {
	f.commit(1, func(int) *wire.Command { return admitWith("token", lockHolder) })
	f.commit(1, func(int) *wire.Command {
		row := &wire.Row{Id: lockHolder, Name: fmt.Sprint("m", lockHolder), Addr: "10.0.0.2:7117", Instance: 1, Features: uint32(core.FeaturesNow)}
		return &wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{row}}}}
	})
	f.commit(fullLocks, func(i int) *wire.Command {
		acquire := &wire.AcquireLock{Name: fmt.Sprint("lock", i), Session: numbered(i, 16), Node: lockHolder}
		return &wire.Command{Body: &wire.Command_AcquireLock{AcquireLock: acquire}}
	})
}

// greet has each worker send a heartbeat, and report its task as running.
func (f *fullNode) greet() {
	for id := firstWorker; id < firstWorker+f.workers; id++ {
		profile := &wire.WorkerProfile{Features: uint32(core.FeaturesNow), Offer: &wire.Offer{Free: true}}
		hello := &wire.WorkerHello{Revision: 1, Profile: profile, Load: &wire.WorkerLoad{Slots: 1}}
		f.fromWorker(id, &wire.Envelope{Body: &wire.Envelope_WorkerHello{WorkerHello: hello}})
		for _, t := range f.n.ledger.OpenOn(core.NodeID(id)) {
			fences := []uint64{ledger.OpenAttempt(t).Fence}
			running := &wire.Running{Fences: fences, Begun: fences, BegunNanos: []int64{0}}
			f.fromWorker(id, &wire.Envelope{Body: &wire.Envelope_Running{Running: running}})
		}
	}
}

func (f *fullNode) fromWorker(id int, e *wire.Envelope) {
	e.Instance = 1
	e.Mark = 1
	f.tell(WorkerFrame{Peer: core.NodeID(id), Key: [32]byte(numbered(id, 32)), Data: wire.EncodeEnvelope(e)})
}

func threadTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // every Linux has this clock
	return time.Duration(t.Nano())
}

// measure reports the processor time of the longest step in a scene. A profile has the scene as a label.
func (f *fullNode) measure(scene string, play func()) {
	runtime.GC() // of what earlier scenes have left
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var longest time.Duration
	f.timed = func(step func()) {
		began := threadTime()
		step()
		longest = max(longest, threadTime()-began)
	}
	pprof.Do(context.Background(), pprof.Labels("scene", scene), func(context.Context) { play() })
	f.timed = nil
	f.b.ReportMetric(longest.Seconds()*1000, scene+"-ms")
}

// request measures a request, which must succeed.
func (f *fullNode) request(scene string, q Request) {
	f.measure(scene, func() {
		if fault, failed := f.one(q).(*core.Fault); failed {
			f.b.Fatalf("%s: %v", scene, fault)
		}
	})
}

func (f *fullNode) takeOver() {
	f.timed(f.n.deposed)
	f.timed(func() { f.n.led(replog.Predecessors{}) })
	f.until("placed tasks", func() bool { return len(f.execs) > 0 })
	f.greet()
}

func (f *fullNode) measureReports() {
	queued := f.n.ledger.QueuedTasks()
	last := queued[len(queued)-1]
	f.request("status", status.Get{})
	f.request("metrics", status.GetFigures{})
	f.request("members", status.GetMembers{Workers: true})
	f.request("loads", workers.GetLoads{})
	f.request("locks", locks.List{})
	f.request("values", values.Get{})
	f.request("schedules", tasks.ListSchedules{})
	f.request("tasks", tasks.List{})
	f.request("elements", tasks.ListElements{Task: arrayID(0), Outlines: true})
	f.request("explain", tasks.Explain{Spec: last.Spec, Task: core.TaskID(last.Id)})
	f.request("problems", tasks.Explain{})
	f.request("blobs", tasks.GetBlobs{})
	f.request("retention", tasks.GetRetention{})
	f.request("snapshot", GetSnapshot{})
}

// BenchmarkLongestStep reports the longest step of a node at the limits of hb-limits(7), in
// milliseconds of processor time. Run it with -benchtime 1x.
func BenchmarkLongestStep(b *testing.B) {
	for _, workerCount := range []int{0, 1_000, ledger.MaxWorkers} {
		b.Run(fmt.Sprint("workers=", workerCount), func(b *testing.B) {
			f := newFullNode(b, workerCount)
			f.measure("takeover", f.takeOver)
			f.measure("due-schedules", func() {
				f.tell(Clock{Offset: 1_000_000*time.Hour + 2*time.Minute}) // now the tasks have waited for long, too
				f.pass(1500 * time.Millisecond)
			})
			f.measureReports()
			f.measure("cancel", func() {
				for i := range fullArrays {
					f.one(tasks.Cancel{Task: arrayID(i), Admin: true})
				}
				f.ended(&wire.Result{Cancelled: true}) // the free slot makes the leader search its queue
				f.pass(time.Second)
			})
			f.measure("submit", func() { f.commit(1, func(int) *wire.Command { return f.array(fullArrays) }) })
			f.measure("all-silent", func() { f.pass(30 * time.Second) })
		})
	}
}
