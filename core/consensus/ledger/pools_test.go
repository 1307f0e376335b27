package ledger

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

func inPool(pool string) *wire.Spec {
	return &wire.Spec{Name: "job", Argv: []string{"job"}, Pool: pool}
}

// submitAll submits tasks like spec until one is refused, and returns how many were accepted.
func (b *book) submitAll(spec *wire.Spec) int {
	b.Helper()
	for n := range 1000 {
		id := core.MintTaskID(b.now/1e6, [10]byte{1})
		if b.do(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: spec}}})[0].Verdict != nil {
			return n
		}
	}
	b.Fatal("the queue took 1000 tasks, want a refusal")
	return 0
}

// wantFull checks the shares that are used up, each as POOL:RESOURCE.
func (b *book) wantFull(want ...string) {
	b.Helper()
	var got []string
	for _, f := range (Pools{b.State}).Full() {
		got = append(got, f.Pool+":"+f.Resource)
	}
	if !slices.Equal(got, want) {
		b.Errorf("the full shares are %q, want %q", got, want)
	}
}

func TestPoolThatFillsTheQueueLeavesSharesToOthers(t *testing.T) {
	for level, want := range map[core.Features][3]int{core.FeaturesWorkers: {60, 0, 0}, core.FeaturesPoolShares: {60, 20, 30}} {
		b := pooled(t)
		b.features, b.bounds.open = level, 60
		got := [3]int{b.submitAll(inPool("gpu"))}
		b.wantFull("gpu:queue")
		got[1] = b.submitAll(inPool("spot"))
		got[2] = b.submitAll(inPool(""))
		if got != want {
			t.Errorf("level %d: gpu, spot and the members got %v tasks in, want %v", level, got, want)
		}
	}
}

func TestPoolThatFillsTheBytesOfTheQueueLeavesSharesToOthers(t *testing.T) {
	b := pooled(t)
	b.bounds.openBytes = 6000
	first := b.submitAll(inPool("gpu"))
	if got := b.submitAll(inPool("")); got < first*4/10 || got > first*6/10 {
		t.Errorf("the members got %d tasks in, want about half of %d", got, first)
	}
}

func TestTasksOfAWorkersEventsCountAgainstItsPool(t *testing.T) {
	b := pooled(t)
	b.bounds.open = 20
	for name, event := range map[string]string{"greet": "agreed-up", "after": "failed:greet"} {
		sc := &wire.Schedule{Name: name, Event: event, Overlap: OverlapAllow, CatchUp: "skip", Spec: inPool("")}
		sc.Spec.OnFailure = "alarm"
		b.yes(setSchedule(sc, false))
	}
	for i := range uint32(50) {
		b.yes(up(&wire.Row{Id: 2, Name: "w", Instance: 2 + i}))
	}
	b.runs(b.lastOf("greet"), exit(1))
	b.restart()
	for _, task := range b.QueuedTasks() {
		if task.Origin != "gpu" {
			t.Errorf("task %s of schedule %q has the origin %q, want gpu", task.Spec.Name, task.Schedule, task.Origin)
		}
	}
	b.bounds.open = 20
	b.wantFull("gpu:queue")
	if got := b.submitAll(inPool("")); got != 10 {
		t.Errorf("the members got %d tasks in, want 10", got)
	}
}

func TestPoolWithAllWorkersLeavesSharesToOthers(t *testing.T) {
	for level, want := range map[core.Features][2]int{core.FeaturesWorkers: {10, 0}, core.FeaturesPoolShares: {10, 3}} {
		b := pooled(t)
		b.features, b.bounds.workers = level, 12
		var got [2]int
		for id := uint64(10); id < 50; id++ {
			pool := id / 30
			if b.do(admitting(byte(2+pool), id, fmt.Sprint("w", id)))[0].Verdict == nil {
				got[pool]++
			}
			if id == 29 {
				b.wantFull("gpu:workers")
			}
		}
		if got != want {
			t.Errorf("level %d: gpu and spot got %v further workers, want %v", level, got, want)
		}
	}
}

func TestOffersOfAPoolAreBoundedBesideAnotherPool(t *testing.T) {
	large := func(node uint64, kib int) *wire.Command {
		return offers(node, true, &wire.Definition{Name: strings.Repeat("x", kib<<10)})
	}
	b := pooled(t)
	b.bounds.offerBytes = 100 << 10
	b.yes(admitting(2, 4, "y"))
	b.yes(coming(4, "y"))
	b.yes(large(2, 60))
	b.no(core.CodeBusy, large(4, 60))
	b.wantFull("gpu:offers")
	b.yes(large(3, 30))
	b.yes(forget(3, 1, true))
	b.yes(large(4, 60))
	b.yes(forget(2, 1, true))
	b.yes(forget(4, 1, true))
	if held := b.tasks.pools.offers; len(held) > 0 {
		t.Errorf("forgotten workers hold %v bytes of offers, want none", held)
	}
}

func TestPoolPushesOutOnlyItsOwnRowsAndTombstones(t *testing.T) {
	b := pooled(t)
	b.bounds.left = 4
	b.yes(forget(3, 1, true))
	b.yes(workerToken(9, &wire.WorkerRights{Pool: "gpu"}))
	for id := uint64(10); id < 20; id++ {
		b.yes(admitting(9, id, fmt.Sprint("w", id)))
		b.yes(coming(id, fmt.Sprint("w", id)))
		b.yes(down(directory.Left, id, 1))
	}
	for id := range uint64(directory.KeepTombstones) {
		b.directory.AddTombstone(b.features, &wire.Tombstone{Node: 100 + id, Pool: "gpu"})
	}
	_, hasRow := b.directory.Member(3)
	_, hasTombstone := b.directory.Forgotten(3)
	if !hasRow || !hasTombstone {
		t.Errorf("the other pool's worker has a row: %t, and a tombstone: %t; want both", hasRow, hasTombstone)
	}
	if rows := len(b.directory.WorkerIDs()); rows != 5 || len(b.directory.Tombstones()) != directory.KeepTombstones {
		t.Errorf("there are %d rows and %d tombstones, want 5 and %d", rows, len(b.directory.Tombstones()), directory.KeepTombstones)
	}
}

// greedy returns a pooled cluster in which each attempt of the task "job" on a worker holds 1024
// piece numbers.
func greedy(t *testing.T) *book {
	b := pooled(t)
	b.bounds.excessBytes, b.bounds.openBytes = 100<<10, 50<<10
	for node := uint64(2); node <= 3; node++ {
		b.yes(having(t, node, "x=1024", &wire.Definition{Name: "job", Need: amounts(t, "x=1024")}))
	}
	return b
}

// abuse grants a task to a worker, which ends the attempt in one of three wordy ways.
func (b *book) abuse(id core.TaskID, node uint64, way int) {
	b.Helper()
	t, _ := b.Task(id)
	text := strings.Repeat("x", 1000)
	fence := b.yes(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: id[:], Attempt: NextAttempt(t), Node: node, Instance: 1}}}).Fence
	if way%3 > 0 {
		b.yes(&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: id[:], Fence: uint64(fence), Reason: text, Unstarted: true}}})
	}
	if way%3 < 2 {
		r := &wire.Result{Lost: true, Error: text, OutputLost: text, Unlimited: []string{text}, StdoutTail: make([]byte, KeepTail)}
		b.yes(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: id[:], Fence: uint64(fence), Result: r}}})
	}
}

func TestWhatAWorkerAddsIsBoundedAndFreed(t *testing.T) {
	for node, pool := range map[uint64]string{2: "gpu", 3: ""} {
		b := greedy(t)
		before := len(b.Encode())
		b.yes(submit(1, &wire.Spec{Name: "job", Pool: pool, Array: 10}))
		most, full := 0, false
		for i := range 200 {
			element := ElementID(tid(1), uint32(1+i%10))
			b.abuse(element, node, i)
			most, full = max(most, len(b.Encode())-before), full || len(Pools{b.State}.Full()) > 0
			if b.QueueFull() {
				t.Fatalf("worker %d has filled the queue with %d attempts", node, i+1)
			}
		}
		if most < 95<<10 || most > 120<<10 || !full {
			t.Errorf("worker %d has added up to %d bytes, and was named: %t; want about 100 KiB, and true", node, most, full)
		}
		b.yes(submit(2, inPool("")))
		b.yes(forget(node, 1, true))
		b.restart()
		b.wantFull()
		if left := len(b.Encode()) - before; left > 10*freeBytes {
			t.Errorf("worker %d has left %d bytes behind, want at most %d", node, left, 10*freeBytes)
		}
		if a := b.kid(1, 1).Attempts; a[len(a)-1].Why != trimmedNote || a[len(a)-1].N != 20 {
			t.Errorf("the last attempt is %v, want number 20 with a note", a[len(a)-1])
		}
	}
}

func TestEndedElementsCountUntilTheirTaskEnds(t *testing.T) {
	b := greedy(t)
	b.yes(submit(1, &wire.Spec{Name: "job", Pool: "gpu", Array: 100}))
	for i := range uint32(99) {
		b.run(1, 1+i, 2, exit(0))
	}
	b.restart()
	if got := b.tasks.pools.excess["gpu"]; got < 50<<10 || got > 101<<10 {
		t.Errorf("the ended elements count as %d bytes, want 50 to 101 KiB", got)
	}
	b.run(1, 100, 2, exit(0))
	if got := b.tasks.pools.excess; len(got) > 0 {
		t.Errorf("after the end the pools hold %v, want nothing", got)
	}
}

func TestLongResultsOfAListAreBounded(t *testing.T) {
	b := greedy(t)
	b.yes(submit(1, &wire.Spec{Argv: []string{"true"}, Pool: "gpu", Array: 100}))
	for i := range uint32(99) {
		b.run(1, 1+i, 2, &wire.Result{Exit: 1, Error: strings.Repeat("x", 1000), OutputLost: strings.Repeat("x", 1000)})
	}
	if got := b.tasks.pools.excess["gpu"]; got > 110<<10 {
		t.Errorf("the results count as %d bytes, want about 100 KiB", got)
	}
	if first, last := len(b.kid(1, 1).Result.Error), len(b.kid(1, 99).Result.Error); first != 1000 || last != TrimmedText {
		t.Errorf("the first error has %d bytes and the last %d, want 1000 and %d", first, last, TrimmedText)
	}
}

func TestOpenAttemptOfAForgottenWorkerIsFreedWhenItIsTakenBack(t *testing.T) {
	b := greedy(t)
	b.yes(submit(1, &wire.Spec{Name: "job", Pool: "gpu", Exclusive: "key"}))
	fence := b.again(1, 2)
	b.yes(forget(2, 1, true))
	if _, held := b.Holder("key"); !held {
		t.Error("the key was freed at once, want it held until the leader takes the grant back")
	}
	b.yes(requeue(1, fence))
	if got := b.tasks.pools.excess; len(got) > 0 {
		t.Errorf("the pools hold %v, want nothing", got)
	}
}

func TestRecordsStayWholeWithinTheBudgetAndBelowItsLevel(t *testing.T) {
	for level, budget := range map[core.Features]int{core.FeaturesWorkers: 1, core.FeaturesPoolShares: maxExcessBytes} {
		b := greedy(t)
		b.features, b.bounds.excessBytes = level, budget
		b.yes(submit(1, &wire.Spec{Name: "job", Pool: "gpu"}))
		for range KeepAttempts {
			b.abuse(tid(1), 2, 2)
		}
		attempts := b.task(1).Attempts
		if len(attempts) != KeepAttempts || len(attempts[0].Has) != 1 || (attempts[0].Pool != "") != (level == core.FeaturesPoolShares) {
			t.Errorf("level %d: %d attempts, the first with %d shares and the pool %q; want all of them whole", level, len(attempts), len(attempts[0].Has), attempts[0].Pool)
		}
	}
}

func TestOneRecordIsBounded(t *testing.T) {
	b := greedy(t)
	b.bounds.excessBytes = maxExcessBytes
	b.yes(submit(1, &wire.Spec{Name: "job", Pool: "gpu"}))
	for range KeepAttempts {
		b.abuse(tid(1), 2, 1)
		if got := sizeOf(b.task(1)); got > maxAddedBytes+1<<10 {
			t.Fatalf("the record has %d bytes, want at most about %d", got, maxAddedBytes)
		}
	}
}

// One ledger is loaded from its snapshot before each entry, and must stay equal to one that is not.
func TestEveryStateThatWorkersReachDecodesToItself(t *testing.T) {
	b := greedy(t)
	sc := &wire.Schedule{Name: "greet", Event: "agreed-up", Overlap: OverlapAllow, CatchUp: "skip", Spec: &wire.Spec{Name: "job", Pool: "spot", Array: 2}}
	b.yes(setSchedule(sc, false))
	b.yes(submit(1, &wire.Spec{Name: "job", Pool: "gpu", Array: 8}))
	b.yes(submit(2, &wire.Spec{Name: "job", Array: 4}))
	luck, text := rand.New(rand.NewPCG(1, 2)), strings.Repeat("x", 1000)
	var granted []*wire.Finish
	for step := range 300 {
		node := 2 + luck.Uint64N(2)
		m, _ := b.directory.Member(core.NodeID(node))
		queued := b.QueuedTasks()
		var c *wire.Command
		switch kind := luck.IntN(20); {
		case kind == 0:
			c = up(&wire.Row{Id: node, Name: m.Row.Name, Instance: m.Row.Instance + 1})
		case kind < 10 || len(granted) == 0:
			task := queued[luck.IntN(len(queued))]
			c = &wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: task.Id, Attempt: NextAttempt(task), Node: node, Instance: m.Row.Instance}}}
		case kind < 14:
			f := granted[len(granted)-1-luck.IntN(min(4, len(granted)))]
			c = &wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: f.Task, Fence: f.Fence, Reason: text, Unstarted: true}}}
		default:
			f := granted[len(granted)-1-luck.IntN(min(4, len(granted)))]
			f.Result = &wire.Result{Lost: kind < 19, Error: text, StderrTail: make([]byte, KeepTail)}
			c = &wire.Command{Body: &wire.Command_Finish{Finish: proto.CloneOf(f)}}
		}
		loaded, err := Decode(b.Encode())
		if err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		loaded.bounds = b.bounds
		if o := b.do(proto.CloneOf(c))[0]; o.Verdict == nil && c.GetAssign() != nil {
			granted = append(granted, &wire.Finish{Task: o.Task.Id, Fence: uint64(o.Fence)})
		}
		loaded.Apply(b.applied, &wire.Entry{WallNanos: b.now, Commands: []*wire.Command{c}})
		if !bytes.Equal(loaded.Encode(), b.Encode()) || !maps.Equal(loaded.tasks.pools.queue, b.tasks.pools.queue) {
			t.Fatalf("step %d: the loaded ledger differs; its pools hold %v, want %v", step, loaded.tasks.pools.queue, b.tasks.pools.queue)
		}
	}
	for node := uint64(10); node < 15; node++ {
		b.yes(admitting(2, node, fmt.Sprint("w", node)))
		b.yes(coming(node, fmt.Sprint("w", node)))
		c := offers(node, true)
		c.GetOffer().Unable = []*wire.Unable{{Tasks: slices.Repeat([]string{"a"}, 21_000)}}
		b.yes(c)
	}
	if _, err := Decode(b.Encode()); err != nil {
		t.Errorf("with dense offers: %v", err)
	}
	if !bytes.Contains(b.Encode(), []byte(trimmedNote)) {
		t.Error("no record was trimmed, want some")
	}
}
