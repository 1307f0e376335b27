package runnerd

import (
	"strings"
	"testing"
	"time"
)

func TestMemoryIsThatOfAllProcesses(t *testing.T) {
	both(t, "four buffers of 50 MiB", func(t *testing.T, w *workshop) {
		const hold = `dd if=/dev/zero bs=50M count=1 iflag=fullblock | { head -c 1 >/dev/null; echo; exec sleep 1000; } &`
		f := w.start(shell(`{ ` + strings.Repeat(hold, 4) + ` } | head -n 4 >/dev/null; echo ready; exec sleep 1000`))
		w.until(f, isReady)
		w.letRun(f, 6*maxSamplePause)
		w.terminate(f, time.Second)
		if r := w.result(); r.MaxRssBytes < 200<<20 || r.MaxRssBytes > 220<<20 || !r.MemoryComplete {
			t.Error(r)
		}
		w.start(shell("true"))
		if r := w.result(); r.MaxRssBytes > 5<<20 {
			t.Errorf("the next task has memory that is not its own: %v", r)
		}
	})
}

func TestCostlySamplesStayFrequentUntilTheyExceedTheirBudget(t *testing.T) {
	const cost = 40 * time.Millisecond
	var age, total time.Duration
	for age < time.Hour {
		total += cost
		pause := samplePause(age, cost, total)
		if age < 10*time.Second && pause > 500*time.Millisecond {
			t.Fatalf("the pause after %v is %v, want two samples a second", age, pause)
		}
		age += pause
	}
	if total < 36*time.Second || total > 38*time.Second {
		t.Errorf("the samples of an hour took %v, want 1 %% of it", total)
	}
}

func TestProcessorTimeIncludesKilledChildren(t *testing.T) {
	both(t, "30 ticks", func(t *testing.T, w *workshop) {
		const burn = `until read -r stat </proc/self/stat; set -- $stat; [ $((${14} + ${15})) -ge 30 ]; do :; done`
		f := w.start(shell(`setsid sh -c 'trap "" TERM; ` + burn + `; echo ready; exec sleep 1000'; true`))
		w.until(f, isReady)
		w.terminate(f, 100*time.Millisecond)
		if r := w.result(); time.Duration(r.CpuNanos) < 290*time.Millisecond {
			t.Error(r)
		}
		w.start(shell(burn))
		w.result()
		w.start(shell("true"))
		if r := w.result(); time.Duration(r.CpuNanos) > 200*time.Millisecond {
			t.Errorf("the next task has time that is not its own: %v", r)
		}
	})
}
