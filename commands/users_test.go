package commands

import (
	"os"
	"os/exec"
)

// canBeSeveralUsers answers [users] in a script: whether it can make a machine of namespaces, and
// be several users there.
func canBeSeveralUsers() bool {
	probe := exec.Command("unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc",
		"sh", "-c", "ip link set lo up && setpriv --reuid 2101 curl --version")
	return os.Geteuid() == 0 && probe.Run() == nil
}
