package host

import (
	"os"
	"os/signal"
	"syscall"

	"hb/commands/call"
	"hb/core"
)

// runAsInit runs a program as a container's init does, and returns its exit code. It forwards
// signals and reaps orphans. A node with PID 1 cannot do that itself, since it would take its
// children's exit statuses from os/exec.
func runAsInit(program string, args []string) error {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1)
	child, err := os.StartProcess(program, args, &os.ProcAttr{
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr},
		Sys:   &syscall.SysProcAttr{Setpgid: true}, // or it would get a terminal's signals twice
	})
	if err != nil {
		return core.Faultf(core.CodeInternal, "cannot start %s again below the first process: %v", program, err)
	}
	go func() {
		for sig := range signals {
			_ = child.Signal(sig) // it may have ended
		}
	}()
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case err == syscall.EINTR:
		case err != nil:
			return core.Faultf(core.CodeInternal, "cannot wait for %s: %v", program, err)
		case pid == child.Pid && status.Signaled():
			return call.Exit(128 + int(status.Signal()))
		case pid == child.Pid:
			return call.Exit(status.ExitStatus())
		}
	}
}
