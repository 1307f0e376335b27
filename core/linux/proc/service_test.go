package proc

import (
	"os"
	"syscall"
	"testing"

	"hb/netutil/nettest"
)

// startBash starts a script whose $0 is an empty file. The function returns what that contains.
func startBash(t *testing.T, c Command, script string) (*Watchdog, func() string) {
	t.Helper()
	file := emptyFile(t)
	c.Path, c.Args, c.Env = "/bin/bash", []string{"bash", "-c", script, file}, os.Environ()
	c.Stdio, c.OwnGroup = [3]int{0, 1, 2}, true
	w, err := Start(c)
	if err != nil {
		t.Fatal(err)
	}
	return w, func() string { text, _ := os.ReadFile(file); return string(text) }
}

func TestAReloadSparesTheWorkersOfAService(t *testing.T) {
	const server = `trap 'kill $!; wait $!; exit $?' HUP; sh -c 'echo ready >"$0"; exec sleep 600' "$0" & while :; do sleep 0.05; done 2>/dev/null`
	for service, workerDiesOf := range map[bool]syscall.Signal{true: syscall.SIGTERM, false: syscall.SIGHUP} {
		w, written := startBash(t, Command{Service: service}, server)
		nettest.Eventually(t, "the worker starts", func() bool { return written() != "" })
		w.Signal(syscall.SIGHUP)
		if r := w.Wait(func(Report) {}); r.Status.ExitStatus() != 128+int(workerDiesOf) {
			t.Errorf("service %v: the worker exits %d, want %v", service, r.Status.ExitStatus(), workerDiesOf)
		}
	}
}

func TestALoggerFinishesAfterItsScript(t *testing.T) {
	w, written := startBash(t, Command{}, `exec > >(exec >"$0"; cat; sleep 0.3; echo closed); sleep 600 & echo line`)
	if r := w.Wait(func(Report) {}); written() != "line\nclosed\n" || r.Cleared != 1 {
		t.Errorf("the log is %q; %+v", written(), r)
	}
}

func TestALeftoverGetsSIGTERMAndThenSIGKILL(t *testing.T) {
	w, written := startBash(t, Command{}, `(trap 'echo TERM >>"$0"' TERM; echo ready >"$0"; while :; do sleep 0.05; done) &
		until [ -s "$0" ]; do sleep 0.01; done`)
	if r := w.Wait(func(Report) {}); written() != "ready\nTERM\n" || r.Cleared == 0 {
		t.Errorf("the leftover wrote %q; %+v", written(), r)
	}
}
