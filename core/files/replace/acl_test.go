package replace

import (
	"os"
	"path/filepath"
	"testing"

	"hb/core/linux/platform"
)

func TestTheOldACLDoesNotOpenTheTemporaryFile(t *testing.T) {
	const none = "\xff\xff\xff\xff"
	// The entries are user::rw-, user:1:r--, group::r--, mask::r-- and other::r--.
	const acl = "\x02\x00\x00\x00" + "\x01\x00\x06\x00" + none + "\x02\x00\x04\x00\x01\x00\x00\x00" +
		"\x04\x00\x04\x00" + none + "\x10\x00\x04\x00" + none + "\x20\x00\x04\x00" + none
	dir, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	old, err := os.Create(filepath.Join(dir.Name(), "conf"))
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	if err := platform.SetXattr(old, accessACL, []byte(acl)); err != nil {
		t.Skip("SKIPPED: this file system has no ACLs, so they are NOT tested: ", err)
	}
	next, err := Create(dir, "conf", "conf", 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer next.Discard()
	if _, err := next.copyAttributes(); err != nil {
		t.Fatal(err)
	}
	info, err := next.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if hasACL := HasACL(dir, TempName("conf")); info.Mode() != 0o600 || !hasACL {
		t.Errorf("the temporary file has the mode %v, and an ACL: %v; want mode 600 and an ACL", info.Mode(), hasACL)
	}
}
