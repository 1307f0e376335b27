package linux

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// AsUser calls f on a thread that accesses files as another user, which needs root. Unlike a
// comparison of modes, this is right for ACLs and for NFS servers that distrust root.
// Goroutines that f starts have the process's own rights.
func AsUser(uid, gid uint32, groups []uint32, f func()) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := unix.Getgroups()
	if err != nil {
		return os.NewSyscallError("getgroups", err)
	}
	ids := make([]int, len(groups))
	for i, id := range groups {
		ids[i] = int(id)
	}
	// Unlike those of package syscall, these calls change only the calling thread.
	if err := unix.Setgroups(ids); err != nil {
		return os.NewSyscallError("setgroups", err)
	}
	defer func() {
		if err := errors.Join(unix.Setfsuid(os.Geteuid()), unix.Setfsgid(os.Getegid()), unix.Setgroups(own)); err != nil {
			panic(fmt.Sprintf("cannot restore a thread's credentials: %v", err))
		}
	}()
	if err := errors.Join(unix.Setfsgid(int(gid)), unix.Setfsuid(int(uid))); err != nil {
		return os.NewSyscallError("setfsuid", err)
	}
	if now, _ := unix.SetfsuidRetUid(-1); uint32(now) != uid { // setfsuid reports no errors
		return os.NewSyscallError("setfsuid", unix.EPERM)
	}
	f()
	return nil
}
