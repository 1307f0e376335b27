package runnerd

import (
	"strings"
	"testing"
	"time"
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
