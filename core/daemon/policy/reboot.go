package policy

import (
	"errors"

	"hb/core/wire"
)

// rebootScript keeps the attempt running after the reboot command has returned, until the machine
// goes down or the time limit ends it.
const rebootScript = `"$@" && exec sleep 31536000`

// applyReboot sets e to run the configured reboot command.
func (p *Policy) applyReboot(e *wire.RunnerExec) (Account, error) {
	if len(p.reboot) == 0 {
		return Account{}, errors.New("hb must not reboot this member: reboot, under [node] in its hb.toml, names no command")
	}
	e.Argv = ByteSlices(append([]string{"/bin/sh", "-c", rebootScript, "reboot"}, p.reboot...))
	return ownAccount(), nil
}
