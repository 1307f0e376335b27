package linux

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// protectedScore is the oom_score_adj of a node. Unlike -1000, it lets the kernel kill a node that
// has itself used up the memory.
const protectedScore = -900

func scorePath(pid int) string { return "/proc/" + strconv.Itoa(pid) + "/oom_score_adj" }

// OOMScore returns the oom_score_adj of a process, or 0 if it has exited.
func OOMScore(pid int) int {
	fd, err := unix.Open(scorePath(pid), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer func() { _ = unix.Close(fd) }()
	var buf [8]byte
	n, _ := unix.Read(fd, buf[:])
	score, _ := strconv.Atoi(strings.TrimSpace(string(buf[:max(n, 0)])))
	return score
}

// SetOOMScore sets the oom_score_adj of a process, if it exists and the caller may.
func SetOOMScore(pid, score int) {
	if fd, err := unix.Open(scorePath(pid), unix.O_WRONLY|unix.O_CLOEXEC, 0); err == nil {
		_, _ = unix.Write(fd, []byte(strconv.Itoa(score)))
		_ = unix.Close(fd)
	}
}

// ProtectFromOOM makes this process and its children the last that the kernel kills for memory,
// if it has the privilege. It keeps a score that the administrator has set.
func ProtectFromOOM() {
	if OOMScore(os.Getpid()) == 0 {
		SetOOMScore(os.Getpid(), protectedScore)
	}
}

// An OOMGate keeps child processes from inheriting a negative oom_score_adj. Changing a child's
// score would be too late for the processes that it has forked by then.
type OOMGate struct {
	Score int // of this process

	mu    sync.Mutex
	forks int // in progress
}

// Fork calls fork while the score of this process is Inherited.
func (g *OOMGate) Fork(fork func()) {
	if g.Score < 0 {
		g.add(1)
		defer g.add(-1)
	}
	fork()
}

// Inherited returns the score that children start with.
func (g *OOMGate) Inherited() int { return max(g.Score, 0) }

func (g *OOMGate) add(n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.forks == 0 {
		SetOOMScore(os.Getpid(), 0)
	}
	if g.forks += n; g.forks == 0 {
		SetOOMScore(os.Getpid(), g.Score)
	}
}

// LockCode keeps this program's code and constants in memory, also for the other processes that
// run it. Before the kernel kills anything for memory it evicts all code, which can stall a
// process for minutes.
func LockCode() error {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(maps)) {
		var start, end uintptr
		var mode string
		if _, err := fmt.Sscanf(line, "%x-%x %s", &start, &end, &mode); err != nil {
			return fmt.Errorf("/proc/self/maps: %w", err)
		}
		if strings.Contains(line, " /") && mode[0] == 'r' && strings.HasSuffix(mode, "p") {
			if _, _, errno := unix.Syscall(unix.SYS_MLOCK, start, end-start, 0); errno != 0 {
				return os.NewSyscallError("mlock", errno)
			}
		}
	}
	return nil
}
