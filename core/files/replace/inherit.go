package replace

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"hb/core/files/planted"
	"hb/core/linux/platform"
)

// IsPlanted reports whether old is another user's file in a directory like /tmp. Its replacement takes
// nothing over from it, or that user could read and change the new contents.
func IsPlanted(dir *os.Root, old fs.FileInfo) bool {
	info, err := dir.Stat(".")
	return err == nil && info.Mode()&fs.ModeSticky != 0 && planted.In(info, old)
}

// inherit gives the new file the owner, attributes and mode of old, which may be nil, unless o
// names others. It returns what it could not take over.
func (f *File) inherit(old fs.FileInfo, o Options) (lost []string, err error) {
	if old != nil && IsPlanted(f.dir, old) && (o.Owner == nil || o.Owner.UID != int(platform.Stat(old).Uid)) {
		old, lost = nil, []string{"its owner and mode, because any user could have created it"}
	}
	if old == nil && o.Owner == nil && o.Mode == nil {
		return lost, nil
	}
	owner, mode := Owner{-1, -1}, o.Mode
	if o.Owner != nil {
		owner = *o.Owner
	}
	if old != nil {
		was := platform.Stat(old)
		if owner.UID < 0 {
			owner.UID = int(was.Uid)
		}
		if owner.GID < 0 {
			owner.GID = int(was.Gid)
		}
		if mode == nil {
			mode = new(old.Mode().Perm())
		}
		if lost, err = f.copyAttributes(); err != nil {
			return nil, err
		}
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	is := platform.Stat(info)
	for _, id := range []struct {
		what     string
		differs  bool
		uid, gid int
	}{
		{"its group", owner.GID >= 0 && owner.GID != int(is.Gid), -1, owner.GID},
		{"its owner", owner.UID >= 0 && owner.UID != int(is.Uid), owner.UID, -1},
	} {
		if !id.differs {
			continue
		}
		if err := f.Chown(id.uid, id.gid); err != nil && o.Owner != nil {
			return nil, err
		} else if err != nil {
			lost = append(lost, id.what)
		}
	}
	if mode != nil && *mode != info.Mode().Perm() {
		err = f.Chmod(*mode) // last: with an ACL it sets the mask
	}
	return lost, err
}

// copyAttributes copies the extended attributes of the old file, and returns those that it could
// not. Failing to copy an ACL is an error: without it the file's group would get the mask's rights.
func (f *File) copyAttributes() (lost []string, err error) {
	old, err := openOld(f.dir, f.name)
	if errors.Is(err, fs.ErrPermission) {
		return []string{"any ACL or extended attribute"}, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = old.Close() }() // nothing was written
	list, err := readAttribute(func(b []byte) (int, error) { return platform.ListXattr(old, b) })
	if errors.Is(err, syscall.ENOTSUP) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	names := strings.FieldsFunc(string(list), func(r rune) bool { return r == 0 })
	for _, name := range names {
		switch name {
		case accessACL: // last: it may take away the right to set the others
		case "security.ima", "security.evm", markAttribute: // they describe the old contents
		case "security.capability": // like setuid, a privilege of the old program
			lost = append(lost, "its capabilities")
		default:
			if copyAttribute(f.File, old, name) != nil {
				lost = append(lost, "its extended attribute "+name)
			}
		}
	}
	if slices.Contains(names, accessACL) {
		err = copyClosedACL(f.File, old)
	} else if _, absent := platform.GetXattr(f.File, accessACL, nil); absent == nil {
		err = platform.RemoveXattr(f.File, accessACL) // from the directory's default ACL
	}
	if err != nil {
		return nil, fmt.Errorf("its ACL cannot be kept: %w", err)
	}
	return lost, nil
}

func copyAttribute(to, from *os.File, name string) error {
	value, err := readAttribute(func(b []byte) (int, error) { return platform.GetXattr(from, name, b) })
	if err != nil {
		return err
	}
	return platform.SetXattr(to, name, value)
}

// readAttribute calls get for the size, and then for the bytes.
func readAttribute(get func([]byte) (int, error)) ([]byte, error) {
	size, err := get(nil)
	if err != nil || size == 0 {
		return nil, err
	}
	b := make([]byte, size)
	if size, err = get(b); err != nil {
		return nil, err
	}
	return b[:size], nil
}
