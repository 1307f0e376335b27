package runner

import (
	"testing"
	"time"

	"hb/core/wire"
)

// early grants attempt 1 of task n as the log does: to this run of the node.
func (b *bench) early(n int) {
	g := grant(n, 1, n)
	g.Instance = uint32(b.opt.Instance)
	b.do(Granted{Grant: g})
}

func TestAShortTaskCostsItsMemberNoWrite(t *testing.T) {
	b := newBench(t, 1)
	b.early(1)
	b.want("exec 1;")
	b.do(ended(1, &wire.Result{}))
	b.want("report 1 exit 0;")
	b.do(Acked{1})
	if !b.released(1) {
		t.Fatal("the runner process keeps an end that the log has")
	}
	b.after(time.Minute)
	b.want("")
}

func TestATaskThatRunsOnIsNoted(t *testing.T) {
	b := newBench(t, 1)
	b.early(1)
	b.do(started(1, 101))
	b.want("journal intent 1 started 1;")
	b.sync()
	b.restart()
	b.want("adopt 1 pid 101;")
}

func TestAFailureIsNotReportedBeforeItIsOnDisk(t *testing.T) {
	b := newBench(t, 1)
	b.early(1)
	b.do(ended(1, &wire.Result{Exit: 7}))
	b.want("journal intent 1 ended 1;")
	b.sync()
	b.want("report 1 exit 7;")
}

func TestASuccessThatNobodyAcknowledgesIsKept(t *testing.T) {
	b := newBench(t, 1)
	b.early(1)
	b.do(ended(1, &wire.Result{}))
	b.want("report 1 exit 0;")
	b.after(reportFirst)
	b.want("report 1 exit 0;journal intent 1 ended 1;")
	if b.released(1) {
		t.Fatal("the runner process may forget an end that is on no disk")
	}
	b.sync()
	if !b.released(1) {
		t.Fatal("the runner process keeps an end that is on disk")
	}
	b.restart()
	b.want("adopt;report 1 exit 0;")
}

func TestWhatHasJustBegunIsNotedBeforeTheNodeEnds(t *testing.T) {
	for name, last := range map[string]Event{"for an upgrade": Parting{}, "with the machine": Stopping{}} {
		b := newBench(t, 1)
		b.early(1)
		b.do(last)
		b.want("journal intent 1;")
		b.sync()
		b.restart()
		if b.want("adopt 1 pid 0;"); t.Failed() {
			t.Fatal(name)
		}
	}
}

func TestWhatBeganJustBeforeACrashRunsAgainElsewhere(t *testing.T) {
	b := newBench(t, 1)
	b.early(1)
	b.restart()
	b.want("adopt;") // whatever it does not name is ended
	again := grant(1, 1, 1)
	again.Instance = 1
	b.do(Granted{Grant: again})
	b.want("disown 1;journal intent 1;") // nothing may be left of it
	b.do(gone(1))
	b.sync()
	b.want("report 1 lost;")
}

func TestNothingBeginsEarlyOnAStuckDisk(t *testing.T) {
	b := newBench(t, 3)
	b.early(1)
	b.do(started(1, 101))
	b.want("journal intent 1 started 1;")
	b.after(stuckAfter - 1)
	b.early(2)
	b.want("exec 2;")
	b.after(1)
	b.early(3)
	b.want("journal intent 3;")
	b.sync()
	b.want("exec 3;")
}

// Without the intent, a restarted node would give the GPU to the next task while this one still runs.
func TestAnAttemptWithResourcesWaitsForItsIntent(t *testing.T) {
	b := newBench(t, 1)
	g := grant(1, 1, 1)
	g.Instance = 1
	g.Has = []*wire.Share{{Name: "gpu", Pieces: []uint32{0}, Amount: 1}}
	b.do(Granted{Grant: g})
	b.want("journal intent 1;")
	b.sync()
	b.want("exec 1;")
}
