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
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for word := range strings.FieldsSeq(entries) {
			h := &tar.Header{Name: word, Mode: 0o755, ModTime: time.Now()}
			if i := strings.IndexAny(word, ">="); i >= 0 {
				h.Name, h.Linkname, h.Typeflag = word[:i], word[i+1:], map[byte]byte{'>': tar.TypeSymlink, '=': tar.TypeLink}[word[i]]
			}
			_ = w.WriteHeader(h) // tar cannot hold every name
		}
		_ = w.Close()
		dir := t.TempDir()
		write(t, dir, map[string]string{"mine": "kept"})
		s := &Session{Source: func(context.Context, string, string, bundle.Filter) (io.ReadCloser, error) {
			return io.NopCloser(&archive), nil
		}}
		_ = s.Fetch(t.Context(), Result{Task: "t", Submitted: time.Now().Add(time.Hour)}, Target{Path: "out", To: dir + "/out"})
		must(t, os.RemoveAll(dir+"/out"))
		left, _ := os.ReadDir(dir)
		if text, _ := os.ReadFile(dir + "/mine"); len(left) != 1 || string(text) != "kept" {
			t.Errorf("%q leaves %v beside the target, and mine has %q", entries, left, text)
		}
	})
}
