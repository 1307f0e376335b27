package supervise

import (
	"testing"
	"time"

	"hb/core/wire"
)

func TestTheLeaseKillsAgainAndAgain(t *testing.T) {
	b := newBench(t, Forever)
	b.running(&wire.RunnerExec{Fence: 1, Until: int64(b.now.Add(10 * time.Second))})
	b.do(Went{}) // daemon or not
	b.after(10*time.Second - tellAfter - 1)
	b.want("")
	b.after(1)
	for range 3 {
		b.want("KILL 1")
		b.after(leaseAgain)
	}
	b.do(killed(1))
	b.want("ended 1 lost")
}

func TestALostLeaseCutsTheGraceShortAndKeepsTheCause(t *testing.T) {
	b := newBench(t, Forever)
	b.running(&wire.RunnerExec{Fence: 1, LimitNanos: int64(8 * time.Second), Until: int64(b.now.Add(10 * time.Second))})
	b.after(8 * time.Second)
	b.want("TERM 1")
	b.after(2 * time.Second)
	b.want("KILL 1")
	b.do(Ended{Fence: 1, Result: &wire.Result{}}) // the main process had exited, but not its child
	b.want("ended 1 timed out")
}

func TestARenewedLeaseLastsLonger(t *testing.T) {
	b := newBench(t, Forever)
	b.running(&wire.RunnerExec{Fence: 1, Until: int64(b.now.Add(10 * time.Second))})
	end := b.now.Add(20 * time.Second)
	b.do(renew(1, end))
	b.do(renew(1, b.now))
	b.after(end.Sub(b.now) - 1)
	b.want("")
	b.after(1)
	b.want("KILL 1")
	b.do(Ended{Fence: 1, Result: &wire.Result{Exit: 3}})
	b.want("ended 1 exit 3") // by itself, just then
}

func TestARenewalGivesNoLeaseToWhatHasNone(t *testing.T) {
	b := newBench(t, Forever)
	b.running(&wire.RunnerExec{Fence: 1})
	b.do(renew(1, b.now.Add(time.Second)))
	b.do(renew(2, b.now.Add(time.Second)))
	b.after(time.Hour)
	b.want("")
}
