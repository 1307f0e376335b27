package resources

import (
	"fmt"
	"math"
	"os"
	"time"

	"hb/core/machinekit/overload"
)

const (
	// listEvery is after how many samples a runQueue looks for new threads.
	listEvery = 8
	// maxThreads bounds the threads that it samples, each of which takes a file descriptor.
	maxThreads = 16
)

// A runQueue measures how long the threads of this process wait for a processor. Unlike the
// load average, that says nothing of work on cores that the process does not use.
type runQueue struct {
	threads map[string]*threadTimes // by thread ID
	samples int
	at      time.Time // of the previous sample
	last    int       // its result
}

// threadTimes holds a thread's schedstat file, and the totals that it last showed.
type threadTimes struct {
	file        procFile
	ran, waited time.Duration
}

func openRunQueue() runQueue {
	return runQueue{threads: map[string]*threadTimes{}, at: time.Now(), last: math.MaxInt}
}

// waiting returns how many times longer this process has lately waited for a processor than
// it has run, or 0 if the kernel does not tell. It is the lesser of two samples in a row,
// because one may fall into a burst.
func (q *runQueue) waiting() int {
	if q.samples%listEvery == 0 || q.last > 0 {
		q.listThreads()
	}
	var ran, waited time.Duration
	for id, t := range q.threads {
		before := *t
		text, _ := t.file.head()                                      // empty on error
		if _, err := fmt.Sscan(text, &t.ran, &t.waited); err != nil { // the thread has ended
			t.file.close()
			delete(q.threads, id)
			continue
		}
		ran, waited = ran+t.ran-before.ran, waited+t.waited-before.waited
	}
	before, now := q.last, time.Now()
	q.samples, q.at, q.last = q.samples+1, now, overload.WaitRatio(ran, waited, now.Sub(q.at))
	return min(before, q.last)
}

func (q *runQueue) listThreads() {
	entries, _ := os.ReadDir("/proc/self/task") // without it, late timers still show overload
	for _, e := range entries {
		if q.threads[e.Name()] != nil || len(q.threads) == maxThreads {
			continue
		}
		if f, err := openProc("/proc/self/task/" + e.Name() + "/schedstat"); err == nil {
			q.threads[e.Name()] = &threadTimes{file: f}
		}
	}
}

func (q *runQueue) close() {
	for _, t := range q.threads {
		t.file.close()
	}
}
