package follow

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"time"
)

// systemdPatience is how long IsShuttingDown waits for systemctl.
const systemdPatience = 5 * time.Second

// systemBus is the socket through which ordinary users reach systemd.
const systemBus = "/run/dbus/system_bus_socket"

// IsShuttingDown reports whether systemd is shutting this machine down. SIGTERM then goes to every
// process, and says nothing about the user's tasks.
func IsShuttingDown() bool {
	ctx, cancel := context.WithTimeout(context.Background(), systemdPatience)
	defer cancel()
	var state []byte
	for ctx.Err() == nil {
		cmd := exec.CommandContext(ctx, "systemctl", "is-system-running")
		state, _ = cmd.Output() // it fails for all states but one
		if cmd.ProcessState == nil && ctx.Err() == nil {
			return false // there is no systemctl
		}
		// When systemd stops hb's unit, it also signals a process that hb has just started.
		if cmd.ProcessState != nil && cmd.ProcessState.Exited() {
			break
		}
	}
	_, err := os.Stat(systemBus)
	return meansShutdown(strings.TrimSpace(string(state)), err == nil)
}

// meansShutdown interprets what systemctl is-system-running has printed. A shutdown stops the system bus
// at the same time as hb, so an ordinary user may get no answer.
func meansShutdown(state string, hasBus bool) bool {
	unanswered := state == "" || state == "unknown"
	return state == "stopping" || unanswered && hasBus
}
