package runnerd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// copyWithMode copies a file that was sent with a mode. It returns the mode of the result, and the output.
func copyWithMode(t *testing.T, sent fs.FileMode, p *wire.Place) (fs.FileMode, string) {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := errors.Join(os.WriteFile("new", []byte("new"), 0o600), os.Chmod("new", sent)); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := place(runnerlink.PlaceCommand(p, "/")[3:], &out); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(p.To)
	if err != nil {
		t.Fatal(err)
	}
	return info.Mode(), out.String()
}

// oldFile returns the path of a file with a mode. For the mode 0, the file does not exist.
func oldFile(t *testing.T, mode fs.FileMode) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "conf")
	if mode == 0 {
		return path
	}
	if err := errors.Join(os.WriteFile(path, []byte("old"), 0o600), os.Chmod(path, mode)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestACopyIsNoMoreReadableThanEitherVersion(t *testing.T) {
	for _, c := range []struct{ old, sent, want fs.FileMode }{
		{0o600, 0o644, 0o600},
		{0o644, 0o600, 0o600},
		{0o644, 0o640, 0o640},
		{0o640, 0o604, 0o600},
		{0o440, 0o644, 0o640},
		{0o444, 0o644, 0o644},
		{0o644, 0o444, 0o444},
		{0o664, 0o664, 0o664},
		{0, 0o664, 0o664},
		{0o644, 0o666, 0o644},
		{0o644, 0o755, 0o755},
		{0o755, 0o644, 0o755},
		{0o600, 0o755, 0o700},
		{0o750, 0o644, 0o750},
		{0o755 | fs.ModeSetuid, 0o755, 0o755},
		{0, 0o755, 0o755},
		{0, 0o640, 0o640},
		{0, 0o755 | fs.ModeSetuid, 0o755},
	} {
		to := oldFile(t, c.old)
		for _, word := range []string{"wrote ", "kept "} {
			if got, said := copyWithMode(t, c.sent, &wire.Place{To: to}); got != c.want || !strings.HasPrefix(said, word) {
				t.Errorf("%v over %v: got %v and %q, want %v and %q", c.sent, c.old, got, said, c.want, word)
			}
		}
	}
}

func TestACopyGivesNoRightToAnotherGroup(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: without root, the files of other groups are NOT tested")
	}
	const other = 1
	for name, c := range map[string]struct {
		old, sent, want fs.FileMode
		oldGroup        int
		changesGroup    bool
	}{
		"the group stays":             {old: 0o640, sent: 0o640, want: 0o640, oldGroup: other},
		"the group changes":           {old: 0o640, sent: 0o644, want: 0o600, changesGroup: true},
		"the old group was shut out":  {old: 0o604, sent: 0o644, want: 0o600, changesGroup: true},
		"all could read both":         {old: 0o644, sent: 0o644, want: 0o644, changesGroup: true},
		"the old group was no limit":  {old: 0o644, sent: 0o640, want: 0o600, oldGroup: other},
		"a new file of another group": {sent: 0o750, want: 0o700, changesGroup: true},
		"all can read a new file":     {sent: 0o664, want: 0o664, changesGroup: true},
		"the group goes on writing":   {old: 0o664, sent: 0o664, want: 0o664, oldGroup: other},
		"another group writes":        {old: 0o664, sent: 0o664, want: 0o664, changesGroup: true},
	} {
		p := &wire.Place{To: oldFile(t, c.old)}
		if err := os.Chown(p.To, -1, c.oldGroup); err != nil && c.old != 0 {
			t.Fatal(err)
		}
		if c.changesGroup {
			p.Owner = ":" + strconv.Itoa(other)
		}
		if got, _ := copyWithMode(t, c.sent, p); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	to := oldFile(t, 0)
	if err := errors.Join(os.Chown(filepath.Dir(to), -1, other), os.Chmod(filepath.Dir(to), 0o755|fs.ModeSetgid)); err != nil {
		t.Fatal(err)
	}
	if got, said := copyWithMode(t, 0o640, &wire.Place{To: to}); got != 0o600 || !strings.Contains(said, "for mode 640, give --mode") {
		t.Errorf("in a directory with the setgid bit: got %v and %q, want mode 600 and a remark", got, said)
	}
	if got, _ := copyWithMode(t, 0o664, &wire.Place{To: to + ".new"}); got != 0o664 {
		t.Errorf("in a directory with the setgid bit: got %v, want mode 664", got)
	}
}

func TestACopyGivesNoRightThroughADefaultACL(t *testing.T) {
	const none = "\xff\xff\xff\xff"
	// The entries are user::rw-, user:1:r--, group::---, mask::r-- and other::---.
	const acl = "\x02\x00\x00\x00" + "\x01\x00\x06\x00" + none + "\x02\x00\x04\x00\x01\x00\x00\x00" +
		"\x04\x00\x00\x00" + none + "\x10\x00\x04\x00" + none + "\x20\x00\x00\x00" + none
	to := oldFile(t, 0)
	if err := unix.Setxattr(filepath.Dir(to), "system.posix_acl_default", []byte(acl), 0); err != nil {
		t.Skip("SKIPPED: this file system has no ACLs, so they are NOT tested: ", err)
	}
	if got, _ := copyWithMode(t, 0o640, &wire.Place{To: to}); got != 0o600 {
		t.Errorf("got %v, want mode 600, because the group bits would let user 1 read the file", got)
	}
}
