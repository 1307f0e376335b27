package runnerd

import (
	"os"
	"testing"
	"time"

	"hb/core"
	"hb/core/tasks/stored"
	"hb/core/tasks/synced"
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

func TestARunnerMarksItsDirectoriesWhenTheMachineStops(t *testing.T) {
	stop := make(chan struct{})
	w := newWith(t, options{Stop: stop})
	const fence = 1 << 20
	marker := synced.NewMarker(synced.Options{DataDir: w.dir, IsLive: func(core.Fence) bool { return true }})
	must(t, marker.Begin(fence))
	must(t, os.Mkdir(workdir.Path(w.dir, fence), 0o700))
	w.start(spec{argv: []string{"sh", "-c", "echo done >result"}, cwd: workdir.Path(w.dir, fence)})
	w.result()
	close(stop) // the daemon is still there, but is killed before it has synced anything
	err := await(t, w.ended, "its end")
	w.ended <- err // for the cleanup
	must(t, os.WriteFile(workdir.Dir(w.dir)+"/.mount", []byte("an earlier boot"), 0o600))
	if err != nil || synced.IsDoubtful(w.dir, fence) {
		t.Errorf("the runner process has ended with %v, and the directory is doubtful: %t", err, synced.IsDoubtful(w.dir, fence))
	}
}
