package runnerd

import (
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/wire"
)

// raiseOOMScore makes a process, and the children that it forks later, the kernel's first choice
// when memory runs out. Otherwise the node is, if it is larger than each process of a task.
func raiseOOMScore(pid int) {
	fd, err := unix.Open("/proc/"+strconv.Itoa(pid)+"/oom_score_adj", unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return // it has ended
	}
	defer func() { _ = unix.Close(fd) }()
	_, _ = unix.Write(fd, []byte("1000"))
}

// raiseOOMScores catches the processes that an attempt has forked before its own score was raised.
// It skips processes whose score differs from the runner's, so that a deliberate setting is kept.
func (a *attempt) raiseOOMScores() {
	const maxRounds = 4
	seen := map[int]bool{}
	for round, before := 0, -1; round < maxRounds && len(seen) > before; round++ {
		before = len(seen)
		for _, pid := range a.family.of(a) {
			if !seen[pid] && slices.Equal(words("/proc/"+strconv.Itoa(pid), "oom_score_adj"), words("/proc/self", "oom_score_adj")) {
				raiseOOMScore(pid)
			}
			seen[pid] = true
		}
	}
}

// counter returns a value from a kernel file of names and numbers.
func counter(dir, file, name string) (n int, ok bool) {
	fields := words(dir, file)
	i := slices.Index(fields, name)
	if i < 0 || i+1 == len(fields) {
		return 0, false
	}
	n, err := strconv.Atoi(fields[i+1])
	return n, err == nil
}

// oomKills counts the processes that the kernel has killed on this machine for lack of memory.
type oomKills struct {
	mu    sync.Mutex
	count int
	read  core.Instant
}

// get returns the count as it was at most maxAge ago.
func (k *oomKills) get(maxAge time.Duration) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	if t := now(); t.Sub(k.read) >= maxAge {
		k.count, _ = counter("/proc", "vmstat", "oom_kill")
		k.read = t
	}
	return k.count
}

// An oomState says whether the kernel has killed processes of an attempt for lack of memory.
type oomState int

const (
	oomNone    oomState = iota
	oomUnknown          // its cgroup does not count them
	oomMachine          // the machine, or a cgroup above the attempt's, ran out
	oomLimit            // it reached its own limit
)

// oomState reads the cgroup's counters. A cgroup with kills is not used again, so they start at zero.
func (g *cgroup) oomState() oomState {
	if g == nil {
		return oomUnknown
	}
	switch kills, ok := counter(g.dir.Name(), "memory.events", "oom_kill"); {
	case !ok:
		return oomUnknown
	case kills == 0:
		return oomNone
	}
	g.killed.Store(true)
	if own, _ := counter(g.dir.Name(), "memory.events", "oom"); own > 0 && g.narrow {
		return oomLimit
	}
	return oomMachine
}

// blameMemory marks the result of an attempt that has ended by itself if memory was the cause.
// Without a cgroup that counts, the evidence is a SIGKILL while the machine's count rose.
func (a *attempt) blameMemory(result *wire.Result, state oomState) {
	failed := result.Exit != 0
	if state == oomUnknown && failed && a.oomKills.get(0) > a.oomKillsBefore {
		if result.Exit != 128+int32(syscall.SIGKILL) {
			a.note(result, "hb: while the task ran, the kernel killed a process on its member for lack of memory\n")
			return
		}
		state = oomMachine
	}
	switch {
	case state == oomMachine:
		result.MemoryExhausted = failed
		a.note(result, "hb: the kernel killed a process of the task because its member ran out of memory\nhint: --need mem=SIZE reserves memory for a task\n")
	case state == oomLimit && failed:
		result.OutOfMemory = true
		limit := &wire.Amount{Name: wire.Memory, Amount: uint64(a.exec.Limits.GetMemoryBytes())}
		a.note(result, "hb: the task was killed at its memory limit of "+limit.Quantity()+"\nhint: --need mem=SIZE sets that limit, or memory under [tasks.NAME] in hb.toml\n")
	}
}
