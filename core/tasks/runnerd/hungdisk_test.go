package runnerd

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/wire"
	"hb/netutil/nettest"
)

func TestExecDoesNotStartAfterItsPermit(t *testing.T) {
	w := newWorkshop(t)
	input := filepath.Join(t.TempDir(), "input")
	must(t, unix.Mkfifo(input, 0o600)) // opening it hangs until there is a writer
	startBy := now().Add(200 * time.Millisecond)
	f, dir := w.startScript("echo yes >started", func(e *wire.RunnerExec) {
		asExec(e)
		e.Input = input
		e.StartBy = int64(startBy)
	})
	nettest.Eventually(t, "the permit expires", func() bool { return now() > startBy })
	writer, err := os.OpenFile(input, os.O_RDWR, 0)
	must(t, err)
	if got := w.next(); got.GetUnbegun() != uint64(f) || contentOf(dir, "started") != "" {
		t.Errorf("got %v, want the attempt back", got)
	}
	must(t, writer.Close())
}
