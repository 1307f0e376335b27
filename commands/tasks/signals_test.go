package tasks_test

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"hb/commands/apptest"
	"hb/commands/fakenode"
)

// running starts `hb run` and waits until it waits for its task.
func running(t *testing.T, task string, flags ...string) (*fakenode.Node, *apptest.Child) {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	f, stop, err := fakenode.Start("three", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	c := apptest.StartChild(t, socket, append(append([]string{"run"}, flags...), "--", task)...)
	request := "FollowOutput"
	if slices.Contains(flags, "--drain") { // the fake node gives a rolling run no elements
		request = "WaitTask"
	}
	if !f.WaitAsked(request, 1) {
		t.Fatal("hb run did not wait for its task")
	}
	return f, c
}

func TestTheFirstInterruptCancelsTheTaskAndWaits(t *testing.T) {
	_, c := running(t, "forever")
	c.Process.Signal(syscall.SIGINT)
	if code := c.Code(); code != 130 || !c.BySignal() {
		t.Errorf("exit code %d, want an end by SIGINT: %s", code, c.Errors.String())
	}
	for _, words := range []string{"hb: cancelling task ", " was cancelled"} {
		if !strings.Contains(c.Errors.String(), words) {
			t.Errorf("it does not say %q: %s", words, c.Errors.String())
		}
	}
}

func TestTheSecondInterruptDetaches(t *testing.T) {
	f, c := running(t, "stubborn")
	c.Process.Signal(syscall.SIGINT)
	if !f.WaitAsked("CancelTask", 1) {
		t.Fatal("the first interrupt cancelled nothing")
	}
	c.Process.Signal(syscall.SIGINT)
	if code := c.Code(); code != 130 || !c.BySignal() {
		t.Errorf("exit code %d, want an end by SIGINT", code)
	}
	for _, id := range f.IDs() {
		if !strings.Contains(c.Errors.String(), "detached from task "+id+", which is being cancelled") || !strings.Contains(c.Errors.String(), "hint: hb task wait "+id) {
			t.Errorf("it does not print the ID %s: %s", id, c.Errors.String())
		}
	}
}

func TestAnInterruptStopsARollingRun(t *testing.T) {
	f, c := running(t, "forever", "--all", "--drain")
	c.Process.Signal(syscall.SIGINT)
	if code := c.Code(); code != 130 || !c.BySignal() {
		t.Errorf("exit code %d, want an end by SIGINT: %s", code, c.Errors.String())
	}
	for _, words := range []string{"hb: cancelling task ", " was cancelled"} {
		if !strings.Contains(c.Errors.String(), words) {
			t.Errorf("it does not say %q: %s", words, c.Errors.String())
		}
	}
	if n := f.AskedFor("SubmitTask"); n != 1 {
		t.Errorf("%d tasks were submitted", n)
	}
}

func TestTerminateCancelsTheTaskAndWaits(t *testing.T) {
	f, c := running(t, "forever")
	c.Process.Signal(syscall.SIGTERM)
	if !f.WaitAsked("CancelTask", 1) {
		t.Fatal("SIGTERM cancelled nothing")
	}
	if code := c.Code(); code != 143 || !strings.Contains(c.Errors.String(), " was cancelled") {
		t.Errorf("exit code %d, want 143 after the task's end: %s", code, c.Errors.String())
	}
}

func TestTheWaitAfterTerminateHasALimit(t *testing.T) {
	t.Parallel()
	f, c := running(t, "stubborn", "--grace", "1ms")
	c.Process.Signal(syscall.SIGTERM)
	if !f.WaitAsked("CancelTask", 1) {
		t.Fatal("SIGTERM cancelled nothing")
	}
	c.Process.Signal(syscall.SIGTERM) // as timeout(1) does
	if code := c.Code(); code != 143 || !strings.Contains(c.Errors.String(), "which is being cancelled") {
		t.Errorf("exit code %d, want 143 and the task's ID: %s", code, c.Errors.String())
	}
}

func TestTerminateDoesNotCallAnUnansweredSubmissionCancelled(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	silent, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c := apptest.StartChild(t, socket, "run", "--", "true")
	conn, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c.Process.Signal(syscall.SIGTERM)
	if code := c.Code(); code != 125 || !strings.Contains(c.Errors.String(), "may or may not have been submitted") {
		t.Errorf("exit code %d, want 125 for an unknown outcome: %s", code, c.Errors.String())
	}
}

// wantDetached sends a signal, which must leave the task running.
func wantDetached(t *testing.T, sig syscall.Signal, flags ...string) {
	t.Helper()
	f, c := running(t, "forever", flags...)
	c.Process.Signal(sig)
	if code := c.Code(); code != 125 {
		t.Errorf("%v: exit code %d, want 125", sig, code)
	}
	if f.AskedFor("CancelTask") > 0 || !strings.Contains(c.Errors.String(), "which continues") {
		t.Errorf("%v: the task was not left alone: %s", sig, c.Errors.String())
	}
}

func TestHangUpDetaches(t *testing.T) { wantDetached(t, syscall.SIGHUP) }

func TestTerminateDetachesFromARollingRun(t *testing.T) {
	wantDetached(t, syscall.SIGTERM, "--all", "--drain")
}

func TestTerminateDetachesWhileTheMachineShutsDown(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "systemctl"), []byte("#!/bin/sh\necho stopping\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	wantDetached(t, syscall.SIGTERM)
}

func TestInterruptingAWaitNeverCancels(t *testing.T) {
	f, c := running(t, "forever")
	id := f.IDs()[0]
	waiter := apptest.StartChild(t, strings.TrimPrefix(c.Env[len(c.Env)-1], "HB_SOCKET="), "task", "wait", id)
	if !f.WaitAsked("WaitTask", 1) {
		t.Fatal("hb task wait does not wait")
	}
	waiter.Process.Signal(syscall.SIGINT)
	if code := waiter.Code(); code != 130 {
		t.Errorf("exit code %d, want 130", code)
	}
	if f.AskedFor("CancelTask") > 0 {
		t.Error("the task was cancelled")
	}
}

func TestAStreamEndsWhenItsReaderGoesAwayThoughNothingHappens(t *testing.T) {
	f, c := running(t, "forever")
	socket, id := strings.TrimPrefix(c.Env[len(c.Env)-1], "HB_SOCKET="), f.IDs()[0]
	for kind, args := range map[string][]string{
		"FollowEvents": {"events"}, "FollowLog": {"log", "-f", "--from", "9"}, "FollowOutput": {"logs", "-f", id},
	} {
		before := f.AskedFor(kind)
		c := apptest.StartChild(t, socket, args...)
		if !f.WaitAsked(kind, before+1) {
			t.Fatalf("hb %v did not ask", args)
		}
		c.Reader.Close()
		if code := c.Code(); code != 141 || c.Errors.Len() > 0 && kind != "FollowOutput" {
			t.Errorf("hb %v: exit code %d: %s", args, code, c.Errors.String())
		}
	}
}

func TestWhoWaitsIsToldThatTheNodeIsGone(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	f, stop, err := fakenode.Start("three", socket)
	if err != nil {
		t.Fatal(err)
	}
	// hb reports the absence after 3 s. The rest of the timeout is for a busy machine.
	c := apptest.StartChild(t, socket, "run", "--timeout", "10s", "--", "forever")
	if !f.WaitAsked("FollowOutput", 1) {
		t.Fatal("hb run did not wait for its task")
	}
	stop()
	if code := c.Code(); code != 125 {
		t.Errorf("exit code %d, want 125", code)
	}
	for _, words := range []string{"hb: waiting for the node: no node answers: " + socket, "hb: gave up waiting for task "} {
		if strings.Count(c.Errors.String(), words) != 1 {
			t.Errorf("it does not say %q once: %s", words, c.Errors.String())
		}
	}
}
