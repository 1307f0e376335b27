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

func TestOnlyAProcessThatHasNotRunYetIsStarting(t *testing.T) {
	if !(Stat{State: 'R'}).starting() || !(Stat{State: 'D'}).starting() {
		t.Error("a new process that waits for a processor or a disk is not starting")
	}
	for script, settled := range map[string]func(Stat) bool{
		"read line":           func(s Stat) bool { return s.State == 'S' },
		"while :; do :; done": func(s Stat) bool { return s.State == 'R' && s.UserTicks > 0 },
	} {
		cmd := exec.Command("sh", "-c", script)
		if _, err := cmd.StdinPipe(); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		pid := cmd.Process.Pid
		poll, deadline := time.Tick(time.Millisecond), time.Now().Add(time.Minute)
		for s, _ := StatOf(pid); !settled(s) || AnyStarting([]int{pid}); s, _ = StatOf(pid) {
			if time.Now().After(deadline) {
				t.Errorf("%q is still starting: %+v", script, s)
				break
			}
			<-poll
		}
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
}
