package commands

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestFetchMovesNoLinkOutThroughAnEarlierOne(t *testing.T) {
	for target, allowed := range map[string]bool{"../../..": false, "..": false, "file": true} {
		from, to := t.TempDir(), t.TempDir()
		err := errors.Join(os.MkdirAll(to+"/a/b", 0o755), os.Symlink("../..", to+"/a/b/c"),
			os.MkdirAll(from+"/a/b/c", 0o755), os.Symlink(target, from+"/a/b/c/link"))
		if err != nil {
			t.Fatal(err)
		}
		err = move(from+"/a", to+"/a")
		_, absent := os.Lstat(to + "/link")
		if allowed != (err == nil) || allowed != (absent == nil) || err != nil && !strings.Contains(err.Error(), "is a link") {
			t.Errorf("a link to %s: move returned %v, Lstat %v", target, err, absent)
		}
	}
}
