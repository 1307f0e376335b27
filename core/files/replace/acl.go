package replace

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"slices"
	"syscall"

	"hb/core/linux/platform"
)

// These extended attributes hold the POSIX ACL of a file, and the one that a directory gives to new files.
const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"
)

// The attribute has a header and then entries. Each entry begins with a tag and the permissions,
// which are 16 bits each, little endian (linux/posix_acl_xattr.h).
const (
	aclHeaderSize  = 4
	aclEntrySize   = 8
	aclUser        = 0x02
	aclOwningGroup = 0x04
	aclGroup       = 0x08
	aclMask        = 0x10
	aclOther       = 0x20
)

// HasACL reports whether the file called name in dir has an ACL. It also returns true if it cannot tell.
func HasACL(dir *os.Root, name string) bool { return mayHaveAttribute(dir, name, accessACL) }

// HasDefaultACL reports whether new files in dir get an ACL. It also returns true if it cannot tell.
func HasDefaultACL(dir *os.Root) bool { return mayHaveAttribute(dir, ".", defaultACL) }

func mayHaveAttribute(dir *os.Root, name, attribute string) bool {
	file, err := openOld(dir, name)
	if err != nil {
		return true
	}
	defer func() { _ = file.Close() }() // nothing was written
	_, err = platform.GetXattr(file, attribute, nil)
	return !errors.Is(err, syscall.ENODATA) && !errors.Is(err, syscall.ENOTSUP)
}

// WithheldByACL returns the permission bits to clear when a file is copied without its ACL, so that
// nobody gains a right. It returns 0 if the file has no ACL.
//
// The mode alone can grant too much for two reasons. Its group bits are only the mask of the ACL's
// entries, and an entry can give one user fewer rights than all other users have.
func WithheldByACL(file *os.File) (fs.FileMode, error) {
	acl, err := readAttribute(func(b []byte) (int, error) { return platform.GetXattr(file, accessACL, b) })
	if errors.Is(err, syscall.ENODATA) || errors.Is(err, syscall.ENOTSUP) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if len(acl)%aclEntrySize != aclHeaderSize {
		return 0, syscall.EINVAL
	}
	var withheld, byMask fs.FileMode
	hasNames := false
	for entry := range slices.Chunk(acl[aclHeaderSize:], aclEntrySize) {
		lacks := fs.FileMode(^binary.LittleEndian.Uint16(entry[2:]) & 0o7)
		switch binary.LittleEndian.Uint16(entry) {
		case aclOwningGroup:
			withheld |= lacks << 3
		case aclUser: // without the entry, this user is in the file's group or among the others
			withheld |= lacks<<3 | lacks
			hasNames = true
		case aclGroup:
			withheld |= lacks
			hasNames = true
		case aclMask:
			byMask = lacks
		}
	}
	if hasNames { // the mask limits each of these entries
		withheld |= byMask
	}
	return withheld, nil
}

// copyClosedACL copies an ACL, but with an empty mask and no rights for others. An ACL also sets the
// file's mode, so the whole one would let the readers of the old file open the new one, whose mode may
// be narrower. The next chmod sets both entries.
func copyClosedACL(to, from *os.File) error {
	acl, err := readAttribute(func(b []byte) (int, error) { return platform.GetXattr(from, accessACL, b) })
	if err != nil {
		return err
	}
	if len(acl)%aclEntrySize != aclHeaderSize {
		return syscall.EINVAL
	}
	for entry := range slices.Chunk(acl[aclHeaderSize:], aclEntrySize) {
		if tag := binary.LittleEndian.Uint16(entry); tag == aclMask || tag == aclOther {
			binary.LittleEndian.PutUint16(entry[2:], 0)
		}
	}
	return platform.SetXattr(to, accessACL, acl)
}
