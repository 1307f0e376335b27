package blobs

import (
	"bytes"
	"errors"
	"os"
	"syscall"
	"testing"

	"hb/core"
)

func TestABlobIsWrittenAndSyncedOnce(t *testing.T) {
	disk, written, synced := thisDisk, 0, map[string]int{}
	disk.Write = func(file *os.File, b []byte, at int64) error {
		written += len(b)
		return thisDisk.Write(file, b, at)
	}
	disk.Sync = func(file *os.File) error {
		synced[file.Name()]++
		return nil
	}
	s, contents := OpenOn(disk, t.TempDir()), someBytes(1, 9*PieceSize+1)
	id := mustPut(t, s, contents)
	if err := errors.Join(s.Last(id), holds(s, id, contents)); err != nil || written != len(contents) || synced[s.Path(id)] != 1 {
		t.Errorf("wrote %d of %d bytes, and synced %v: %v", written, len(contents), synced, err)
	}
	if want, _, _ := sum(bytes.NewReader(contents), -1); id != want {
		t.Errorf("the ID is %v, want %v", id, want)
	}
}

func TestPutFailsIfAnyPieceFindsTheDiskFull(t *testing.T) {
	contents := someBytes(1, 5*PieceSize+1)
	for piece := range int64(6) {
		disk, dir := thisDisk, t.TempDir()
		disk.Write = func(file *os.File, b []byte, at int64) error {
			if at == piece*PieceSize {
				return syscall.ENOSPC
			}
			return thisDisk.Write(file, b, at)
		}
		_, _, err := OpenOn(disk, dir).Put(bytes.NewReader(contents), -1)
		if left, _ := os.ReadDir(dir); !errors.Is(err, core.CodeError(core.CodeBusy)) || len(left) > 0 {
			t.Errorf("piece %d: Put = %v, and leaves %v", piece, err, left)
		}
	}
}
