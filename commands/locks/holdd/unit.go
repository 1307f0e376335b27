package holdd

import (
	"fmt"
	"syscall"
	"time"

	"hb/core/linux"
	"hb/core/locks/hold"
)

// A Unit is the service that a holder runs as.
type Unit struct {
	// Manager is nil unless a service manager wants notifications.
	Manager *linux.Notifier
	// NotifyOnly leaves the handling of signals as it is without --service.
	NotifyOnly bool

	status string // the last that was sent
	ready  bool
	fed    time.Time // when the manager's watchdog was last reset
}

// reloads reports whether reload signals go to the main process only. The unit may be nil.
func (u *Unit) reloads() bool { return u != nil && !u.NotifyOnly }

// notifyManager sends the service manager what has changed. It does not block, since the lease
// needs this goroutine; the next call repeats what could not be sent.
func (h *holder) notifyManager() {
	u := h.Unit
	if u == nil || u.Manager == nil {
		return
	}
	status, started := h.machine.Status()
	if status != u.status && u.Manager.TrySend("STATUS="+status) == nil {
		u.status = status
	}
	if started && !u.ready {
		u.ready = u.Manager.TrySend("READY=1") == nil
	}
	if limit := u.Manager.Watchdog; limit > 0 && time.Since(u.fed) > limit/4 && u.Manager.TrySend("WATCHDOG=1") == nil {
		u.fed = time.Now()
	}
}

// reload passes a signal to the main process of the command or the standby. If neither runs, the
// next one reads the new configuration anyway.
func (h *holder) reload(sig syscall.Signal) {
	for _, role := range []hold.Role{hold.Command, hold.Standby} {
		if w := h.processes.running[role]; w != nil {
			w.Signal(sig)
		}
	}
	if u := h.Unit; u.ready && sig != syscall.SIGWINCH { // Type=notify-reload waits for both messages
		h.warn(u.Manager.TrySend(fmt.Sprintf("RELOADING=1\nMONOTONIC_USEC=%d", linux.MonotonicMicros())))
		u.ready = u.Manager.TrySend("READY=1") == nil
	}
}
