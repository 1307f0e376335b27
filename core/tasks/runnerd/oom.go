package runnerd

import (
	"os"
	"sync"
	"syscall"
	"time"

	"hb/core"
	"hb/core/linux"
	"hb/core/linux/cgroupfs"
	"hb/core/tasks/confine"
	"hb/core/wire"
)

// unlimitedPenalty is added to the oom_score_adj of a task without an enforced memory limit. Each
// of its processes then counts as larger by a fifth of the machine's memory. So a greedy build
// dies before a somewhat larger database, but a service that leaks dies before small tasks.
const unlimitedPenalty = 200

// oomPolicy holds what all attempts share to set their scores and to notice kills.
type oomPolicy struct {
	gate linux.OOMGate
	// dir and file name the narrowest count of kills that covers all attempts.
	dir, file string

	mu    sync.Mutex
	count int
	read  core.Instant
}

// machineKills also counts the kills at the limits of other services.
const machineKills = "vmstat"

func (o *oomPolicy) open() {
	o.gate.Score = linux.OOMScore(os.Getpid())
	for _, o.dir = range cgroupfs.Dirs(os.Getpid()) {
		for _, o.file = range []string{"memory.events", "memory.oom_control"} { // cgroup v2 and v1
			if _, ok := confine.Counter(o.dir, o.file, "oom_kill"); ok {
				return
			}
		}
	}
	o.dir, o.file = "/proc", machineKills
}

// kills returns the count of kills as it was at most maxAge ago.
func (o *oomPolicy) kills(maxAge time.Duration) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if t := now(); t.Sub(o.read) >= maxAge {
		o.count, _ = confine.Counter(o.dir, o.file, "oom_kill")
		o.read = t
	}
	return o.count
}

// raiseOOMScore applies unlimitedPenalty to a process of the attempt, unless that has a limit.
func (a *attempt) raiseOOMScore(pid int) {
	if a.exec.GetDetached() { // a server that it starts must not be the first to go
		linux.SetOOMScore(pid, max(a.oom.gate.Inherited(), 0))
		return
	}
	if !a.cgroup.LimitsMemory() {
		linux.SetOOMScore(pid, min(a.oom.gate.Inherited()+unlimitedPenalty, 1000))
	}
}

// raiseOOMScores catches the processes that an attempt has forked before its own score was raised.
// It skips processes that have set their own score.
func (a *attempt) raiseOOMScores() {
	const maxRounds = 4
	seen := map[int]bool{}
	for round, before := 0, -1; round < maxRounds && len(seen) > before; round++ {
		before = len(seen)
		for _, pid := range a.family.of(a) {
			if !seen[pid] && linux.OOMScore(pid) == a.oom.gate.Inherited() {
				a.raiseOOMScore(pid)
			}
			seen[pid] = true
		}
	}
}

// blameMemory marks the result of an attempt that has ended by itself if memory was the cause.
// Without a cgroup that counts, the evidence is a SIGKILL while the count of the runner's rose.
func (a *attempt) blameMemory(result *wire.Result, state confine.OOMState) {
	failed := result.Exit != 0
	if state == confine.OOMUnknown && failed && a.oom.kills(0) > a.oomKillsBefore {
		if result.Exit != 128+int32(syscall.SIGKILL) || a.oom.file == machineKills {
			a.note(result, "hb: while the task ran, the kernel killed a process on its member for lack of memory, perhaps of another program\n")
			return
		}
		state = confine.OOMMachine
	}
	switch {
	case state == confine.OOMMachine:
		result.MemoryExhausted = failed
		a.note(result, "hb: the kernel killed a process of the task because its member ran out of memory\nhint: --need mem=SIZE reserves memory for a task\n")
	case state == confine.OOMLimit && failed:
		result.OutOfMemory = true
		result.MaxRssBytes, result.MemoryComplete = a.exec.Limits.GetMemoryBytes(), true
		limit := &wire.Amount{Name: wire.Memory, Amount: uint64(a.exec.Limits.GetMemoryBytes())}
		a.note(result, "hb: the task was killed at its memory limit of "+limit.Quantity()+"\nhint: --need mem=SIZE sets that limit, or memory under [tasks.NAME] in hb.toml\n")
	}
}
