package apptest

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
)

// A Child is a process that a test has started.
type Child struct {
	*exec.Cmd
	Reader io.Closer    // the reading end of its standard output
	Errors bytes.Buffer // its standard error
}

// Interruptible lets SIGINT reach the processes that the test starts. Tests that run in the
// background ignore it, and their children would inherit that.
func Interruptible(t *testing.T) {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	t.Cleanup(func() { signal.Stop(interrupts) })
}

// StartChild starts hb as a client of the node at socket. It kills hb when the test ends.
func StartChild(t *testing.T, socket string, args ...string) *Child {
	t.Helper()
	Interruptible(t)
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := &Child{Cmd: exec.Command(binary, args...)}
	c.Args[0] = "hb"
	c.Env = append(os.Environ(), "HB_SOCKET="+socket)
	c.Stderr = &c.Errors
	c.Reader, err = c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Process.Kill() }) // it may have ended
	return c
}

// Code waits for the process to end, and returns its exit code as a shell would.
func (c *Child) Code() int {
	var exit *exec.ExitError
	if !errors.As(c.Wait(), &exit) {
		return 0
	}
	if status := exit.Sys().(syscall.WaitStatus); status.Signaled() {
		return 128 + int(status.Signal())
	}
	return exit.ExitCode()
}

// BySignal reports whether a signal ended the process. Call it after Code.
func (c *Child) BySignal() bool {
	return c.ProcessState.Sys().(syscall.WaitStatus).Signaled()
}
