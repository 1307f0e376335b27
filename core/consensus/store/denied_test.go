package store

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"hb/core"
)

// A node that was started once as root leaves files that its user cannot open.
// Nothing is lost then, and the way back is not a new node.
func TestAFileOfAnotherUserIsNotCalledLost(t *testing.T) {
	s := &Store{fs: realFS{"/data"}}
	for _, f := range []error{
		s.lost(idName, &fs.PathError{Op: "open", Path: "/data/id", Err: fs.ErrPermission}),
		fault("/data/wal/1.wal", fs.ErrPermission),
	} {
		var got *core.Fault
		if !errors.As(f, &got) || got.Code != core.CodeDenied || !strings.Contains(got.Hint, "chown -R ") || !strings.HasSuffix(got.Hint, " /data") {
			t.Errorf("%v, hint %q", f, got.Hint)
		}
	}
}
