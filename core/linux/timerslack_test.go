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
		if os.IsPermission(err) {
			t.Skip("SKIPPED: reading the timer slack of a thread needs root with CAP_SYS_NICE: that of the watcher is NOT tested in this run")
		}
		if string(slack) == "1000000\n" {
			late++
		}
	}
	if late == 0 || late == len(threads) {
		t.Errorf("%d of %d threads are woken late", late, len(threads))
	}
}
