package host

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestASnapshotIsWrittenIntoAPipeWhichStays(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	reader, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	if !isStream(pipe) {
		t.Fatal("isStream of a pipe = false, want true")
	}
	err = writeStream(pipe, func(w io.Writer) error {
		_, err := io.WriteString(w, "backup")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(reader); string(got) != "backup" || err != nil {
		t.Errorf("the reader got %q, %v; want backup", got, err)
	}
}

func TestASnapshotReplacesTheFileThatALinkLeadsTo(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{"link": "file", "dangling": "nothing"} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{"link": "file", "file": "file", "new": "new", "dangling": "dangling"} {
		if got := followLink(name); got != want || isStream(name) {
			t.Errorf("%s leads to %s, stream: %t; want the file %s", name, got, isStream(name), want)
		}
	}
}
