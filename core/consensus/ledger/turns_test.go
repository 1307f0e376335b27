package ledger

import (
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// turn gives a member its turn at a task.
func turn(task byte, node uint64) *wire.Command {
	c := drain(node, true, false)
	id := tid(task)
	c.GetDrain().Turn = id[:]
	return c
}

// rolling is a cluster in which a task is to reboot all members, and to check them.
func rolling(t *testing.T, members uint64) *book {
	b := newBook(t)
	b.up(members)
	b.features = core.FeaturesNow
	for n := range members {
		b.yes(&wire.Command{Proposer: n + 1, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: n + 1, Free: true, Reboots: true}}})
	}
	b.yes(submit(1, &wire.Spec{
		Name: "upgrade", Argv: []string{"upgrade"}, All: true, Once: true, Parallel: 1,
		Turns: &wire.Turns{Reboot: true, Check: []string{"well"}},
	}))
	return b
}

func (b *book) step(n uint32) core.TaskID { return ElementID(tid(1), n) }

// does runs a step that is to be granted now, with an exit code.
func (b *book) does(n uint32, node uint64, exit int32) {
	b.Helper()
	e, _ := b.Task(b.step(n))
	o := b.yes(assignTo(b.step(n), NextAttempt(e), node, 1))
	b.yes(ended(b.step(n), core.Fence(OpenAttempt(o.Task).Fence), &wire.Result{Exit: exit}))
}

func ended(id core.TaskID, f core.Fence, r *wire.Result) *wire.Command {
	return &wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: id[:], Fence: uint64(f), Result: r}}}
}

func TestEachMemberHasItsTurnStepByStep(t *testing.T) {
	b := rolling(t, 2)
	var steps []string
	for _, e := range b.Elements(tid(1)) {
		steps = append(steps, StepName(e))
	}
	if got := strings.Join(steps, " "); got != "command reboot check command reboot check" {
		t.Fatalf("two members have the steps %s", got)
	}
	b.no(core.CodeBusy, assignTo(b.step(1), 1, 1, 1)) // not without its turn
	b.yes(turn(1, 1))
	b.no(core.CodeBusy, turn(1, 2)) // one at a time
	b.no(core.CodeBusy, assignTo(b.step(2), 1, 1, 1))
	b.does(1, 1, 0)
	o := b.yes(assignTo(b.step(2), 1, 1, 1))
	if !Reboots(o.Task) || !StepSpec(o.Task).Turns.Reboot {
		t.Fatalf("the second step runs %v", StepSpec(o.Task))
	}
	// It goes down, and the check is not lost with it.
	b.yes(down(Shutdown, 1, 1))
	b.yes(up(&wire.Row{Id: 1, Name: "web1", Instance: 2, Features: uint32(core.FeaturesNow)}))
	b.yes(ended(b.step(2), core.Fence(OpenAttempt(o.Task).Fence), &wire.Result{}))
	if m, _ := b.directory.Member(1); !m.Drained {
		t.Fatal("it is resumed before it was checked")
	}
	o = b.yes(assignTo(b.step(3), 1, 1, 2))
	if argv := StepSpec(o.Task).Argv; len(argv) != 1 || argv[0] != "well" {
		t.Fatalf("the check is %q", argv)
	}
	b.yes(ended(b.step(3), core.Fence(OpenAttempt(o.Task).Fence), &wire.Result{}))
	if m, _ := b.directory.Member(1); m.Drained || len(m.Turn) > 0 {
		t.Fatalf("after its turn it is %v", m)
	}
	b.yes(turn(1, 2))
	for n := range uint32(3) {
		b.does(4+n, 2, 0)
	}
	if p, _ := b.Task(tid(1)); p.Status != Succeeded {
		t.Fatalf("it ends as %s: %s", p.Status, p.Reason)
	}
}

func TestAStepThatFailsLeavesItsMemberDrainedAndTheOthersAlone(t *testing.T) {
	b := rolling(t, 2)
	b.yes(turn(1, 1))
	b.does(1, 1, 0)
	b.does(2, 1, 0)
	for b.does(3, 1, 7); b.directory.Find(1).TurnState.GetCheckPaused(); b.does(3, 1, 7) {
		b.yes(turn(1, 1)) // the leader has the check repeated
	}
	p, _ := b.Task(tid(1))
	if m, _ := b.directory.Member(1); !m.Drained || p.Status != Failed || p.Result.Exit != 7 {
		t.Fatalf("it ends as %s with %v, and the member is %v", p.Status, p.Result, m)
	}
	b.no(core.CodeNo, turn(1, 2))
	if m, _ := b.directory.Member(2); m.Drained {
		t.Fatal("the next one has its turn all the same")
	}
}

func TestATurnBeginsWhenNothingElseRunsThere(t *testing.T) {
	b := rolling(t, 1)
	f := b.yes(submit(2, spec("other")))
	_ = f
	o := b.yes(assignTo(tid(2), 1, 1, 1))
	b.yes(turn(1, 1))
	b.no(core.CodeBusy, assignTo(b.step(1), 1, 1, 1))
	b.yes(ended(tid(2), core.Fence(OpenAttempt(o.Task).Fence), &wire.Result{}))
	b.does(1, 1, 0)
}

func TestWhoIsNotToBeRebootedIsNotReached(t *testing.T) {
	b := newBook(t)
	b.up(2)
	b.features = core.FeaturesNow
	b.yes(&wire.Command{Proposer: 1, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: 1, Reboots: true}}})
	o := b.yes(submit(1, &wire.Spec{Name: "reboot", Argv: []string{"reboot"}, All: true, Once: true, Parallel: 1, Turns: &wire.Turns{Reboot: true, Bare: true}}))
	if len(o.Task.Missing) != 1 || o.Task.Missing[0].Why != "is not to be rebooted by hb" || o.Task.Elements != 1 {
		t.Fatalf("it is for %v", o.Task)
	}
}
