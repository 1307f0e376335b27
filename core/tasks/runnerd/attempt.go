package runnerd

import (
	"fmt"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/proc"
	"hb/core/wire"
)

// attempt is one Exec on its way from command to result.
type attempt struct {
	fence  core.Fence
	exec   *wire.RunnerExec
	spool  *spool
	cgroup *cgroup
	*surroundings
	oomKillsBefore int
	// unkillable is closed reapPatience after the first SIGKILL. A process that is still there hangs
	// in the kernel, and will run none of its own code again.
	unkillable chan struct{}
	firstKill  sync.Once

	mu      sync.Mutex
	pid     int  // 0 before it is a process
	wished  bool // its end: it was sent a signal
	reaped  bool
	guard   *proc.Watchdog // nil: it has no lease
	renewed core.Instant   // the end of its lease; 0: as in exec
}

// surroundings are what all attempts share.
type surroundings struct {
	dataDir  string
	slack    time.Duration // of the timers of tasks
	boot     string
	nothing  int // to read
	clean    cleanThread
	disk     diskGuard
	inputs   sharedInputs
	lookups  lookups
	oomKills oomKills
	family   *family
	cgroups  *cgroups
	started  func(*wire.Started)
	ended    func(core.Fence, *wire.Result)
}

// signal sends a signal to everything of the attempt, while it has a number of
// its own.
func (a *attempt) signal(sig syscall.Signal) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.pid != 0 && !a.reaped {
		a.wished = true
		a.family.signal(a, sig)
		if sig == syscall.SIGKILL && a.exec.Until == 0 { // a key stays taken while a write may be under way
			a.firstKill.Do(func() { time.AfterFunc(reapPatience, func() { close(a.unkillable) }) })
		}
	}
}

// startTicks is when its process started; zero: it is gone, and its number may be
// another's.
func (a *attempt) startTicks() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.pid == 0 || a.reaped {
		return 0
	}
	return startTicks(a.pid)
}

// run is the life of an attempt.
func (a *attempt) run() {
	result := &wire.Result{StartedNanos: time.Now().UnixNano(), Unlimited: unbound(a.exec, a.cgroups.limits)}
	hasDir := a.exec.Cwd == WorkDir(a.dataDir, a.fence)
	if hasDir {
		a.disk.watch(a)
	}
	if bad := a.live(result); bad != nil {
		result.Exit, result.Error = int32(bad.code), bad.why
	} else if result.Exit != 0 && !result.OutOfMemory && !result.MemoryExhausted {
		var hint string
		if tail := result.StderrTail; a.lookups.do("", time.Second, func() { hint = a.setuidNote(tail) }) && hint != "" {
			a.note(result, hint)
		}
	}
	result.EndedNanos = time.Now().UnixNano()
	if hasDir {
		a.disk.release(a, result)
	}
	if err := a.sealWorkDir(); err != nil {
		a.spool.write(2, []byte("hb: this task's directory stays open to its user: "+linux.Errno(err).Error()+"\n"))
	} else if hasDir && !a.exec.KeepChildren {
		a.inputs.share(a.dataDir, a.fence)
	}
	printed := !a.spool.empty()
	if printed && (result.Exit != 0 || result.Signal != 0) {
		if mark, err := createFile(a.spool.path + failedMark); err == nil { // it is only a preference
			mark.Close()
		}
	}
	a.lasted(printed)
	truncated, why := a.spool.end()
	result.Truncated = truncated
	if why != nil {
		result.OutputLost = linux.Errno(why).Error()
	}
	a.ended(a.fence, result)
}

// note adds to the error output of an attempt what the command cannot have said itself.
func (a *attempt) note(result *wire.Result, text string) {
	a.spool.write(2, []byte(text))
	result.StderrTail = append(result.StderrTail, text...)
}

// live starts the process, reads what it writes and waits for its end.
func (a *attempt) live(result *wire.Result) *refusal {
	result.Unstarted = true
	path, bad := a.lookUp(result)
	if bad != nil {
		return bad
	}
	a.oomKillsBefore = a.oomKills.get(time.Second)
	stdout, outEnd, err := newOutlet(a, 1)
	if err != nil {
		return &refusal{core.CodeTaskLost, err.Error()}
	}
	defer stdout.close()
	stderr, errEnd, err := newOutlet(a, 2)
	if err != nil {
		unix.Close(outEnd)
		return &refusal{core.CodeTaskLost, err.Error()}
	}
	defer stderr.close()
	p, bad := a.start(path, outEnd, errEnd)
	unix.Close(outEnd)
	unix.Close(errEnd)
	if bad != nil {
		return bad
	}
	result.Unstarted = false
	a.started(&wire.Started{Fence: uint64(a.fence), Pid: int64(p.pid), Boot: a.boot, StartedNanos: result.StartedNanos})
	var ended time.Time
	if p.endsWithin(watchAfter) && stdout.empty() && stderr.empty() {
		ended = time.Now()
	} else {
		a.raiseOOMScores()
		ended = pumpUntil(p, stdout, stderr)
	}
	result.StdoutTail, result.StderrTail = stdout.tail, stderr.tail
	return a.finish(p, ended, result)
}

// start makes the process, in a cgroup if there can be one.
func (a *attempt) start(path string, stdout, stderr int) (*process, *refusal) {
	if a.exec.KeepChildren {
		a.cgroup = a.cgroups.apart()
	} else {
		a.cgroup = a.cgroups.take()
	}
	p, bad := a.family.born(a, func() (*process, *refusal) {
		if bad := a.startGuard(); bad != nil {
			return nil, bad
		}
		p, bad := a.command(path, stdout, stderr)
		if p != nil {
			raiseOOMScore(p.pid)
			a.mu.Lock()
			if a.pid = p.pid; a.guard != nil {
				a.guard.SetSession(p.pid)
			}
			a.mu.Unlock()
		}
		return p, bad
	})
	if bad != nil {
		a.dismissGuard()
		a.cgroups.give(a.cgroup)
	}
	return p, bad
}

// finish ends what the process has left behind, unless that may stay, and reaps it
// last: until then its number is its own.
func (a *attempt) finish(p *process, ended time.Time, result *wire.Result) *refusal {
	a.mu.Lock()
	byItself := !a.wished
	a.mu.Unlock()
	oom := a.cgroup.oomState()
	stays, empty := byItself && a.exec.KeepChildren, false
	if stays {
		a.raiseOOMScores()
		a.family.leave(a)
	} else {
		var left int
		if left, empty = a.family.end(a, ended.Add(leaveTime)); byItself {
			result.EndedChildren = uint32(left)
		}
	}
	expired := a.dismissGuard()
	if expired && a.cgroup != nil {
		a.cgroup.killed.Store(true)
	}
	a.mu.Lock()
	a.reaped = true
	a.mu.Unlock()
	switch { // no signal is on its way there any more: it may be the next one's
	case stays:
		a.cgroups.leave(a.cgroup)
	case empty:
		a.cgroups.give(a.cgroup)
	}
	if p.stuck != nil {
		a.abandon(p, result)
		return nil
	}
	a.family.forget(p.pid)
	status, usage, err := p.reap()
	a.family.strays() // reaps them: whoever hears of the end finds no process of the attempt
	if err != nil {
		return &refusal{core.CodeTaskLost, "waiting for the process: " + err.Error()}
	}
	if expired && status.Signaled() {
		result.Lost, result.Error = true, "the task's lease expired while its runner process was stopped"
		return nil
	}
	account(result, status, &usage)
	if byItself {
		a.blameMemory(result, oom)
	}
	return nil
}

// abandon ends an attempt whose process has not died of SIGKILL, and reaps that whenever it does.
func (a *attempt) abandon(p *process, result *wire.Result) {
	result.Signal, result.Exit = int32(syscall.SIGKILL), 128+int32(syscall.SIGKILL)
	a.note(result, fmt.Sprintf("hb: process %d was killed, but still hangs in the kernel, perhaps on a dead mount\n", p.pid))
	go func() {
		<-p.stuck
		a.family.forget(p.pid)
		_, _, _ = p.reap()
	}()
}

// account fills in how a process ended.
func account(result *wire.Result, status unix.WaitStatus, usage *unix.Rusage) {
	if status.Signaled() {
		result.Signal = int32(status.Signal())
		result.Exit = 128 + result.Signal
	} else {
		result.Exit = int32(status.ExitStatus())
	}
	result.CpuNanos = usage.Utime.Nano() + usage.Stime.Nano()
	var own unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &own) == nil {
		result.MaxRssBytes = memory(int64(usage.Maxrss), int64(own.Maxrss)) << 10
	}
}

// memory is the most that an attempt's largest process had resident; 0: unknown. A
// child starts with this process's memory, and the kernel counts the most that this
// one ever had as the child's: only what is above that is known to be its own.
func memory(most, own int64) int64 {
	if most <= own {
		return 0
	}
	return most
}
