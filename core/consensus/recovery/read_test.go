package recovery

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"testing"
	"testing/iotest"
)

// frame returns a frame of an export of the history, without a key.
func frame(kind byte, value []byte) []byte {
	b := binary.BigEndian.AppendUint32([]byte{kind, 0}, uint32(len(value)))
	return binary.BigEndian.AppendUint32(append(b, value...), crc32.ChecksumIEEE(value))
}

func TestTheOlderRecordsOfABackupHaveNoLimit(t *testing.T) {
	ledger := file(t)
	part := frame('p', make([]byte, 1<<16))
	last := frame('s', []byte("{}"))
	backup := []io.Reader{bytes.NewReader(ledger)}
	size := int64(len(ledger) + len(last))
	for size <= MaxSnapshot {
		backup = append(backup, bytes.NewReader(part))
		size += int64(len(part))
	}
	s, err := Read("f", io.MultiReader(append(backup, bytes.NewReader(last))...))
	must(t, err)
	if s.Size != size || s.exportAt != int64(len(ledger)) {
		t.Errorf("read %d bytes with records from %d on, want %d and %d", s.Size, s.exportAt, size, len(ledger))
	}
}

func TestAnErrorOfTheDiskIsNotTakenForADamagedBackup(t *testing.T) {
	backup := append(file(t), frame('p', make([]byte, 1<<16))...)
	broken := errors.New("input/output error")
	_, err := Read("f", io.MultiReader(bytes.NewReader(backup), iotest.ErrReader(broken)))
	if !errors.Is(err, broken) {
		t.Errorf("got %v, want %v", err, broken)
	}
}
