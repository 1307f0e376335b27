package spool

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hb/core/wire"
)

// patience is how long a test waits for what must come.
const patience = 30 * time.Second

func TestOutputOfExecDoesNotWaitForTheDisk(t *testing.T) {
	s := newSpool(filepath.Join(t.TempDir(), "1"))
	s.writeBehind()
	s.disk.mu.Lock() // as during a write that hangs
	s.Write(1, []byte("text"))
	truncated, err := s.End()
	want := record(1, "text")
	var out wire.RunnerOutput
	s.readOverflow(&out, 0, MaxRecord)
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
	for i := range 2 * maxOverflow / MaxRecord {
		data := bytes.Repeat([]byte{byte(i)}, MaxRecord)
		if i == maxOverflow/(headerSize+MaxRecord) { // the memory is full
			go s.disk.mu.Unlock()
		}
		s.Write(1, data)
		want = append(want, record(1, string(data))...)
	}
	_, why := s.End()
	if got, err := os.ReadFile(s.path); !bytes.Equal(got, want) {
		t.Errorf("got %d bytes (%v, %v), want %d", len(got), why, err, len(want))
	}
}
