package proc

import (
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"testing"
)

// Programs in Go or Java, or with a pool of threads, start their helpers from any thread.
func TestTheOffspringOfEveryThreadIsSeen(t *testing.T) {
	self := os.Getpid()
	var held, begun sync.WaitGroup
	held.Add(2)
	helpers := [2]*exec.Cmd{exec.Command("sleep", "1000"), exec.Command("sleep", "1000")}
	for _, c := range helpers {
		begun.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			held.Done()
			held.Wait() // both have a thread now, and so not the same
			if err := c.Start(); err != nil {
				t.Error(err)
			}
		})
	}
	begun.Wait()
	ofTheFirst := 0
	for _, c := range helpers {
		if c.Process == nil {
			continue
		}
		defer c.Wait()
		defer c.Process.Kill()
		if !slices.Contains(Offspring(self), c.Process.Pid) {
			t.Errorf("%d is no child of %d", c.Process.Pid, self)
		}
		if slices.Contains(Children(self, self), c.Process.Pid) {
			ofTheFirst++
		}
	}
	if ofTheFirst == len(helpers) {
		t.Error("one thread started both: this tested nothing")
	}
}
