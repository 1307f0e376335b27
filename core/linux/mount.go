package linux

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// MountID returns a text that names the current mount of the file system which holds an absolute
// path. It changes at each boot, and whenever the file system is mounted anew, which is when the
// kernel may have lost data that was not on the disk yet.
func MountID(path string) (string, error) {
	boot, err := BootID()
	if err != nil {
		return "", err
	}
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		return "", &os.PathError{Op: "stat", Path: path, Err: err}
	}
	device := fmt.Sprintf("%d:%d", unix.Major(uint64(stat.Dev)), unix.Minor(uint64(stat.Dev)))
	number := superblockNumber(device)
	if number == 0 {
		number = mountNumber(path, &stat)
	}
	return fmt.Sprintf("%s %s %d", boot, device, number), nil
}

// superblockNumber returns the inode number of the directory that sysfs has for the file system on a
// block device, or 0 if there is none. The kernel creates that directory when it reads the file
// system from the disk. So the number is the same in all mount namespaces, unlike that of a mount.
func superblockNumber(device string) uint64 {
	target, err := os.Readlink("/sys/dev/block/" + device)
	if err != nil {
		return 0
	}
	for _, kind := range []string{"ext4", "xfs", "f2fs"} {
		var stat unix.Stat_t
		if unix.Stat(filepath.Join("/sys/fs", kind, filepath.Base(target)), &stat) == nil {
			return stat.Ino
		}
	}
	return 0
}

// mountNumber returns the kernel's number for the mount of a file, or 0 if it has none. It prefers the
// mount that process 1 sees, because a service may get a new mount namespace at each start.
func mountNumber(path string, file *unix.Stat_t) uint64 {
	for _, root := range []string{"/proc/1/root", ""} {
		var stat unix.Statx_t
		// Before Linux 6.8, the kernel answers with a number that a later mount may get again.
		err := unix.Statx(unix.AT_FDCWD, root+path, 0, unix.STATX_INO|unix.STATX_MNT_ID_UNIQUE, &stat)
		if err == nil && stat.Ino == file.Ino && unix.Mkdev(stat.Dev_major, stat.Dev_minor) == uint64(file.Dev) {
			return stat.Mnt_id
		}
	}
	return 0
}
