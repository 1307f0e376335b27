package proc

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// A tether is a pipe by which the kernel kills other processes when this one ends,
// even by SIGKILL. Pdeathsig does less: a child loses it when it changes its user, and
// grandchildren never have it.
//
// Both ends are in this process alone. When it ends, the kernel closes one after the
// other, and signals the owner of the end that is still open: see F_SETOWN and
// F_SETSIG in fcntl(2).
type tether [2]int

func newTether() (t tether, err error) {
	err = unix.Pipe2(t[:], unix.O_CLOEXEC)
	return t, os.NewSyscallError("pipe2", err)
}

// tie names the process that dies, or with a negative number the process group.
// Zero unties.
func (t tether) tie(target int) error {
	for _, end := range t {
		for _, set := range [][2]int{{unix.F_SETSIG, int(unix.SIGKILL)}, {unix.F_SETOWN, target}, {unix.F_SETFL, unix.O_ASYNC}} {
			if _, err := unix.FcntlInt(uintptr(end), set[0], set[1]); err != nil && !errors.Is(err, unix.ESRCH) {
				return os.NewSyscallError("fcntl", err)
			}
		}
	}
	return nil
}
