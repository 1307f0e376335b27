package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

// raiseToNow checks that task 1 is open below the current level, and then raises the level.
func (b *book) raiseToNow() {
	b.Helper()
	if b.features == core.FeaturesNow {
		return
	}
	if got := b.task(1).Status; got != Running {
		b.Fatalf("at level %d the task is %s, want it %s as in that release", b.features, got, Running)
	}
	b.yes(raise(uint32(core.FeaturesNow)))
}

func TestTheElementOfAForgottenMemberEnds(t *testing.T) {
	for _, level := range []core.Features{core.FeaturesNoStranding - 1, core.FeaturesNow} {
		b := bookAt(t, level)
		b.yes(submit(1, everywhere()))
		b.run(1, 1, 1, exit(0))
		b.yes(forget(2, 1, true))
		b.raiseToNow()
		b.wantStatus(1, Failed, "1 of 2 did not succeed")
	}
}

func TestAStepThatComesBackFromAForgottenMemberEnds(t *testing.T) {
	b := rolling(t, 1)
	b.yes(turn(1, 1))
	o := b.yes(assignTo(b.step(1), 1, 1, 1))
	b.yes(forget(1, 1, true))
	b.yes(&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: o.Task.Id, Fence: uint64(o.Fence), Unstarted: true}}})
	if got := b.task(1).Status; got != Failed {
		t.Errorf("the run is %s, want %s", got, Failed)
	}
}

func TestAToleratedFailureEndsTheTurnOfItsMember(t *testing.T) {
	for _, level := range []core.Features{core.FeaturesNoStranding - 1, core.FeaturesNow} {
		b := bookAt(t, level)
		s := everywhere()
		s.Parallel, s.MaxFailures, s.Turns = 1, -1, &wire.Turns{Check: []string{"well"}}
		b.yes(submit(1, s))
		b.yes(turn(1, 1))
		b.does(1, 1, 3)
		b.raiseToNow()
		if got, want := b.kid(1, 2).Reason, "not started: the command on web1 did not succeed"; got != want {
			t.Errorf("level %d: the check has the reason %q, want %q", level, got, want)
		}
		b.yes(turn(1, 2))
		b.does(3, 2, 0)
		b.does(4, 2, 0)
		b.wantStatus(1, Failed, "1 of 4 did not succeed")
		if m, _ := b.directory.Member(1); !m.Drained {
			t.Errorf("level %d: the member whose command failed is not drained", level)
		}
	}
}

func TestARecoveryThatRaisesTheLevelEndsWhatCannotRun(t *testing.T) {
	b := bookAt(t, core.FeaturesNoStranding-1)
	b.yes(submit(1, everywhere()))
	b.run(1, 1, 1, exit(0))
	onForgotten := spec("backup")
	onForgotten.On = b.directory.Find(2).Row.Name
	b.yes(submit(2, onForgotten))
	b.yes(forget(2, 1, true))
	b.PauseFully()
	b.EndWhatCannotRun()
	b.wantStatus(1, Failed, "1 of 2 did not succeed")
	b.wantStatus(2, Failed, "not reached: "+onForgotten.On+" has left the cluster")
}
