package linux

import (
	"crypto/sha256"
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// BootHash returns a number that changes with every boot, or 0 if the boot ID cannot be read.
func BootHash() uint64 {
	id, err := BootID()
	if err != nil {
		return 0
	}
	sum := sha256.Sum256([]byte(id))
	return binary.BigEndian.Uint64(sum[:])
}

// KernelRelease returns what uname -r prints, or "" if that is unknown.
func KernelRelease() string {
	var u unix.Utsname
	err := unix.Uname(&u)
	if err != nil {
		return ""
	}
	return unix.ByteSliceToString(u.Release[:])
}
