package runnerd

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/linux/proc"
	"hb/core/tasks/confine"
	"hb/core/tasks/spool"
	"hb/core/tasks/supervise"
	"hb/core/wire"
)

// attempt is one Exec on its way from command to result.
type attempt struct {
	fence  core.Fence
	exec   *wire.RunnerExec
	spool  *spool.Spool
	cgroup *confine.Group
	*surroundings
	oomKillsBefore int
	stdin          string // the proc.Descriptor of its input, if it has any
	usage          meter
	targets        targets
	late           bool // its permit expired before it could be forked
	// unkillable is closed reapPatience after the first SIGKILL. A process that is still there hangs
	// in the kernel, and will run none of its own code again.
	unkillable chan struct{}

	mu       sync.Mutex
	finished bool           // see supervise.Ended
	pid      int            // 0 before it is a process
	sent     syscall.Signal // 0, the signal that began its grace, or from the first one on SIGKILL
	reaped   bool
	guard    *proc.Watchdog // nil: it has no lease
	renewed  core.Instant   // the end of its lease; 0: as in exec
}

// surroundings are what all attempts share.
type surroundings struct {
	dataDir string
	slack   time.Duration // of the timers of tasks
	boot    string
	nothing int // to read
	clean   cleanThread
	disk    diskGuard
	lookups lookups
	private privateMounts
	oom     oomPolicy
	family  *family
	cgroups *confine.Pool
	started func(*wire.Started)
	ended   func(supervise.Ended)
	unable  func(core.Fence)
}

// signal sends a signal to everything of the attempt, while it has a number of
// its own. Once the command has finished, only SIGKILL is sent: terminateOthers is then
// ending the rest, and a logger may still be reading.
func (a *attempt) signal(sig syscall.Signal) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.noticeExit()
	if a.pid == 0 || a.reaped || a.finished && sig != syscall.SIGKILL {
		return
	}
	a.family.chooseTargets(a)
	a.family.signal(a, sig)
	if a.sent == syscall.SIGKILL {
		return
	}
	if a.sent = sig; sig != syscall.SIGKILL {
		a.family.signal(a, syscall.SIGCONT) // a stopped process handles no signal
	} else if a.exec.Until == 0 { // a key stays taken while a write may be under way
		time.AfterFunc(reapPatience, func() { close(a.unkillable) })
	}
}

// signalCommand sends a signal to the attempt's first process alone.
func (a *attempt) signalCommand(sig syscall.Signal) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.noticeExit()
	if a.pid == 0 || a.reaped || a.finished || a.sent == syscall.SIGKILL {
		return
	}
	a.sent = sig
	a.family.chooseTargets(a)
	_ = unix.Kill(a.pid, sig)
	a.family.signal(a, syscall.SIGCONT) // a stopped process handles no signal
}

// noticeExit does the work of markFinished if the command has exited, and its goroutine has not seen that
// yet. The caller holds a.mu.
func (a *attempt) noticeExit() {
	if a.pid == 0 || a.reaped || a.sent != 0 {
		return
	}
	if stat, ok := proc.StatOf(a.pid); ok && !stat.Alive() {
		a.finished = true
	}
}

// markFinished records that the command's result stands, unless it was sent a signal.
func (a *attempt) markFinished() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.finished = a.finished || a.sent == 0
}

// signaled returns the most severe signal that the attempt was sent, or 0.
func (a *attempt) signaled() syscall.Signal {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sent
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
	result := &wire.Result{StartedNanos: time.Now().UnixNano(), Unlimited: a.cgroups.Unbound(a.exec)}
	hasDir := a.hasDir()
	if hasDir {
		a.disk.watch(a)
	}
	if fault := a.live(result); fault != nil {
		a.fail(result, fault)
	} else if result.Exit != 0 && !result.OutOfMemory && !result.MemoryExhausted {
		var hint string
		if tail := result.StderrTail; a.lookups.do("", time.Second, func() { hint = a.setuidNote(tail) }) && hint != "" {
			a.note(result, hint)
		}
	}
	if a.exec.Warning != "" && !result.Unstarted {
		a.note(result, "hb: "+a.exec.Warning+"\n")
	}
	result.EndedNanos = time.Now().UnixNano()
	if hasDir {
		a.disk.release(a, result)
	}
	if err := a.sealWorkDir(); err != nil {
		a.note(result, "hb: this task's directory stays open to its user: "+linux.Errno(err).Error()+"\n")
	}
	printed := !a.spool.Empty()
	failed := result.Exit != 0 || result.Signal != 0
	a.useDisk(func() {
		if printed && failed {
			a.spool.MarkFailed()
		}
		a.touchResults(printed)
	})
	truncated, why := a.spool.End()
	result.Truncated = truncated
	result.OutputBytes = a.spool.Printed()
	if why != nil {
		result.OutputLost = linux.Errno(why).Error()
	}
	if a.exec.Detached && a.spool.InMemory() > 0 {
		result.NotCopied = "the disk was too full or too slow for the output"
	}
	if a.late {
		a.unable(a.fence)
		return
	}
	a.ended(supervise.Ended{Fence: a.fence, Result: result, Finished: a.finished})
}

// note adds to the error output of an attempt what the command cannot have said itself.
func (a *attempt) note(result *wire.Result, text string) {
	a.spool.Write(2, []byte(text))
	result.StderrTail = append(result.StderrTail, text...)
	result.StderrTail = result.StderrTail[max(0, len(result.StderrTail)-tailLength):]
}

// fail records a fault in the result. All users can read that, so a command from a line of a list
// is named only in the output.
func (a *attempt) fail(result *wire.Result, fault *core.Fault) {
	message := fault.Message
	if a.exec.PublicName != "" {
		if why, named := strings.CutPrefix(message, string(a.exec.Argv[0])+": "); named {
			a.note(result, "hb: "+message+"\n")
			message = a.exec.PublicName + ": " + why
		}
	}
	result.Exit = int32(fault.Code)
	result.Error = core.Shorten(message, tailLength)
}

// live starts the process, reads what it writes and waits for its end.
func (a *attempt) live(result *wire.Result) *core.Fault {
	result.Unstarted = true
	if fault := a.unsealWorkDir(); fault != nil {
		return fault
	}
	c, fault := a.lookUp(result)
	if fault != nil {
		return fault
	}
	if c.script != nil {
		err := a.provideScript(c)
		defer a.useDisk(c.script.remove)
		if err != nil {
			return startFault("cannot write the script to a file: %v", err)
		}
	}
	a.oomKillsBefore = a.oom.kills(time.Second)
	stdout, outEnd, err := newOutlet(a, 1)
	if err != nil {
		return startFault("%v", err)
	}
	defer stdout.close()
	stderr, errEnd, err := newOutlet(a, 2)
	if err != nil {
		unix.Close(outEnd)
		return startFault("%v", err)
	}
	defer stderr.close()
	p, fault := a.start(c, outEnd, errEnd)
	unix.Close(outEnd)
	unix.Close(errEnd)
	if fault != nil {
		return fault
	}
	a.started(&wire.Started{Fence: uint64(a.fence), Pid: int64(p.pid), Boot: a.boot, StartedNanos: result.StartedNanos})
	err = a.awaitExec(p)
	end := a.wait(p, stdout, stderr)
	if end.kept && a.exec.Detached {
		stdout.discardRest()
		stderr.discardRest()
	}
	result.StdoutTail, result.StderrTail = stdout.tail, stderr.tail
	fault = a.finish(p, end, result)
	if result.Unstarted = err != nil; result.Unstarted {
		return c.program.Fault(err)
	}
	return fault
}

// start makes the process, in a cgroup if there can be one.
func (a *attempt) start(c *command, stdout, stderr int) (*process, *core.Fault) {
	if a.exec.KeepChildren {
		a.cgroup = a.cgroups.Apart()
	} else {
		a.cgroup = a.cgroups.Take()
	}
	p, fault := a.family.born(a, func() (*process, *core.Fault) {
		if fault := a.startGuard(); fault != nil {
			return nil, fault
		}
		p, fault := a.execute(c, stdout, stderr)
		if p != nil {
			a.raiseOOMScore(p.pid)
			a.mu.Lock()
			if a.pid = p.pid; a.guard != nil {
				a.guard.SetSession(p.pid)
			}
			a.mu.Unlock()
		}
		return p, fault
	})
	if fault != nil {
		a.dismissGuard()
		a.cgroups.Give(a.cgroup)
	}
	return p, fault
}

// finish releases what the attempt holds, and fills in the result. It reaps the process last, so
// that its ID cannot be reused while signals may be sent to it.
func (a *attempt) finish(p *process, end ending, result *wire.Result) *core.Fault {
	oom := a.cgroup.OOMState()
	a.usage.readCgroup(a.cgroup)
	expired := a.dismissGuard()
	if expired && a.cgroup != nil {
		a.cgroup.Retire()
	}
	a.mu.Lock()
	a.reaped = true
	a.mu.Unlock()
	switch { // no signal is on its way there any more: it may be the next one's
	case end.kept:
		a.cgroups.Leave(a.cgroup)
	case end.empty:
		a.cgroups.Give(a.cgroup)
	}
	if p.stuck != nil {
		a.usage.report(result)
		a.abandon(p, result)
		return nil
	}
	a.family.strays() // reaps them: whoever hears of the end finds no process of the attempt
	a.family.forget(p.pid)
	status, used, err := p.reap()
	if err != nil {
		return startFault("waiting for the process: %v", err)
	}
	if expired && status.Signaled() {
		result.Lost, result.Error = true, "the task's lease expired while its runner process was stopped"
		return nil
	}
	if result.Exit = int32(status.ExitStatus()); status.Signaled() {
		result.Signal, result.Exit = int32(status.Signal()), 128+int32(status.Signal())
	}
	a.usage.add(&used)
	a.usage.report(result)
	if end.byItself {
		result.EndedChildren = uint32(end.killed)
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
