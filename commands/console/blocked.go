package console

import (
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// drainTimeout is how long the readers of hb's output have to catch up once a signal has told hb to exit.
const drainTimeout = 500 * time.Millisecond

// AbortBlockedOutput makes writes to the standard output and error fail, if that stream is blocked
// after drainTimeout. It returns at once. Call it when a signal has told hb to exit: cancelling a
// context does not interrupt a write, so a paused pager would keep hb alive.
func AbortBlockedOutput() {
	time.AfterFunc(drainTimeout, func() {
		// The standard error comes first, because hb reports the failed output there.
		abortIfBlocked(os.Stderr, unix.Stderr)
		abortIfBlocked(os.Stdout, unix.Stdout)
	})
}

// abortIfBlocked makes pending and future writes to f fail if its descriptor, fd, is not ready for
// writing. It is best effort: after an error, the writes stay blocked.
func abortIfBlocked(f *os.File, fd int) {
	ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
	if ready > 0 {
		return
	}
	if f.SetWriteDeadline(time.Now()) == nil {
		return
	}

	// Only a non-blocking file has deadlines, and hb cannot change that mode, which it shares with
	// other processes. Instead, it replaces the descriptor with a read-only one and interrupts
	// the write, which then fails when it is restarted.
	readOnly, err := os.Open(os.DevNull)
	if err != nil {
		return
	}
	defer readOnly.Close()
	if unix.Dup3(int(readOnly.Fd()), fd, 0) == nil {
		interruptThreads()
	}
}

// interruptThreads interrupts the system calls of all threads. It uses SIGURG, which the Go runtime
// expects at any time.
func interruptThreads() {
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		if id, err := strconv.Atoi(thread.Name()); err == nil {
			_ = unix.Tgkill(os.Getpid(), id, unix.SIGURG) // the thread may have exited
		}
	}
}
