package runnerd

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// startScript runs a shell script in a new directory, after change has completed its order.
func (w *workshop) startScript(script string, change func(*wire.RunnerExec)) (f core.Fence, dir string) {
	w.fence += 1 << 20
	dir = w.t.TempDir()
	e := &wire.RunnerExec{
		Fence: uint64(w.fence), Cwd: dir, Argv: [][]byte{[]byte("sh"), []byte("-c"), []byte(script)},
		Env: [][]byte{[]byte("PATH=/usr/bin:/bin"), []byte(runnerlink.FenceVariable(w.fence)), []byte(runnerlink.NodeVariable(someNode))},
	}
	change(e)
	w.send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: e}})
	return w.fence, dir
}

func contentOf(dir, name string) string {
	data, _ := os.ReadFile(filepath.Join(dir, name)) // empty if it is missing
	return strings.Join(strings.Fields(string(data)), " ")
}

// inBothWays runs a test with cgroups, where there are any, and without.
func inBothWays(t *testing.T, test func(*testing.T, *workshop)) {
	for name, bare := range map[string]bool{"cgroups": false, "bare": true} {
		t.Run(name, func(t *testing.T) { test(t, newWith(t, options{bare: bare})) })
	}
}

func TestASignalGoesToTheCommandAlone(t *testing.T) {
	inBothWays(t, func(t *testing.T, w *workshop) {
		f, dir := w.startScript(`
			mkfifo pipe; cat pipe >log & exec 3>pipe
			sh -c 'trap "echo TERM >child; exit" TERM; echo ready; while :; do sleep 0.05; done' 3>&- &
			trap 'echo saved >&3; exit 3' USR1; echo ready; wait`,
			func(e *wire.RunnerExec) { e.Signal = int32(syscall.SIGUSR1) })
		w.until(f, func(text string) bool { return strings.Count(text, "ready") == 2 })
		w.terminate(f, time.Hour)
		r := w.result()
		if r.Exit != 3 || !r.Cancelled || contentOf(dir, "log") != "saved" || contentOf(dir, "child") != "TERM" {
			t.Errorf("the log has %q, and the child got %q: %v", contentOf(dir, "log"), contentOf(dir, "child"), r)
		}
	})
}

func TestALeftoverGetsSIGTERMAndItsGrace(t *testing.T) {
	inBothWays(t, func(t *testing.T, w *workshop) {
		_, dir := w.startScript(`
			sh -c 'trap "sleep 0.5; echo clean >state; exit" TERM; : >state; while :; do sleep 0.05; done' &
			until [ -e state ]; do sleep 0.01; done`,
			func(e *wire.RunnerExec) { e.GraceNanos = int64(time.Hour) })
		if r := w.result(); !r.Good() || r.EndedChildren == 0 || contentOf(dir, "state") != "clean" {
			t.Errorf("its state is %q: %v", contentOf(dir, "state"), r)
		}
	})
}

func TestALeftoverThatLingersDoesNotSpoilTheResult(t *testing.T) {
	w := newWorkshop(t)
	f, _ := w.startScript(`
		sh -c 'trap "echo TERM" TERM; : >ready; while :; do sleep 0.05; done' &
		until [ -e ready ]; do sleep 0.01; done`,
		func(e *wire.RunnerExec) { e.GraceNanos = int64(time.Hour) })
	w.until(f, func(text string) bool { return strings.Contains(text, "TERM\n") })
	w.terminate(f, time.Millisecond)
	if r := w.result(); !r.Good() {
		t.Errorf("got %v", r)
	}
}

func TestALoggerThatStillReadsDoesNotSpoilTheResult(t *testing.T) {
	const script = `
		mkfifo pipe
		{ cat; echo reading >&2; until [ -e go ]; do sleep 0.05; done; sleep 0.3; echo end; } <pipe >log &
		exec >pipe; echo line`
	for name, c := range map[string]struct {
		signal syscall.Signal
		grace  time.Duration
		log    string
	}{
		"it reads to the end":   {grace: time.Hour, log: "line end"},
		"also with --signal":    {signal: syscall.SIGUSR1, grace: time.Hour, log: "line end"},
		"the grace period ends": {grace: time.Millisecond, log: "line"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorkshop(t)
			f, dir := w.startScript(script, func(e *wire.RunnerExec) { e.Signal = int32(c.signal) })
			w.until(f, func(text string) bool { return strings.Contains(text, "reading") })
			w.letRun(f, time.Second) // it notices that the command has exited
			w.terminate(f, c.grace)
			complete := c.log == "line end"
			if complete {
				if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			r := w.result()
			if !r.Good() || contentOf(dir, "log") != c.log || (r.EndedChildren == 0) != complete {
				t.Errorf("the log has %q: %v", contentOf(dir, "log"), r)
			}
		})
	}
}

func TestALoggerBehindANamedPipeReadsItToItsEnd(t *testing.T) {
	w := newWorkshop(t)
	_, dir := w.startScript(`mkfifo pipe; while read l; do sleep 0.2; echo $l; done <pipe >log & exec >pipe; seq 4`, func(*wire.RunnerExec) {})
	if r := w.result(); r.EndedChildren != 0 || contentOf(dir, "log") != "1 2 3 4" {
		t.Errorf("the log has %q: %v", contentOf(dir, "log"), r)
	}
}

func TestSIGTERMReachesOtherProcessGroups(t *testing.T) {
	inBothWays(t, func(t *testing.T, w *workshop) {
		f, _ := w.startScript(`setsid sh -c 'echo ready; while :; do sleep 600; done' & wait`, func(*wire.RunnerExec) {})
		w.until(f, func(text string) bool { return strings.Contains(text, "ready") })
		w.terminate(f, time.Hour)
		if r := w.result(); r.Signal != int32(syscall.SIGTERM) {
			t.Errorf("got %v", r)
		}
	})
}

func TestMemoryLeavesOutMappedFiles(t *testing.T) {
	if _, err := exec.LookPath("/usr/bin/python3"); err != nil {
		t.Skip("SKIPPED: without python3, mapped files are NOT tested")
	}
	w := newWorkshop(t)
	f, dir := w.startScript(`exec python3 -c 'import mmap, os, sys, time, zlib
f = open("data", "w+b"); f.truncate(200 << 20)
data = mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ); zlib.crc32(data)
print("RssFile" if "RssShmem:\t       0" in open("/proc/self/status").read() else "tmpfs", flush=True)
while not os.path.exists("go"): time.sleep(0.05)'`, func(*wire.RunnerExec) {})
	if strings.Contains(w.until(f, func(text string) bool { return text != "" }), "tmpfs") {
		t.Skip("SKIPPED: temporary files are in memory here, so mapped files are NOT tested")
	}
	w.letRun(f, 6*maxSamplePause)
	if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if r := w.result(); !r.Good() || r.MaxRssBytes == 0 || r.MaxRssBytes > 100<<20 {
		t.Errorf("got %v", r)
	}
}

func TestWhoHasAPrivateFUSEMount(t *testing.T) {
	got := privateOwners(`/dev/sda1 / ext4 rw 0 0
far: /home/sam/my\040share fuse.sshfs rw,nosuid,user_id=1000,group_id=1000 0 0
open /mnt fuse rw,user_id=1001,group_id=1001,allow_other 0 0
fusectl /sys/fs/fuse/connections fusectl rw 0 0
`)
	if !slices.Equal(got, []uint32{1000}) {
		t.Errorf("got %v", got)
	}
}
