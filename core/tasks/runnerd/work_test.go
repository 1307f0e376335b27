package runnerd

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/tasks/stored"
	"hb/core/tasks/workdir"
)

// A task may write its result in its first hour and run for a day: nobody has had the time to
// fetch that when it ends.
func TestWhatATaskHasLeftIsKeptFromItsEndOn(t *testing.T) {
	w := newWorkshop(t)
	root, err := workdir.Make(w.dir, w.fence+1<<20, false)
	if err != nil {
		t.Fatal(err)
	}
	root.Close()
	f := w.start(spec{argv: []string{"sh", "-c", "echo out; until test -s ../../spool/*; do sleep 0.01; done; touch -d '3 days ago' . ../../spool/*"}, cwd: workdir.Path(w.dir, w.fence+1<<20)})
	if r := w.result(); r.Exit != 0 {
		t.Fatal(r)
	}
	left, err := stored.In(w.dir).List(func(core.Fence) bool { return false })
	if err != nil || len(left) != 1 || left[0].Fence != f || time.Since(time.Unix(0, left[0].Written)) > 24*time.Hour {
		t.Errorf("it has left %+v, %v", left, err)
	}
	if out := w.output(f); len(out) != 1 || out[0].data != "out\n" {
		t.Errorf("%v is left of its output", out)
	}
}
