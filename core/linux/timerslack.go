package linux

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// RelaxSysmon lets the kernel wake the Go runtime's sysmon thread a millisecond late. It sleeps 20
// µs at a time in a busy process, although none of its work is urgent. This needs CAP_SYS_NICE.
// Threads that sysmon starts inherit the setting.
//
// The runtime does not name that thread, so this takes the first one that it has started. A wrong guess
// only makes another thread's timers up to a millisecond late. Without this, the commits of one client
// fall from 1.7 to below 1.3 times those of etcd; see scripts/bench --only commits.
func RelaxSysmon() {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil || len(threads) < 2 {
		return
	}
	slices.SortFunc(threads, func(a, b os.DirEntry) int {
		return cmp.Or(cmp.Compare(len(a.Name()), len(b.Name())), cmp.Compare(a.Name(), b.Name()))
	})
	first := threads[1].Name() // that the runtime has started
	_ = os.WriteFile("/proc/"+first+"/timerslack_ns", []byte(strconv.Itoa(int(time.Millisecond))), 0)
}

// TimerSlack returns the timer slack of the main thread, which RelaxSysmon does not change, or 0
// if it is unknown.
func TimerSlack() time.Duration {
	text, err := os.ReadFile("/proc/self/timerslack_ns")
	if err != nil {
		return 0
	}
	slack, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0
	}
	return time.Duration(slack)
}

// SetTimerSlack says how late the kernel may wake the calling thread, and the processes that it
// makes from now on; 0 changes nothing.
func SetTimerSlack(slack time.Duration) {
	if slack > 0 {
		_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0) // fails for no value above zero
	}
}
