package runnerd

import (
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/tasks/spool"
)

func isReady(output string) bool { return strings.Contains(output, "ready") }

func TestEveryProcessGetsTheGraceTime(t *testing.T) {
	const child = `sh -c 'trap "sleep 0.5; echo saved; exit" TERM; echo ready; while :; do sleep 0.05; done'`
	for how, script := range map[string]string{"child": child + "; echo next", "daemon": "(setsid " + child + " &); sleep 1000"} {
		both(t, how, func(t *testing.T, w *workshop) {
			f := w.start(shell(script))
			w.until(f, isReady)
			w.terminate(f, time.Hour)
			if r := w.result(); !r.Cancelled || string(r.StdoutTail) != "ready\nsaved\n" {
				t.Error(r)
			}
		})
	}
}

func TestALoggerFinishesAfterItsScript(t *testing.T) {
	both(t, "beside a process that holds its pipe", func(t *testing.T, w *workshop) {
		w.start(spec{argv: []string{"bash", "-c", `exec > >(cat; sleep 0.3; echo closed); sleep 1000 & echo line`}})
		if r := w.result(); string(r.StdoutTail) != "line\nclosed\n" || r.EndedChildren != 1 {
			t.Error(r)
		}
	})
}

func TestACancellationAfterTheExitDoesNotChangeTheResult(t *testing.T) {
	for _, keepsChildren := range []bool{false, true} {
		w := newWorkshop(t)
		// The runner process hangs in opening this mark, as on a slow disk, until the test opens it too.
		mark := spool.Path(w.dir, 1<<20) + spool.FailedMark
		must(t, unix.Mkfifo(mark, 0o600))
		f := w.start(spec{argv: []string{"sh", "-c", "echo done; exit 3"}, keep: keepsChildren})
		awaitGone(t, int(w.started().Pid))
		w.terminate(f, time.Millisecond)
		w.read(f, 0) // the answer shows that the order has been taken
		reader, err := os.OpenFile(mark, os.O_RDWR, 0)
		must(t, err)
		if r := w.result(); r.Exit != 3 || r.Cancelled {
			t.Errorf("keep_children %t: got %v, want the command's own result", keepsChildren, r)
		}
		must(t, reader.Close())
	}
}
