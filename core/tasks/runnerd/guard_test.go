package runnerd

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/core/linux/cgroupfs"
	"hb/core/linux/proc"
	"hb/core/tasks/confine"
	"hb/core/tasks/runnerlink"
	"hb/core/tasks/supervise"
	"hb/core/wire"
)

func TestAnAttemptWithALeaseEndsWhateverHappensToTheRunner(t *testing.T) {
	// The lease must outlast the start. Only beside a stopped runner does the watchdog wait for its end.
	for sig, lease := range map[syscall.Signal]time.Duration{syscall.SIGKILL: time.Hour, syscall.SIGSTOP: 6 * time.Second} {
		t.Run(sig.String(), func(t *testing.T) {
			// The watchdog of a killed runner may outlive the test, so no other uses this fence.
			w := &workshop{t: t, dir: t.TempDir(), fence: core.Fence(time.Now().UnixNano())}
			if err := runnerlink.Start(runnerlink.Options{DataDir: w.dir, Build: "test", Linger: supervise.Forever}); err != nil {
				t.Fatal(err)
			}
			w.connect()
			s := shell(`(setsid sh -c 'echo $$; exec sleep 1000' &); exec sleep 1000`)
			s.until = now().Add(lease)
			daemon, err := strconv.Atoi(strings.TrimSpace(w.until(w.start(s), func(text string) bool { return strings.HasSuffix(text, "\n") })))
			if err == nil {
				err = syscall.Kill(int(w.pid), sig)
			}
			if err != nil {
				t.Fatal(err)
			}
			if !proc.AwaitEnd(daemon, patience) {
				t.Errorf("process %d of the attempt runs on", daemon)
			}
			if sig == syscall.SIGKILL { // the next runner removes the cgroups
				proc.AwaitEnd(int(w.pid), patience)
				w.ended = make(chan error, 1)
				w.serve(options{})
				w.connect()
				return
			}
			if err := syscall.Kill(int(w.pid), syscall.SIGCONT); err != nil {
				t.Fatal(err)
			}
			if r := w.result(); !r.Lost {
				t.Errorf("it ends with %v", r)
			}
			w.send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
			proc.AwaitEnd(int(w.pid), patience)
		})
	}
}

func TestAProcessInANestedCgroupEndsWithItsAttempt(t *testing.T) {
	own, err := cgroupfs.OwnDir()
	if err == nil {
		err = confine.Check(t.TempDir())
	}
	if err != nil {
		t.Skipf("SKIPPED: nested cgroups are NOT tested in this run: %v", err)
	}
	path, err := cgroupfs.OwnPath()
	if err != nil {
		t.Fatal(err)
	}
	w := newWorkshop(t)
	f := w.start(shell(`inner=` + strings.TrimSuffix(own, path) + `$(sed -n 's/^0:://p' /proc/self/cgroup)/inner
		mkdir $inner; setsid sleep 1000 & echo $! >$inner/cgroup.procs && echo $! $inner`))
	w.result()
	word, inner, _ := strings.Cut(strings.TrimSpace(w.until(f, func(text string) bool { return strings.HasSuffix(text, "\n") })), " ")
	if pid, err := strconv.Atoi(word); err != nil || runs(pid) {
		t.Errorf("process %s runs on", word)
	}
	if _, err := os.Stat(filepath.Dir(inner)); err == nil {
		t.Errorf("the cgroup %s is left", inner)
	}
}
