package runnerd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"hb/core"
)

func TestACopyFollowsNoLinkThatAStrangerHasLeftInTmp(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root can give files away, so planted links are NOT tested in this run")
	}
	const stranger = 61234
	shared, theirs := t.TempDir(), t.TempDir()
	link := filepath.Join(shared, "link")
	err := errors.Join(os.Chmod(shared, fs.ModeSticky|0o777), os.Symlink(theirs, link),
		os.Lchown(link, stranger, stranger), os.Chown(theirs, stranger, stranger))
	if err != nil {
		t.Fatal(err)
	}
	if path, err := resolve("/", link, maxLinks); !errors.Is(err, core.CodeError(core.CodeDenied)) {
		t.Errorf("resolve = %q, %v; want a refusal", path, err)
	}
}
