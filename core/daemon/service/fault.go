package service

import (
	"errors"
	"time"

	"hb/core"
)

// FullRetry is how often a write to a full disk is retried. The node sees a slow disk meanwhile,
// and a leader hands over.
const FullRetry = time.Second

// FaultOf returns the fault that err wraps, or else a DiskFault.
func FaultOf(err error) *core.Fault {
	var f *core.Fault
	if errors.As(err, &f) {
		return f
	}
	return DiskFault(err)
}

// DiskFault returns the fault with which a node ends when its disk fails.
func DiskFault(err error) *core.Fault {
	return core.Faultf(core.CodeIO, "the node cannot use the disk of its data directory: %v", err).
		WithHint("the node has stopped, because it must store what it confirms; dmesg may say more")
}
