package proc

import (
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"hb/core"
)

// A Timer has the kernel send a signal to this process at an instant of
// CLOCK_BOOTTIME, and then ten times a second. SIGKILL and SIGCONT act on a stopped
// process, too.
type Timer struct {
	Signal unix.Signal

	id      int32
	created bool
}

// sigevent is the struct of timer_create(2).
type sigevent struct {
	_      uintptr
	signo  int32
	notify int32 // 0: SIGEV_SIGNAL
	_      [56]byte
}

// Set arms the timer, or disarms it if at is zero. It fails where the kernel gives
// no timer, as in some sandboxes.
func (t *Timer) Set(at core.Instant) error {
	if !t.created {
		if at == 0 {
			return nil
		}
		event := sigevent{signo: int32(t.Signal)}
		_, _, errno := unix.Syscall(unix.SYS_TIMER_CREATE, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&t.id)))
		if errno != 0 {
			return os.NewSyscallError("timer_create", errno)
		}
		t.created = true
	}
	when := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(at)), Interval: unix.NsecToTimespec(int64(100 * time.Millisecond))}
	if _, _, errno := unix.Syscall6(unix.SYS_TIMER_SETTIME, uintptr(t.id), unix.TIMER_ABSTIME, uintptr(unsafe.Pointer(&when)), 0, 0, 0); errno != 0 {
		return os.NewSyscallError("timer_settime", errno)
	}
	return nil
}
