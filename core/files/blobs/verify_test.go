package blobs

import (
	"bytes"
	"errors"
	"os"
	"testing"
)

func TestASlowerTransferDoesNotReplaceASyncedCopy(t *testing.T) {
	s, contents := Open(t.TempDir()), []byte("lines")
	id := mustPut(t, s, contents)
	synced, _ := os.Stat(s.Path(id))
	all, _ := s.sumsOf(id)
	late := newArrival(all, s.disk)
	s.begin(id, late) // it asked for the sums before the blob was here
	if err := s.finish(id, late, errors.Join(late.open(t.Context(), s, id), late.add(0, contents))); err != nil {
		t.Fatal(err)
	}
	if now, _ := os.Stat(s.Path(id)); !os.SameFile(synced, now) {
		t.Error("a file that was never synced has taken its place")
	}
}

func TestPutReplacesADamagedCopy(t *testing.T) {
	for _, damaged := range []string{"\x00\x01\x00", "\x00", "\x00\x00\x00\x00"} {
		s, contents := Open(t.TempDir()), make([]byte, 3)
		id := mustPut(t, s, contents)
		if err := os.WriteFile(s.Path(id), []byte(damaged), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(s.Path(mustPut(t, s, contents))); err != nil || !bytes.Equal(got, contents) {
			t.Errorf("the file has %q, %v", got, err)
		}
	}
}
