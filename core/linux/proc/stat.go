package proc

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Stat is the part of /proc/PID/stat that tells how processes are related.
type Stat struct {
	State                  byte
	Parent, Group, Session int
	Foreground             int // the process group in the foreground of its terminal; -1 without a terminal
	Threads                int
	UserTicks, SystemTicks int    // the CPU time that it has used
	Start                  uint64 // in the kernel's ticks since boot
}

// Alive reports whether the process can still do anything. A process whose first
// thread has ended looks like a zombie, but its other threads run on.
func (s Stat) Alive() bool { return s.State != 'Z' && s.State != 'X' || s.Threads > 1 }

// StatOf reads the Stat of a process, and reports whether the process exists.
func StatOf(pid int) (s Stat, ok bool) {
	fd, err := unix.Open("/proc/"+strconv.Itoa(pid)+"/stat", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return s, false
	}
	defer closeFD(fd)
	var buf [1024]byte
	n, err := unix.Read(fd, buf[:])
	if err != nil {
		return s, false
	}
	// The name, in parentheses, may contain anything.
	f := strings.Fields(string(buf[bytes.LastIndexByte(buf[:n], ')')+1 : n]))
	if len(f) < 20 {
		return s, false
	}
	s.State = f[0][0]
	for i, field := range [...]*int{1: &s.Parent, 2: &s.Group, 3: &s.Session, 5: &s.Foreground, 11: &s.UserTicks, 12: &s.SystemTicks, 17: &s.Threads} {
		if field == nil {
			continue
		}
		if *field, err = strconv.Atoi(f[i]); err != nil {
			return s, false
		}
	}
	s.Start, err = strconv.ParseUint(f[19], 10, 64)
	return s, err == nil
}

// Carries reports whether a process has all of the variables, written as NAME=VALUE,
// in its environment.
func Carries(pid int, variables ...string) bool {
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	if err != nil || len(b) == 0 {
		return false
	}
	env := strings.Split(string(b), "\x00")
	return !slices.ContainsFunc(variables, func(v string) bool { return !slices.Contains(env, v) })
}

// AwaitEnd waits up to limit for a process to end, and reports whether it has. It
// may be a zombie then.
func AwaitEnd(pid int, limit time.Duration) bool {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil { // there is no such process, or no such system call
		return pollEnd(pid, limit)
	}
	defer closeFD(fd)
	ended := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for {
		n, err := unix.Poll(ended, int(max(0, limit)/time.Millisecond))
		if !errors.Is(err, unix.EINTR) {
			return n == 1
		}
	}
}

// pollEnd is AwaitEnd without a pidfd.
func pollEnd(pid int, limit time.Duration) bool {
	deadline := time.Now().Add(limit)
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		if s, ok := StatOf(pid); !ok || !s.Alive() {
			return true
		}
		if time.Until(deadline) <= 0 {
			return false
		}
		time.Sleep(min(pause, time.Until(deadline)))
	}
}

// closeFD closes a descriptor that has no unwritten data, so that an error says nothing.
func closeFD(fd int) { _ = unix.Close(fd) }

// send signals a process. It may have ended, or belong to another user; callers
// find that out by looking at what is still alive.
func send(pid int, sig unix.Signal) { _ = unix.Kill(pid, sig) }
