package blobs

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/delta"
)

// archive returns a tar archive of 4 MiB of small and large files, with first in its first file.
func archive(t testing.TB, first string, modified time.Time) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for i := range 400 {
		contents := someBytes(uint64(i), 100+i)
		if i == 0 {
			contents = []byte(first)
		} else if i%100 == 50 {
			contents = someBytes(uint64(i), 1<<20-i)
		}
		err := w.WriteHeader(&tar.Header{Name: fmt.Sprint("src/", i), Size: int64(len(contents)), ModTime: modified})
		if _, failed := w.Write(contents); errors.Join(err, failed) != nil {
			t.Fatal(err, failed)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestOnlyWhatHasChangedIsFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, then := newLab(t, 2), time.Unix(1e9, 0)
		var last ID
		for _, step := range []struct {
			name    string
			blob    []byte
			damaged bool // the earlier blobs of the receiver
			most    int64
		}{
			{"the first", archive(t, "x", then), false, 5 << 20},
			{"one file has grown", archive(t, string(someBytes(0, 1000)), then), false, 64 << 10},
			{"all times are new", archive(t, "x", then.Add(time.Hour)), false, 512 << 10},
			{"the copy here is damaged", archive(t, "y", then.Add(time.Hour)), true, 5 << 20},
		} {
			s := l.members[1].store
			if step.damaged {
				if err := os.WriteFile(s.Path(last), make([]byte, len(step.blob)), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			last = mustPut(t, l.members[0].store, step.blob)
			before, _ := l.members[1].Moved()
			err := errors.Join(l.fetch(1, last, 0), holds(s, last, step.blob))
			if after, _ := l.members[1].Moved(); err != nil || after-before > step.most {
				t.Errorf("%s: %d bytes came, want at most %d: %v", step.name, after-before, step.most, err)
			}
		}
	})
}

func TestABlobIsReadWhileItArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, b := newLab(t, 2), someBytes(1, 40*PieceSize+1)
		id, handler := mustPut(t, l.members[0].store, b), l.members[0].Handler()
		s, begun := l.members[1].store, make(chan struct{})
		sources := []netip.AddrPort{l.serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if path.Base(r.URL.Path) == "40" { // the last piece
				<-begun
			}
			handler.ServeHTTP(w, r)
		}))}
		r := l.members[1].Follow(t.Context(), id, sources)
		first := make([]byte, 10)
		_, err := io.ReadFull(r, first)
		if s.Has(id) {
			t.Error("the blob was complete before its first bytes were read")
		}
		close(begun)
		rest, restErr := io.ReadAll(r)
		if err := errors.Join(err, restErr, r.Close()); err != nil || !bytes.Equal(append(first, rest...), b) || !s.Has(id) {
			t.Errorf("read %d of %d bytes: %v", len(first)+len(rest), len(b), err)
		}
		r = l.members[1].Follow(t.Context(), ID{1}, sources)
		if _, err := io.ReadAll(r); !errors.As(err, new(*Absent)) || r.Close() != nil {
			t.Errorf("a blob that nobody has: %v", err)
		}
	})
}

func FuzzChunks(f *testing.F) {
	f.Add(archive(f, "x", time.Unix(0, 0))[:4096])
	f.Add(delta.EncodeChunks([]delta.Chunk{{Hash: 1, Length: PieceSize}, {Hash: 2, Length: 5}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		chunks, err := delta.Index(bytes.NewReader(b))
		if _, bad := decodeIndex(delta.EncodeChunks(chunks), int64(len(b))); err != nil || bad != nil {
			t.Errorf("the chunks do not add up to the blob: %v, %v", err, bad)
		}
		if chunks, err := decodeIndex(b, PieceSize+5); err == nil && len(spansOf(chunks, nil, 2)[1]) != 1 {
			t.Errorf("%v do not cover the blob", chunks)
		}
	})
}
