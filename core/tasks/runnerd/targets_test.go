package runnerd

import (
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/tasks/confine"
	"hb/core/wire"
)

func asExec(e *wire.RunnerExec) {
	e.Detached = true
	e.KeepChildren = true
	e.AllowSetuid = true
}

// pidIn returns the process whose ID a script has written to a file, and kills it after the test.
func pidIn(t *testing.T, dir, name string) int {
	t.Helper()
	pid, err := strconv.Atoi(contentOf(dir, name))
	must(t, err)
	start := startTicks(pid)
	t.Cleanup(func() {
		if start != 0 && startTicks(pid) == start {
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	})
	return pid
}

// stubborn writes a script that ignores SIGTERM, and puts its process ID into the file $1.
const stubborn = `echo 'trap "" TERM; echo $$ >$1; exec sleep 100' >stubborn
await() { for f; do until [ -s $f ]; do sleep 0.01; done; done; }
`

func TestEndingExecSparesOnlyDaemons(t *testing.T) {
	both(t, "cancel", func(t *testing.T, w *workshop) {
		f, dir := w.startScript(stubborn+`setsid -f sh -c 'echo $$ >daemon; env -i setsid sh stubborn worker & wait'
			(sh stubborn orphan &)
			env -i setsid sh -c '(sh stubborn cousin &); sh stubborn child; true' &
			await daemon worker orphan cousin child; echo ready; wait`, asExec)
		w.until(f, isReady)
		w.terminate(f, 100*time.Millisecond)
		w.result()
		w.start(shell("true")) // the end of a later attempt spares them, too
		w.result()
		for name, want := range map[string]bool{"daemon": true, "worker": true, "orphan": false, "cousin": false, "child": false} {
			if got := runs(pidIn(t, dir, name)); got != want {
				t.Errorf("the %s runs: %v, want %v", name, got, want)
			}
		}
	})
}

func TestCancellationReachesProcessesInOtherCgroups(t *testing.T) {
	pool := confine.Open(t.TempDir(), false)
	t.Cleanup(pool.Close)
	group := pool.Take()
	if group == nil {
		t.Skip("SKIPPED: no cgroups can be made, so what they do is NOT tested in this run")
	}
	outside := filepath.Join(string(group.Path()), "cgroup.procs")
	for _, signal := range []unix.Signal{0, unix.SIGUSR1} {
		t.Run(signal.String(), func(t *testing.T) {
			w := newWorkshop(t)
			f, dir := w.startScript(stubborn+`echo $$ >`+outside+` || exit
				setsid -f sh stubborn marked
				env -i setsid sh -c '(sh stubborn orphan &); sh stubborn child; true' &
				await marked orphan child; echo ready; wait`, func(e *wire.RunnerExec) { e.Signal = int32(signal) })
			w.until(f, isReady)
			w.terminate(f, 100*time.Millisecond)
			w.result()
			for _, name := range []string{"marked", "orphan", "child"} {
				if runs(pidIn(t, dir, name)) {
					t.Errorf("the process %q has outlived its task", name)
				}
			}
		})
	}
}
