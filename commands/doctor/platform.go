package doctor

import (
	"fmt"
	"os/exec"

	"golang.org/x/sys/unix"
)

// lookAtPlatform finds the versions of Linux and, if it runs the node, of systemd.
func (g *gathering) lookAtPlatform() {
	var name unix.Utsname
	if unix.Uname(&name) == nil {
		g.facts.Kernel = unix.ByteSliceToString(name.Release[:])
	}
	if g.facts.NoUnit {
		return
	}
	if out, err := exec.Command("systemctl", "--version").Output(); err == nil {
		_, _ = fmt.Sscanf(string(out), "systemd %d", &g.facts.Systemd) // 0 is unknown
	}
}
