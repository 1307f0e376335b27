package resources

import (
	"os"
	"testing"
	"time"
)

func TestTheRunQueueReadsTheThreadsOfThisProcess(t *testing.T) {
	if _, err := os.Stat("/proc/self/schedstat"); err != nil {
		t.Skip("SKIPPED: this kernel has no schedstat files, so reading them is NOT tested")
	}
	q := openRunQueue()
	defer q.close()
	q.waiting()
	var ran time.Duration
	for _, thread := range q.threads {
		ran += thread.ran
	}
	if len(q.threads) < 2 || ran == 0 {
		t.Errorf("%d threads have run for %v", len(q.threads), ran)
	}
}
