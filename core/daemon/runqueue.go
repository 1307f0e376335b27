package daemon

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"strings"
)

// A runQueue measures how many threads wait for a processor. The kernel counts them for the
// whole machine, so they are divided by all its cores, also in a container that may use few.
type runQueue struct {
	loadavg procFile
	last    int // the previous sample
	cores   int // 0 if /proc/loadavg cannot be read
}

func openRunQueue() runQueue {
	f, err := openProc("/proc/loadavg")
	if err != nil {
		return runQueue{}
	}
	stat, _ := os.ReadFile("/proc/stat") // without it, the cores of this process count
	return runQueue{loadavg: f, last: math.MaxInt, cores: max(strings.Count(string(stat), "\ncpu"), runtime.NumCPU())}
}

// waiting returns the number of threads that wait for each core, or 0 if it is unknown. It is
// the lesser of two samples in a row, because one may fall into a burst that woke this node.
func (q *runQueue) waiting() int {
	if q.cores == 0 {
		return 0
	}
	text, _ := q.loadavg.head() // empty on error
	before := q.last
	q.last = waitingPerCore(text, q.cores)
	return min(before, q.last)
}

// waitingPerCore parses a line such as "0.20 0.18 0.12 3/80 11206", in which 3 threads run
// or could.
func waitingPerCore(loadavg string, cores int) int {
	var average float64
	var runnable int
	if _, err := fmt.Sscanf(loadavg, "%f %f %f %d/", &average, &average, &average, &runnable); err != nil {
		return 0
	}
	return max(runnable/cores-1, 0)
}

func (q *runQueue) close() {
	if q.cores != 0 {
		q.loadavg.close()
	}
}
