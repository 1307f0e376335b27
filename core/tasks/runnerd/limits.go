package runnerd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/linux/proc/program"
	"hb/core/tasks/confine"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// Go cannot set the resource limits of a child between fork and exec. So a command with such
// limits begins as this program, the helper, which limits itself and then executes the command.
// In a container, the helper also sets the umask.
// Its threads and memory must not count against the task, so it and the runner take turns on a
// socket:
//
//	helper  writes a byte when it needs no more threads
//	runner  limits the cgroup's processes, and writes a byte
//	helper  executes the command, which closes the socket, or writes an errno
//	runner  lowers a memory limit that is below confine.HelperMemory
const (
	// helperWord follows runnerlink.Word in the helper's arguments. Then come SOCKET FILES PROCESSES UMASK RLIMITS ARGV…
	helperWord = "limited"
	// keepUmask, as UMASK, tells the helper to leave the umask as it is.
	keepUmask = 0o1000
)

// forkLimited starts a command within the attempt's limits. The caller must call awaitExec.
func (a *attempt) forkLimited(c *command, attr *syscall.ProcAttr) (p *process, err error) {
	umask := uint32(keepUmask)
	if a.exec.HasUmask && !threadsHaveUmask() {
		umask = a.exec.Umask
	}
	needsHelper := umask != keepUmask || len(a.exec.Rlimits) > 0
	files, processes := a.cgroup.SetLimits(a.exec.Limits, needsHelper)
	if files == 0 && processes == 0 && !needsHelper {
		err = c.program.Exec(c.argv, func(path string, argv []string) (err error) {
			p, err = a.fork(path, argv, attr)
			return err
		})
		return p, err
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = unix.Close(pair[1]) }()
	argv := append([]string{"hb", runnerlink.Word, helperWord, fmt.Sprint(len(attr.Files)), fmt.Sprint(files), fmt.Sprint(processes), fmt.Sprint(umask), formatRlimits(a.exec.Rlimits)}, c.argv...)
	attr.Files = append(attr.Files, uintptr(pair[1]))
	if p, err = a.fork(runnerlink.Self, argv, attr); err != nil {
		_ = unix.Close(pair[0])
		return nil, err
	}
	p.helper = os.NewFile(uintptr(pair[0]), "helper")
	return p, nil
}

// awaitExec takes the runner's turns with a helper, and returns the error of its exec.
func (a *attempt) awaitExec(p *process) error {
	if p.helper == nil {
		return nil
	}
	defer func() { _ = p.helper.Close() }()
	l, b := cmp.Or(a.exec.Limits, &wire.RunnerLimits{}), make([]byte, 1)
	_, _ = p.helper.Read(b) // a helper that dies is reported like a command that does
	if l.Processes > 0 {
		a.cgroup.Limit("pids.max", fmt.Sprint(l.Processes))
	}
	a.raiseHardLimits(p.pid)
	_, _ = p.helper.Write(b)
	if _, err := io.ReadFull(p.helper, b); err == nil {
		return syscall.Errno(b[0])
	}
	if l.MemoryBytes > 0 && l.MemoryBytes < confine.HelperMemory {
		a.cgroup.Limit("memory.max", fmt.Sprint(l.MemoryBytes))
	}
	return nil
}

// helperMain runs the helper. It returns only if the command cannot be executed.
func helperMain(args []string) int {
	var numbers [4]uint64
	if len(args) <= len(numbers)+1 {
		return int(core.CodeUsage)
	}
	for i := range numbers {
		var err error
		if numbers[i], err = strconv.ParseUint(args[i], 10, 32); err != nil {
			return int(core.CodeUsage)
		}
	}
	socket, argv, env := int(numbers[0]), args[len(numbers)+1:], os.Environ()
	unix.CloseOnExec(socket)
	if numbers[3] != keepUmask {
		unix.Umask(int(numbers[3]))
	}
	p, _ := program.Find(argv[0], "", env) // the runner has found it, and exec fails if it is gone

	// With one processor, no collections and raw system calls, the runtime starts no more threads.
	debug.SetGCPercent(-1)
	runtime.GOMAXPROCS(1)
	transferByte(unix.SYS_WRITE, socket, 0)
	transferByte(unix.SYS_READ, socket, 0)
	err := lowerLimit(unix.RLIMIT_NOFILE, numbers[1])
	if err == nil {
		err = lowerLimit(unix.RLIMIT_NPROC, numbers[2])
	}
	if err == nil {
		err = setRlimits(args[len(numbers)])
	}
	if err == nil {
		err = p.Exec(argv, func(path string, argv []string) error { return syscall.Exec(path, argv, env) })
	}
	errno, _ := linux.Errno(err).(syscall.Errno)
	transferByte(unix.SYS_WRITE, socket, byte(errno))
	return int(core.CodeNotExec)
}

// transferByte reads or writes one byte without involving the scheduler.
func transferByte(call uintptr, fd int, b byte) {
	for errno := unix.EINTR; errno == unix.EINTR; {
		_, _, errno = unix.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(&b)), 1)
	}
}

// lowerLimit sets a resource limit to n, or to the hard limit if that is lower. Zero leaves it.
func lowerLimit(resource int, n uint64) error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(resource, &limit); err != nil || n == 0 {
		return err
	}
	n = min(n, limit.Max)
	return syscall.Setrlimit(resource, &syscall.Rlimit{Cur: n, Max: n})
}
