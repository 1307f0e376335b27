package dispatch

import (
	"strings"
	"testing"
	"time"

	"hb/core"
)

func TestATaskMayWaitForTheMemoryOfAnother(t *testing.T) {
	d := newDesk(t, 2)
	d.opt.Finishing = func(core.Fence) bool { return false }
	d.submit(1, job())
	d.settle()
	d.submit(2, job())
	d.settle()
	fences := []core.Fence{d.fence(1), d.fence(2)}
	held := Held{Node: 1, Instance: 1, Fences: fences, Begun: map[core.Fence]int64{fences[0]: 0}, ShortOfMemory: fences[1:]}
	for range 60 {
		d.do(held)
		if got := d.wait(time.Second); len(got) > 0 {
			t.Fatalf("while it waits for memory: %v, want nothing", got)
		}
	}
	for i, fence := range fences {
		task, _ := d.opt.Ledger().OpenGrant(fence)
		if why := d.Explain(d.now, task.Spec, core.TaskID(task.Id)).Waits; strings.Contains(why, "memory") != (i == 1) {
			t.Errorf("task %d waits because %q, want only task 2 to wait for memory", i+1, why)
		}
	}
	if got := d.wait(startLimit); len(got) == 0 {
		t.Error("once its member is silent: nothing, want it asked back")
	}
}
