package proc

import (
	"os/exec"
	"testing"
	"time"
)

func TestWithoutAPidfdARunningProcessHasNotEnded(t *testing.T) {
	cmd := exec.Command("sleep", "600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Wait() }()
	if pollEnd(cmd.Process.Pid, 10*time.Millisecond) {
		t.Error("a running process has ended")
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if !pollEnd(cmd.Process.Pid, time.Minute) {
		t.Error("a killed process has not ended")
	}
}
