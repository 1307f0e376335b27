package runnerd

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/wire"
	"hb/netutil/nettest"
)

func TestOutputOfExecDoesNotWaitForTheDisk(t *testing.T) {
	s := newSpool(filepath.Join(t.TempDir(), "1"))
	s.writeBehind()
	s.disk.mu.Lock() // as during a write that hangs
	s.write(1, []byte("text"))
	truncated, err := s.end()
	want := record(1, "text")
	var out wire.RunnerOutput
	s.readOverflow(&out, 0, maxRecord)
	if truncated || !bytes.Equal(out.Data, want) {
		t.Errorf("in memory: %q (%v), want %q", out.Data, err, want)
	}
	s.disk.mu.Unlock()
	s.mu.Lock()
	s.awaitFlush(patience, func() bool { return false })
	s.mu.Unlock()
	if got, err := os.ReadFile(s.path); !bytes.Equal(got, want) {
		t.Errorf("on the disk once it works again: %q (%v), want %q", got, err, want)
	}
}

func TestASlowDiskLosesNoOutputOfExec(t *testing.T) {
	s := newSpool(filepath.Join(t.TempDir(), "1"))
	s.writeBehind()
	s.disk.mu.Lock()
	var want []byte
	for i := range 2 * maxOverflow / maxRecord {
		data := bytes.Repeat([]byte{byte(i)}, maxRecord)
		if i == maxOverflow/(spoolHeader+maxRecord) { // the memory is full
			go s.disk.mu.Unlock()
		}
		s.write(1, data)
		want = append(want, record(1, string(data))...)
	}
	_, why := s.end()
	if got, err := os.ReadFile(s.path); !bytes.Equal(got, want) {
		t.Errorf("got %d bytes (%v, %v), want %d", len(got), why, err, len(want))
	}
}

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
