package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/sim/simtest"
	"hb/core/wire"
)

// This file judges rollouts by the processes that the machines have really run.

// A rollout is a task for all members with a check or a key, and what its user has done to it.
type rollout struct {
	id        core.TaskID
	spec      *wire.Spec
	cancelled bool
}

// A rolloutWorld is a cluster of five members, in which rollouts meet faults.
type rolloutWorld struct {
	pool
	luck     *rand.Rand
	rollouts []*rollout
	hurt     map[int]bool // the hosts that have had a fault
}

const (
	rolloutMembers = 5
	checkTime      = "50ms" // no command takes this long
)

func startRolloutWorld(t *testing.T, seed uint64) *rolloutWorld {
	w := New(Options{Seed: seed, Nodes: rolloutMembers, Trace: simtest.Trace()})
	t.Cleanup(w.Close)
	w.Start(rolloutMembers)
	r := &rolloutWorld{pool: pool{w, t}, luck: w.chance("rollouts"), hurt: map[int]bool{}}
	r.pass(20 * time.Second)
	return r
}

// rolloutSpec returns the spec of the rollout in hb-exec(1), with the given words for its command and its check.
func rolloutSpec(command, check string) *wire.Spec {
	spec := execSpec(strings.Fields(command)...)
	spec.Parallel = 1
	spec.Exclusive = "deploy"
	spec.Turns = &wire.Turns{Undrained: true, Check: []string{Work, checkTime, check}}
	return spec
}

// withFiles gives a rollout 50 MB of files, in whose directory its check runs.
func withFiles(spec *wire.Spec) *wire.Spec {
	spec.Files = &wire.Blob{Id: make([]byte, 32), Size: 50e6}
	if spec.Turns != nil {
		spec.Turns.CheckDir = ledger.OwnDirectory
	}
	return spec
}

// draw returns the spec of a random rollout.
func (r *rolloutWorld) draw() *wire.Spec {
	spec := rolloutSpec(oneOf(r.luck, []string{"100ms", "2s", "8s deaf", "exit=1"}), oneOf(r.luck, []string{"exit=0", "exit=0", "exit=1"}))
	spec.Parallel = uint32(r.luck.IntN(3))
	switch r.luck.IntN(5) {
	case 0:
		spec.Turns = nil
	case 1: // hb run --all --check
		spec.Exec = false
		spec.Exclusive = ""
	}
	if r.luck.IntN(2) == 0 {
		withFiles(spec)
	}
	return spec
}

// act lets a user or a fault do one random thing.
func (r *rolloutWorld) act(withFaults bool) {
	host := r.luck.IntN(rolloutMembers)
	if leader := r.Leader(); leader >= 0 && r.luck.IntN(3) == 0 {
		host = leader
	}
	switch n := r.luck.IntN(8); {
	case n < 3:
		next := &rollout{id: r.mintTask(), spec: r.draw()}
		r.rollouts = append(r.rollouts, next)
		r.Ask(host, tasks.Submit{Task: next.id, Spec: next.spec, Admin: true})
	case n == 3 && len(r.rollouts) > 0:
		victim := oneOf(r.luck, r.rollouts)
		if i := slices.IndexFunc(r.rollouts, r.isRunning); i >= 0 && r.luck.IntN(4) > 0 {
			victim = r.rollouts[i]
		}
		queuedOnly := r.luck.IntN(2) == 0
		victim.cancelled = victim.cancelled || !queuedOnly
		r.Ask(host, tasks.Cancel{Task: victim.id, Admin: true, QueuedOnly: queuedOnly})
	case n == 4:
		r.Heal()
	case withFaults:
		r.injure(host)
	}
}

func (r *rolloutWorld) isRunning(of *rollout) bool {
	return r.Task(of.id).GetStatus() == ledger.Running
}

func (r *rolloutWorld) injure(host int) {
	r.hurt[host] = true
	switch r.luck.IntN(4) {
	case 0:
		r.isolate(host)
		return
	case 1:
		r.Kill(host)
	case 2:
		r.PowerCut(host)
	case 3:
		r.ShutdownToRestart(host)
	}
	r.after(oneOf(r.luck, []time.Duration{3 * time.Second, 15 * time.Second, time.Minute}), func() { r.Restart(host) })
}

// processes returns the processes of a rollout's commands and checks, in the order of their starts.
func (r *rolloutWorld) processes(of *rollout) (found []*child) {
	for host := range rolloutMembers {
		found = append(found, r.processesOn(host, of.id)...)
	}
	found = slices.DeleteFunc(found, func(k *child) bool { return k.fileless })
	slices.SortStableFunc(found, func(a, b *child) int { return int(a.begin - b.begin) })
	return found
}

// isCheckProcess reports whether a process is a check, and not a command.
func isCheckProcess(k *child) bool { return slices.Contains(k.Spec.Argv, checkTime) }

func hasSucceeded(k *child) bool { return !k.alive && k.code == 0 && k.signal == 0 }

// judgeTurns checks the order of one rollout's processes.
func (r *rolloutWorld) judgeTurns(of *rollout) error {
	commands := map[int]*child{} // by host
	last := map[int]*child{}
	all := r.processes(of)
	for _, k := range all {
		last[k.host] = k
	}
	for _, k := range all {
		command := commands[k.host]
		switch {
		case isCheckProcess(k) && (command == nil || !hasSucceeded(command) || k.begin < command.end):
			return fmt.Errorf("n%d is checked, although its command has not succeeded", k.host+1)
		case isCheckProcess(k) && of.spec.Files != nil && k.dirOf != uint64(command.Fence):
			return fmt.Errorf("the check of n%d does not run in the directory of its command", k.host+1)
		case isCheckProcess(k):
			continue
		case command != nil:
			return fmt.Errorf("the command runs twice on n%d", k.host+1)
		}
		unsettled := uint32(0) // the machines that are busy, or that have not passed
		for host := range commands {
			passed := hasSucceeded(last[host]) && isCheckProcess(last[host]) == (of.spec.Turns != nil)
			if !passed || last[host].end > k.begin {
				unsettled++
			}
		}
		if of.spec.Parallel > 0 && unsettled >= of.spec.Parallel {
			return fmt.Errorf("n%d gets the command while %d other machines have not passed", k.host+1, unsettled)
		}
		commands[k.host] = k
	}
	return nil
}

// judgeRecord checks what the log says about the machines of a rollout.
func (r *rolloutWorld) judgeRecord(of *rollout) error {
	task := r.Task(of.id)
	succeeded := map[int]int{} // how many steps, by host
	ran := map[int]bool{}
	for _, k := range r.processes(of) {
		ran[k.host] = true
		if hasSucceeded(k) {
			succeeded[k.host]++
		}
	}
	steps := int(ledger.StepsPerTurn(of.spec))
	for host := range rolloutMembers {
		if task.Status == ledger.Succeeded && succeeded[host] != steps {
			return fmt.Errorf("it has succeeded, but only %d steps on n%d have", succeeded[host], host+1)
		}
	}
	for _, e := range r.referee.ledger.Elements(of.id) {
		host := r.hostOfNode(e.Target)
		switch {
		case !ledger.IsCheck(e) && ledger.IsUnstarted(e) && ran[host]:
			return fmt.Errorf("n%d counts as untouched, but has run the command", host+1)
		case ledger.IsCheck(e) && e.Status == ledger.Succeeded && succeeded[host] != steps:
			return fmt.Errorf("n%d counts as done, but only %d steps have succeeded there", host+1, succeeded[host])
		}
	}
	return nil
}

// judgeKey checks that all processes of one rollout end before the first of the other begins. Only a cancelled
// rollout may leave a process behind, and only on a machine that has had a fault.
func (r *rolloutWorld) judgeKey(a, b *rollout) error {
	own, other := r.processes(a), r.processes(b)
	if a == b || a.spec.Exclusive == "" || b.spec.Exclusive == "" || len(own) == 0 || len(other) == 0 || r.Task(a.id).Order > r.Task(b.id).Order {
		return nil
	}
	for _, k := range own {
		if k.end > other[0].begin && !(a.cancelled && r.hurt[k.host]) {
			return fmt.Errorf("its process on n%d ends at %v, but the later rollout %s begins at %v", k.host+1, k.end, b.id, other[0].begin)
		}
	}
	return nil
}

// judge waits for the end of all rollouts, and checks each.
func (r *rolloutWorld) judge() {
	r.rollouts = slices.DeleteFunc(r.rollouts, func(of *rollout) bool { return r.Task(of.id) == nil })
	// A check that fails is repeated for a minute on each of the machines that take their turns together.
	limit := time.Duration(len(r.rollouts)) * 2 * time.Minute
	isOpen := func(of *rollout) bool { return !ledger.IsFinal(r.Task(of.id).Status) }
	if err := r.Until(func() bool { return !slices.ContainsFunc(r.rollouts, isOpen) }, limit); err != nil {
		open := r.rollouts[slices.IndexFunc(r.rollouts, isOpen)]
		r.t.Fatalf("%v: %v\n%v", err, r.Task(open.id), r.referee.ledger.Elements(open.id))
	}
	for _, of := range r.rollouts {
		errs := []error{r.judgeTurns(of), r.judgeRecord(of)}
		for _, other := range r.rollouts {
			errs = append(errs, r.judgeKey(of, other))
		}
		for _, err := range errs {
			if err != nil {
				r.t.Fatalf("rollout %s: %v\n%v\n%v", of.id, err, of.spec, r.referee.ledger.Elements(of.id))
			}
		}
	}
	for _, m := range r.referee.ledger.Directory().All() {
		if m.Drained {
			r.t.Errorf("%s is drained", m.Row.Name)
		}
	}
}

// TestRolloutsAmidFaults plays the first of the seeds that scripts/soak rollouts plays by the thousand.
func TestRolloutsAmidFaults(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 4, Full: 60, First: 1}, func(t *testing.T, seed uint64) {
		r := startRolloutWorld(t, seed)
		withFaults := r.luck.IntN(4) > 0
		for range 12 {
			r.act(withFaults)
			r.pass(time.Duration(r.luck.Int64N(int64(oneOf(r.luck, []time.Duration{time.Second, 15 * time.Second})))))
		}
		r.pass(time.Minute)
		r.Heal()
		for host := range rolloutMembers { // a node that was still stopping has missed its restart
			r.Restart(host)
		}
		r.pass(30 * time.Second)
		r.judge()
	})
}

// start submits a rollout through the leader.
func (r *rolloutWorld) start(spec *wire.Spec) core.TaskID {
	id := r.submitAll(spec)
	r.rollouts = append(r.rollouts, &rollout{id: id, spec: spec})
	return id
}

// turnOf returns the host whose command of a rollout runs now, once that is a host which does not lead.
func (r *rolloutWorld) turnOf(id core.TaskID) (host int) {
	isRunning := func(k *child) bool { return k.alive && !isCheckProcess(k) }
	err := r.Until(func() bool {
		for host = range rolloutMembers {
			if host != r.Leader() && slices.ContainsFunc(r.processesOn(host, id), isRunning) {
				return true
			}
		}
		return false
	}, time.Minute)
	if err != nil {
		r.t.Fatal(err)
	}
	return host
}

func TestARolloutPassesABatchThatFillsAllSlots(t *testing.T) {
	r := startRolloutWorld(t, 1)
	r.submitAll(&wire.Spec{Name: "batch", Argv: []string{Work, "1h"}, Array: 200})
	r.pass(2 * time.Second)
	first := r.start(rolloutSpec("1s", "exit=0"))
	second := r.start(rolloutSpec("1s", "exit=0"))
	r.pass(15 * time.Second)
	r.wantStatus(first, ledger.Succeeded)
	r.wantStatus(second, ledger.Succeeded)
	r.judge()
}

func TestARolloutWaitsForASilentMachineUntilItsRunIsCancelled(t *testing.T) {
	r := startRolloutWorld(t, 1)
	first := r.start(rolloutSpec("10s", "exit=0"))
	second := r.start(rolloutSpec("1s", "exit=0"))
	host := r.turnOf(first)
	r.hurt[host] = true
	r.isolate(host)
	r.pass(10 * time.Minute)
	if !r.Task(second).Held {
		t.Fatalf("the second rollout has not waited: %v", r.Task(second))
	}
	r.rollouts[0].cancelled = true
	r.Ask(r.Leader(), tasks.Cancel{Task: first, Admin: true})
	r.pass(10 * time.Second)
	r.wantStatus(first, ledger.Cancelling)
	if got := r.Task(second); got.TurnsDone != rolloutMembers-1 {
		t.Fatalf("after the cancellation, the second rollout has not passed all other machines: %v", got)
	}
	r.Heal()
	r.judge()
}

func TestARolloutWaitsUntilTheCommandOfACancelledOneHasEnded(t *testing.T) {
	r := startRolloutWorld(t, 1)
	first := r.start(rolloutSpec("10s deaf", "exit=0"))
	second := r.start(rolloutSpec("1s", "exit=0"))
	r.turnOf(first)
	r.rollouts[0].cancelled = true
	r.Ask(r.Leader(), tasks.Cancel{Task: first, Admin: true})
	r.judge()
	r.wantStatus(second, ledger.Succeeded)
}

func TestARolloutAndATaskWithItsKeyExcludeEachOther(t *testing.T) {
	r := startRolloutWorld(t, 1)
	leased := func() *wire.Spec { return &wire.Spec{Name: "job", Argv: []string{Work, "20s"}, Exclusive: "deploy"} }
	before := r.submitAll(leased())
	r.pass(time.Second)
	id := r.start(rolloutSpec("2s", "exit=0"))
	r.turnOf(id)
	r.wantStatus(before, ledger.Succeeded)
	after := r.submitAll(leased())
	r.pass(3 * time.Second)
	r.wantStatus(after, ledger.Queued)
	r.awaitEnd(after)
	r.wantStatus(id, ledger.Succeeded)
}

func TestACheckWaitsForARestartButNotForADeadMachine(t *testing.T) {
	for _, isExec := range []bool{true, false} {
		for away, want := range map[time.Duration]string{5 * time.Second: ledger.Succeeded, time.Hour: ledger.Failed} {
			t.Run(fmt.Sprint(isExec, away), func(t *testing.T) {
				r := startRolloutWorld(t, 1)
				spec := rolloutSpec("1s", "exit=0")
				spec.Exec = isExec
				spec.Exclusive = ""
				id := r.start(spec)
				host := r.turnOf(id)
				command := r.processesOn(host, id)[0]
				r.referee.onOutcome = func(o *ledger.Outcome) {
					if o.Command.GetFinish().GetFence() == uint64(command.Fence) {
						r.referee.onOutcome = nil
						r.after(0, func() { r.ShutdownToRestart(host) })
						r.after(away, func() { r.Restart(host) })
					}
				}
				r.pass(2 * time.Minute)
				r.wantStatus(id, want)
				r.judge()
			})
		}
	}
}

func TestSlowFilesDoNotCountAgainstTheStartOfExec(t *testing.T) {
	for takes, want := range map[time.Duration]string{5 * time.Minute: ledger.Succeeded, 3 * time.Hour: ledger.Failed} {
		t.Run(takes.String(), func(t *testing.T) {
			r := startRolloutWorld(t, 1)
			r.DelayFetches(takes)
			id := r.start(withFiles(execSpec()))
			r.pass(time.Minute)
			r.ShutdownToRestart(r.Leader()) // the others go on under the next leader
			if err := r.Until(func() bool { return ledger.IsFinal(r.Task(id).Status) }, 2*time.Hour); err != nil {
				t.Fatal(err)
			}
			started := len(r.processes(r.rollouts[0]))
			if want == ledger.Succeeded && started != rolloutMembers-1 || want == ledger.Failed && started != 0 {
				t.Errorf("the command has started on %d machines: %v", started, r.referee.ledger.Elements(id))
			}
		})
	}
}

func TestAMachineThatCannotGetTheFilesStopsARolloutEvenWithSkipDown(t *testing.T) {
	for name, turns := range map[string]*wire.Turns{"plain": nil, "with a check": rolloutSpec("", "").Turns} {
		t.Run(name, func(t *testing.T) {
			r := startRolloutWorld(t, 1)
			r.DelayFetches(time.Millisecond)
			r.RefuseFetches(1)
			spec := withFiles(execSpec())
			spec.Parallel, spec.SkipDown, spec.Turns = 1, true, turns
			id := r.start(spec)
			r.pass(time.Minute)
			r.wantStatus(id, ledger.Failed)
			for host := range rolloutMembers {
				if ran := len(r.processesOn(host, id)) > 0; ran != (host == 0) {
					t.Errorf("n%d has run the command: %t", host+1, ran)
				}
			}
		})
	}
}

func TestANamedMachineThatLacksTheCheckStopsARolloutEvenWithSkipDown(t *testing.T) {
	r := startRolloutWorld(t, 1)
	r.Configure(0, &wire.Offer{Free: true})
	r.Configure(1, &wire.Offer{Free: true, Tasks: []*wire.Definition{{Name: "well"}}})
	for host := range 2 {
		r.Kill(host)
		r.Restart(host)
	}
	r.pass(20 * time.Second)
	spec := rolloutSpec("1s", "")
	spec.Turns.Check, spec.Turns.Named = []string{"well"}, true
	spec.Among = []uint64{uint64(r.idOf(0)), uint64(r.idOf(1))}
	spec.Required, spec.SkipDown = slices.Sorted(slices.Values(spec.Among)), true
	id := r.start(spec)
	r.awaitEnd(id)
	r.wantStatus(id, ledger.Failed)
	if n := len(r.processesOn(1, id)); n > 0 {
		t.Errorf("the second machine has run %d processes, want none", n)
	}
}

func TestExecWithFilesDoesNotStartAfterAnOutage(t *testing.T) {
	for name, cut := range map[string]func(*rolloutWorld, int){
		"of its machine": func(r *rolloutWorld, host int) { r.isolate(host) },
		"of the cluster": func(r *rolloutWorld, _ int) { r.Partition([]int{0}, []int{1}, []int{2}, []int{3}, []int{4}) },
	} {
		t.Run(name, func(t *testing.T) {
			r := startRolloutWorld(t, 1)
			r.DelayFetches(20 * time.Second)
			id := r.start(withFiles(execSpec()))
			r.pass(15 * time.Second)
			host := (r.Leader() + 1) % rolloutMembers
			cut(r, host)
			r.pass(3 * time.Minute)
			r.Heal()
			r.awaitEnd(id)
			if n := len(r.processesOn(host, id)); n > 0 {
				t.Errorf("it ran %d times, want never", n)
			}
		})
	}
}

func TestACancelledRollingRunTakesBackItsUnusedDrain(t *testing.T) {
	for name, c := range map[string]struct {
		isBusy, wantDrained bool
	}{
		"before the command": {isBusy: true},
		"during the command": {wantDrained: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := startRolloutWorld(t, 1)
			if c.isBusy {
				r.submitAll(&wire.Spec{Name: "batch", Argv: []string{Work, "1h"}, Array: 200})
				r.pass(2 * time.Second)
			}
			id := r.submitAll(&wire.Spec{Name: "roll", Argv: []string{Work, "1h"}, All: true, Once: true, Parallel: 1, Turns: &wire.Turns{}})
			r.pass(5 * time.Second)
			isDrained := func() bool { return slices.ContainsFunc(r.referee.ledger.Directory().All(), (*wire.Agreed).GetDrained) }
			if !isDrained() {
				t.Fatal("the run has drained no member")
			}
			r.Ask(r.Leader(), tasks.Cancel{Task: id, Admin: true})
			r.awaitEnd(id)
			if got := isDrained(); got != c.wantDrained {
				t.Errorf("a member is drained: %t, want %t", got, c.wantDrained)
			}
		})
	}
}
