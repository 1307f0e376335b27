package replace

import (
	"encoding/binary"
	"io/fs"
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

func TestAModeWithoutItsACLGivesNobodyMore(t *testing.T) {
	for name, c := range map[string]struct {
		user, group, mask, other uint16 // user is the entry of user 1
		want                     fs.FileMode
	}{
		"one more user reads":      {user: 4, mask: 4, want: 0o600},
		"one more user writes":     {user: 6, group: 4, mask: 6, other: 4, want: 0o644},
		"the group reads, too":     {user: 4, group: 4, mask: 4, want: 0o640},
		"one user is shut out":     {group: 4, mask: 4, other: 4, want: 0o600},
		"the mask shuts users out": {user: 4, group: 4, mask: 1, other: 4, want: 0o600},
	} {
		acl := []byte{2, 0, 0, 0}
		const aclOwner = 0x01
		for _, entry := range [][2]uint16{{aclOwner, 6}, {aclUser, c.user}, {aclOwningGroup, c.group}, {aclMask, c.mask}, {aclOther, c.other}} {
			acl = binary.LittleEndian.AppendUint16(acl, entry[0])
			acl = binary.LittleEndian.AppendUint16(acl, entry[1])
			acl = binary.LittleEndian.AppendUint32(acl, 1)
		}
		file, err := os.Create(filepath.Join(t.TempDir(), "conf"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if withheld, err := WithheldByACL(file); withheld != 0 || err != nil {
			t.Errorf("a file without an ACL loses %v, %v; want nothing", withheld, err)
		}
		if err := platform.SetXattr(file, accessACL, acl); err != nil {
			t.Skip("SKIPPED: this file system has no ACLs, so they are NOT tested: ", err)
		}
		info, err := file.Stat()
		if err != nil {
			t.Fatal(err)
		}
		withheld, err := WithheldByACL(file)
		if got := info.Mode() &^ withheld; got != c.want || err != nil {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, c.want)
		}
	}
}
