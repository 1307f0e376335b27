package fetch

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"hb/core/bundle"
)

// An archiveEntry is a symbolic link, a hard link, a directory if its name ends in a slash, or a file.
type archiveEntry struct{ name, link, sameAs, text string }

// sending returns a Source that answers every request with the same archive.
func sending(entries []archiveEntry) Source {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, e := range entries {
		h := &tar.Header{Name: e.name, Mode: 0o755, ModTime: time.Now(), Size: int64(len(e.text))}
		switch {
		case e.link != "":
			h.Typeflag, h.Linkname = tar.TypeSymlink, e.link
		case e.sameAs != "":
			h.Typeflag, h.Linkname = tar.TypeLink, e.sameAs
		}
		_ = w.WriteHeader(h) // tar cannot hold every name
		_, _ = io.WriteString(w, e.text)
	}
	_ = w.Close()
	return func(context.Context, string, string, bundle.Filter) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(archive.Bytes())), nil
	}
}

// FuzzASenderStaysInsideTheTarget fetches out from a machine that sends any archive. Each word of
// the input is an entry: NAME/ is a directory, NAME>TO a symbolic link, NAME=TO a hard link.
func FuzzASenderStaysInsideTheTarget(f *testing.F) {
	for _, entries := range []string{
		"out out/mine", "out out/new", "out out/dir/ out/dir/new", "out out/link>mine", "out/ out out/new", "mine", "../new", "out/../mine",
		"out>mine out", "out/ out/up>.. out/up/mine", "out/link>../mine out/link", "out/link=mine out/link",
	} {
		f.Add(entries)
	}
	f.Fuzz(func(t *testing.T, entries string) {
		var archive []archiveEntry
		for word := range strings.FieldsSeq(entries) {
			var e archiveEntry
			e.name, e.link, _ = strings.Cut(word, ">")
			e.name, e.sameAs, _ = strings.Cut(e.name, "=")
			archive = append(archive, e)
		}
		dir := t.TempDir()
		write(t, dir, map[string]string{"mine": "kept"})
		s := &Session{Source: sending(archive)}
		_ = s.Fetch(t.Context(), Result{Task: "t", Submitted: time.Now().Add(time.Hour)}, Target{Path: "out", To: dir + "/out"})
		must(t, os.RemoveAll(dir+"/out"))
		left, _ := os.ReadDir(dir)
		if text, _ := os.ReadFile(dir + "/mine"); len(left) != 1 || string(text) != "kept" {
			t.Errorf("%q leaves %v beside the target, and mine has %q", entries, left, text)
		}
	})
}
