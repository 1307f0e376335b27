package blobs

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"testing"

	"hb/core/wire"
)

func archiveOf(t *testing.T, contents ...[]byte) (file []byte, ids []ID) {
	var b bytes.Buffer
	s := Open(t.TempDir())
	w := NewArchiveWriter(&b, s)
	for _, one := range contents {
		ids = append(ids, mustPut(t, s, one))
		if err := w.Add(ids[len(ids)-1]); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), ids
}

func TestAnArchiveRestoresItsBlobsAndLeavesWhatFollows(t *testing.T) {
	for _, contents := range [][][]byte{nil, {{}, {1}, someBytes(1, PieceSize), someBytes(2, 2*PieceSize+1)}} {
		file, ids := archiveOf(t, contents...)
		for _, to := range []*Store{nil, Open(t.TempDir())} {
			r := bufio.NewReader(bytes.NewReader(append(file, "rest"...)))
			sizes, err := ReadArchive(r, to)
			if rest, _ := io.ReadAll(r); err != nil || len(sizes) != len(ids) || string(rest) != "rest" {
				t.Fatalf("ReadArchive = %v, %v, and leaves %.20q", sizes, err, rest)
			}
			for i := 0; to != nil && i < len(ids); i++ {
				if err := holds(to, ids[i], contents[i]); err != nil {
					t.Error(err)
				}
			}
		}
	}
}

func TestEveryCutOrChangeOfAnArchiveIsFound(t *testing.T) {
	file, _ := archiveOf(t, []byte("one"), []byte("two"))
	for i := len(wire.FilesHeader()); i < len(file); i++ {
		changed := bytes.Clone(file)
		changed[i] ^= 0x80
		for _, bad := range [][]byte{file[:i], changed} {
			if _, err := ReadArchive(bufio.NewReader(bytes.NewReader(bad)), nil); !errors.Is(err, wire.ErrMalformed) {
				t.Errorf("byte %d of %d: %v", i, len(bad), err)
			}
		}
	}
}
