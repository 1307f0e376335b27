package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/lifecycle"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// theWorker is the host on which pool.start runs tasks.
const theWorker = 3

// cutOff ends all links of the first worker.
func (p pool) cutOff() { p.Partition([]int{theWorker}, []int{0, 1, 2}) }

// outage cuts the first worker off until the cluster has given up its attempts, calls meanwhile, and
// lets the worker back.
func (p pool) outage(meanwhile func()) {
	p.t.Helper()
	p.cutOff()
	p.pass(30 * time.Second)
	if open := p.referee.ledger.OpenOn(p.hosts[theWorker].workerID()); len(open) > 0 {
		p.t.Fatalf("a silent worker still has %v", open)
	}
	meanwhile()
	p.Heal()
}

func (p pool) awaitEnd(id core.TaskID) *wire.Task {
	p.t.Helper()
	if err := p.Until(func() bool { return ledger.IsFinal(p.Task(id).GetStatus()) }, 5*time.Minute); err != nil {
		p.t.Fatalf("%v: %v", err, p.Task(id))
	}
	return p.Task(id)
}

// starts returns how many processes a task has had.
func (p pool) starts(id core.TaskID) (n int) {
	for _, k := range p.referee.runs.runs {
		if k.Task == id {
			n++
		}
	}
	return n
}

// printed returns the pieces of output that a FollowOutput has got.
func printed(c *Call) (pieces []string) {
	for _, reply := range c.Replies {
		if out, ok := reply.(tasks.Output); ok {
			pieces = append(pieces, fmt.Sprintf("%d/%d/%s", out.Attempt, out.Stream, out.Data))
		}
	}
	return pieces
}

func TestAnOutageCostsNoWork(t *testing.T) {
	p := startPool(t)
	ends := p.start(&wire.Spec{Argv: []string{Work, "10s"}})
	goesOn := p.start(&wire.Spec{Argv: []string{Work, "50s", "out=first", "err=last"}})
	waits := p.start(&wire.Spec{Argv: []string{Work}, After: [][]byte{ends[:]}})
	follower := p.Ask(1, tasks.FollowOutput{Task: goesOn, Follow: true})
	p.pass(time.Second)
	p.outage(func() {})
	for _, id := range []core.TaskID{ends, goesOn, waits} {
		p.wantOneAttempt(id)
	}
	p.pass(10 * time.Second)
	if got, want := printed(follower), []string{"1/1/first", "1/2/last"}; !follower.Done || !slices.Equal(got, want) {
		t.Errorf("a client that followed the task got %q, want %q", got, want)
	}
}

func TestALateFailureCountsAndSpendsARetry(t *testing.T) {
	p := startPool(t)
	id := p.start(&wire.Spec{Argv: []string{Work, "10s", "exit=3"}})
	p.outage(func() {})
	if task := p.awaitEnd(id); task.Status != ledger.Failed || task.Result.Exit != 3 || p.starts(id) != 1 {
		t.Errorf("after %d starts: %v", p.starts(id), task)
	}
}

func TestAFailureFromBeforeARestartDoesNotCount(t *testing.T) {
	p := startPool(t)
	id := p.start(&wire.Spec{Argv: []string{Work, "10s", "exit=3"}})
	p.outage(func() {
		p.PowerCut(theWorker)
		p.Restart(theWorker)
	})
	p.awaitEnd(id)
	if p.starts(id) != 2 {
		t.Errorf("%d starts, want 2: %v", p.starts(id), p.Task(id))
	}
}

func TestNorDoesItCountWhileItsResultsAreHandedOver(t *testing.T) {
	p := startPool(t)
	p.DelayHandOvers(time.Minute)
	id := p.start(&wire.Spec{Argv: []string{Work, "10s", "err=b", "exit=3"}})
	p.outage(func() {
		p.Kill(theWorker)
		p.Restart(theWorker)
	})
	p.awaitEnd(id)
	if p.starts(id) != 2 {
		t.Errorf("%d starts, want 2: %v", p.starts(id), p.Task(id))
	}
}

func TestAttemptsOutlastALeaderThatIsLostDuringTheOutage(t *testing.T) {
	p := startPool(t)
	id := p.start(&wire.Spec{Argv: []string{Work, "60s"}})
	p.outage(func() {
		p.Kill(p.Leader())
		p.pass(5 * time.Second)
	})
	p.wantOneAttempt(id)
}

func TestAMemberTakesItsAttemptsBack(t *testing.T) {
	p := startPool(t)
	member := (p.Leader() + 1) % poolMembers
	var ids []core.TaskID
	for _, runs := range []string{"10s", "50s"} {
		id := p.mintTask()
		p.insist(p.Leader(), tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, runs}, On: p.hosts[member].name}})
		ids = append(ids, id)
	}
	p.pass(time.Second)
	others := slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == member })
	p.Partition([]int{member}, others)
	p.pass(30 * time.Second)
	if status := p.Task(ids[1]).Status; status != ledger.Queued {
		t.Fatalf("the task of a member that is cut off is %s", status)
	}
	p.Heal()
	for _, id := range ids {
		p.wantOneAttempt(id)
	}
}

func TestWorkersThatReturnTogetherKeepTheirOwnTasks(t *testing.T) {
	p := startPool(t)
	id := p.mintTask()
	p.insist(0, tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, "60s"}, Pool: honestPool, Array: 2}})
	p.pass(time.Second)
	p.Partition([]int{3, 4}, []int{0, 1, 2})
	p.pass(30 * time.Second)
	p.Heal()
	p.Partition([]int{4}, []int{0, 1, 2})
	if err := p.Until(func() bool { return p.state(3) == directory.Up }, time.Minute); err != nil {
		t.Fatal(err)
	}
	p.pass(500 * time.Millisecond)
	p.Heal()
	p.wantOneAttempt(ledger.ElementID(id, 1))
	p.wantOneAttempt(ledger.ElementID(id, 2))
}

func TestDownAfterKeepsTheTasksOfASilentWorker(t *testing.T) {
	const downAfter = 2 * time.Minute
	for _, once := range []bool{false, true} {
		p := pool{newPool(Options{Seed: 1, DownAfter: downAfter}, 2), t}
		p.pass(3 * time.Second)
		other := p.hosts[theWorker+1].workerID()
		p.insist(0, lifecycle.Drain{Node: other, On: true, KillAfter: -1})
		submit := func() core.TaskID {
			id := p.mintTask()
			p.insist(p.Leader(), tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, "100s"}, Pool: honestPool, Once: once}})
			p.pass(time.Second)
			return id
		}
		first := submit()
		p.insist(0, lifecycle.Drain{Node: other})
		p.cutOff()
		p.pass(downAfter - 15*time.Second)
		p.Heal()
		p.wantOneAttempt(first)

		p.insist(0, lifecycle.Drain{Node: other, On: true, KillAfter: -1})
		second := submit()
		p.insist(0, lifecycle.Drain{Node: other})
		p.cutOff()
		p.pass(time.Minute)
		p.Kill(p.Leader()) // the next leader does not begin the wait anew
		p.pass(downAfter - time.Minute - 5*time.Second)
		if a := p.Task(second).Attempts[0]; a.Outcome != "" {
			t.Errorf("the grant was closed early: %v", a)
		}
		p.pass(10 * time.Second)
		if a := p.Task(second).Attempts[0]; a.Outcome != ledger.Requeued {
			t.Errorf("the grant outlasts --down-after: %v", a)
		}
		p.Close()
	}
}

func TestWhatRulesOutAReturn(t *testing.T) {
	evict := func(p pool, _ core.TaskID) {
		worker := p.hosts[theWorker].workerID()
		p.insist(0, lifecycle.Drain{Node: worker, On: true, Wait: true, KillAfter: time.Hour})
		p.insist(0, lifecycle.Drain{Node: worker})
	}
	cancel := func(p pool, id core.TaskID) { p.insist(0, tasks.Cancel{Task: id}) }
	for _, runs := range []string{"5s", "50s"} {
		for name, tt := range map[string]struct {
			spec      *wire.Spec
			meanwhile func(pool, core.TaskID)
			status    string
			starts    int
		}{
			"once":      {&wire.Spec{Once: true}, nil, ledger.Unknown, 1},
			"exclusive": {&wire.Spec{Exclusive: "k"}, nil, ledger.Succeeded, 2},
			"at most":   {&wire.Spec{AtMost: []*wire.Amount{{Name: "k", Amount: 2}}}, nil, ledger.Succeeded, 2},
			"cancel":    {&wire.Spec{}, cancel, ledger.Cancelled, 1},
			"eviction":  {&wire.Spec{}, evict, ledger.Succeeded, 2},
		} {
			t.Run(name+" "+runs, func(t *testing.T) {
				p := startPool(t)
				tt.spec.Argv = []string{Work, runs}
				id := p.start(tt.spec)
				p.outage(func() {
					if tt.meanwhile != nil {
						tt.meanwhile(p, id)
					}
				})
				p.pass(12 * time.Second)
				if first := p.referee.runs.runs[core.Fence(p.Task(id).Attempts[0].Fence)]; first.alive {
					t.Error("the first attempt still runs")
				}
				if task := p.awaitEnd(id); task.Status != tt.status || p.starts(id) != tt.starts {
					t.Errorf("after %d starts: %v; want %s after %d", p.starts(id), task, tt.status, tt.starts)
				}
			})
		}
	}
}

func TestANewerGrantWinsOverALateResult(t *testing.T) {
	p := startPool(t)
	other := p.hosts[theWorker+1].workerID()
	p.insist(0, lifecycle.Drain{Node: other, On: true, KillAfter: -1})
	id := p.mintTask()
	p.insist(0, tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, "25s"}, Pool: honestPool}})
	p.pass(time.Second)
	p.outage(func() {
		p.insist(0, lifecycle.Drain{Node: other})
		p.pass(2 * time.Second)
	})
	task := p.awaitEnd(id)
	if len(task.Attempts) != 2 || task.Attempts[0].Outcome != ledger.Superseded || task.Attempts[1].Outcome != ledger.Ended {
		t.Errorf("want a superseded attempt, and one that has ended the task: %v", task)
	}
}

func TestTheSeedsContinueAttemptsAndCountLateResults(t *testing.T) {
	skipIfShort(t)
	var resumed, late int
	for seed := uint64(0); seed < 150 && (resumed == 0 || late == 0); seed++ {
		w := newPool(Options{Seed: seed}, 3)
		if err := runPoolDrill(w, Options{Seed: seed}, &Report{}); err != nil {
			t.Fatal(err)
		}
		resumed, late = resumed+w.referee.resumes.resumed, late+w.referee.resumes.late
	}
	if resumed == 0 || late == 0 {
		t.Errorf("the drill has continued %d attempts, and counted %d late results", resumed, late)
	}
}

func TestOutputOutlivesItsWorker(t *testing.T) {
	p := startPool(t)
	p.DelayHandOvers(time.Millisecond)
	id := p.start(&wire.Spec{Argv: []string{Work, "out=a", "err=b"}})
	short := p.start(&wire.Spec{Argv: []string{Work, "out=c"}})
	p.awaitEnd(short)
	p.PowerCut(theWorker)
	for task, want := range map[core.TaskID][]string{id: {"1/1/a", "1/2/b"}, short: {"1/1/c"}} {
		reader := p.Ask(2, tasks.FollowOutput{Task: task})
		p.pass(time.Second)
		if got := printed(reader); !reader.Done || !slices.Equal(got, want) {
			t.Errorf("got %q within a second, want %q", got, want)
		}
	}
}

func TestASlowHandOverTakesNoSlotAndNoTimeOfTheLimit(t *testing.T) {
	p := startPool(t)
	p.DelayHandOvers(3 * time.Minute)
	slots := p.options.Slots
	var slow []core.TaskID
	for range slots {
		slow = append(slow, p.start(&wire.Spec{Argv: []string{Work, "1ms", "err=b"}, Once: true, TimeLimitNanos: int64(time.Second)}))
	}
	next := p.start(&wire.Spec{Argv: []string{Work}})
	p.pass(time.Second)
	if p.Task(next).Status != ledger.Succeeded || ledger.IsFinal(p.Task(slow[0]).Status) {
		t.Fatalf("beside %d hand-overs, the next task is %v, and the first %v", slots, p.Task(next), p.Task(slow[0]))
	}
	p.Kill(p.Leader())
	for _, id := range slow {
		if task := p.awaitEnd(id); task.Status != ledger.Succeeded || task.Result.Copies == 0 {
			t.Errorf("want a success with copies: %v", task)
		}
	}
}

func TestAHandOverOutlastsTheWorkersRestart(t *testing.T) {
	for name, tt := range map[string]struct {
		once  bool
		fault func(*World, int)
	}{
		"an upgrade":                  {false, (*World).ShutdownToRestart},
		"a crash, with --once":        {true, (*World).Kill},
		"a power cut, with --once":    {true, func(w *World, i int) { w.PowerCut(i) }},
		"the runner's end":            {false, (*World).KillRunner},
		"a crash after a longer task": {false, (*World).Kill},
	} {
		t.Run(name, func(t *testing.T) {
			p := startPool(t)
			p.DelayHandOvers(20 * time.Second)
			id := p.start(&wire.Spec{Argv: []string{Work, "100ms", "err=b"}, Once: tt.once})
			tt.fault(p.World, theWorker)
			p.pass(2 * time.Second)
			p.Restart(theWorker)
			p.wantOneAttempt(id)
			if p.Task(id).Result.GetCopies() == 0 {
				t.Errorf("the results were not copied: %v", p.Task(id))
			}
		})
	}
}

func TestAStopWaitsForAHandOverButNotForEver(t *testing.T) {
	for takes, want := range map[time.Duration]string{15 * time.Second: ledger.Succeeded, time.Hour: ledger.Unknown} {
		p := startPool(t)
		p.DelayHandOvers(takes)
		id := p.start(&wire.Spec{Argv: []string{Work, "1ms", "err=b"}, Once: true})
		p.Shutdown(theWorker)
		p.pass(40 * time.Second)
		task := p.Task(id)
		if p.hosts[theWorker].up() || task.Status != want || (task.Result.GetCopies() > 0) != (want == ledger.Succeeded) {
			t.Errorf("a hand-over of %s: %v", takes, task)
		}
		p.Close()
	}
}

func TestAWorkerThatIsStoppedDuringAHandOverLosesTheAttempt(t *testing.T) {
	for _, evicted := range []bool{false, true} {
		p := startPool(t)
		p.DelayHandOvers(time.Hour)
		id := p.start(&wire.Spec{Argv: []string{Work, "1ms", "err=b"}})
		worker := p.hosts[theWorker].workerID()
		if evicted {
			p.Ask(p.Leader(), lifecycle.Drain{Node: worker, On: true, Wait: true})
			p.pass(40 * time.Second)
		}
		p.Shutdown(theWorker)
		p.pass(40 * time.Second)
		p.DelayHandOvers(time.Second)
		p.Restart(theWorker)
		p.insist(p.Leader(), lifecycle.Drain{Node: worker})
		if task := p.awaitEnd(id); p.starts(id) != 2 || task.Result.GetCopies() == 0 {
			t.Errorf("evicted %t: got %d starts and %v, want a second attempt with copies", evicted, p.starts(id), task)
		}
		p.Close()
	}
}
