package runner

import (
	"syscall"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// terminated is the end of a process that a shutdown has ended.
var terminated = &wire.Result{Signal: int32(syscall.SIGTERM), Exit: 128 + int32(syscall.SIGTERM), Cancelled: true}

// rebooting takes an attempt that reboots this machine until its process has been killed.
func rebooting(t *testing.T) *bench {
	b := newBench(t, 1)
	b.opt.Boot = "first"
	b.restart()
	g := grant(1, 1, 1)
	g.Instance = uint32(b.opt.Instance)
	g.Spec = &wire.Spec{Name: "reboot", Once: true, Turns: &wire.Turns{Reboot: true}}
	b.do(Granted{Grant: g})
	b.sync()
	b.want("exec 1;")
	b.do(started(1, 101))
	b.sync()
	b.do(ended(1, terminated))
	b.want("")
	return b
}

func TestAnAttemptThatRebootsEndsWhenAnotherBootHasBegun(t *testing.T) {
	b := rebooting(t)
	b.restart() // the node alone: the machine is still there
	b.want("adopt 1 pid 101;")
	b.do(ended(1, terminated))
	b.want("")
	b.opt.Boot = "second"
	b.restart()
	b.do(gone(1))
	b.want("report 1 exit 0;journal ended 1;")
}

func TestAMachineThatStaysHasNotRebooted(t *testing.T) {
	b := rebooting(t)
	b.after(rebootWithin)
	b.sync()
	b.want("report 1 exit 1;")
}

func TestARebootThatIsRefusedIsAFailure(t *testing.T) {
	b := newBench(t, 1)
	g := grant(1, 1, 1)
	g.Spec.Turns = &wire.Turns{Reboot: true}
	b.do(Granted{Grant: g})
	b.sync()
	b.do(ended(1, &wire.Result{Exit: 4}))
	b.sync()
	b.want("report 1 exit 4;")
}

func TestAnAttemptWhoseProcessesAreGoneInTheSameBootIsLost(t *testing.T) {
	b := rebooting(t)
	b.restart()
	b.do(gone(core.Fence(1)))
	b.sync()
	b.want("report 1 lost;")
}
