package runnerd

import (
	"os"

	"golang.org/x/sys/unix"
)

// isolateKeyring gives the calling thread, and so its next child, an empty session keyring. A change of
// user keeps that keyring, so all tasks would otherwise possess each other's keys. The goroutine must stay
// locked to its thread until it has called release.
//
// If the node does not run as root, its tasks all have one user. They keep the node's keyring, whose
// credentials they may need.
func (a *attempt) isolateKeyring() (release func()) {
	if os.Geteuid() != 0 {
		return func() {}
	}
	// Other errors mean that the kernel or a seccomp filter denies keyrings to the task as well.
	if err := joinNewKeyring(); err == unix.EDQUOT || err == unix.ENOMEM {
		a.exec.Warning = "this task shared its session keyring with other tasks, because the kernel had no room for a new one\n" +
			"hint: raise the sysctls kernel.keys.maxkeys and kernel.keys.root_maxkeys"
	}
	return func() { _ = joinNewKeyring() } // the next fork tries again
}

func joinNewKeyring() error {
	_, err := unix.KeyctlInt(unix.KEYCTL_JOIN_SESSION_KEYRING, 0, 0, 0, 0)
	return err
}
