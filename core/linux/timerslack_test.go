package linux

import (
	"os"
	"testing"
)

func TestTheWatcherOfTheRuntimeIsWokenLate(t *testing.T) {
	RelaxSysmon()
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	late := 0
	for _, thread := range threads {
		slack, err := os.ReadFile("/proc/" + thread.Name() + "/timerslack_ns")
		if err != nil && os.Geteuid() != 0 {
			t.Skip("SKIPPED: only root sees how punctual threads are: that of the watcher is NOT tested in this run")
		}
		if string(slack) == "1000000\n" {
			late++
		}
	}
	if late == 0 || late == len(threads) {
		t.Errorf("%d of %d threads are woken late", late, len(threads))
	}
}
