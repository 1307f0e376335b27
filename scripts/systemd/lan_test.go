package systemd

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
)

// lan is a network of machines, 10.0.0.0/24; it is named after the namespace that it is in.
type lan struct {
	t    *testing.T
	name string
}

var lans atomic.Int32 // that there were

func newLAN(t *testing.T) lan {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED by -short: a network of machines is NOT tested in this run")
	}
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: a network of machines needs root, so this is NOT tested in this run")
	}
	l := lan{t, fmt.Sprintf("hb-lan-%d-%d", os.Getpid(), lans.Add(1))}
	if out, err := exec.Command("ip", "netns", "add", l.name).CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: no network namespaces here, so a network of machines is NOT tested in this run: %v: %s", err, out)
	}
	t.Cleanup(func() { exec.Command("ip", "netns", "del", l.name).Run() })
	l.ip("-n", l.name, "link", "add", "br0", "up", "type", "bridge")
	return l
}

// plug connects a machine that is up; webN gets the address 10.0.0.N. Its hardware address
// is given, too: systemd would make one of the machine ID, which is the same for all.
func (l lan) plug(name string, m *machine) {
	l.t.Helper()
	l.ip("-n", l.name, "link", "add", name, "type", "veth", "peer", "name", "eth0", "address", "02:00:00:00:00:0"+name[3:], "netns", fmt.Sprint(m.pid))
	l.ip("-n", l.name, "link", "set", name, "master", "br0", "up")
	m.sh("hostname " + name + " && ip link set lo up && ip link set eth0 up && ip addr add 10.0.0." + name[3:] + "/24 brd + dev eth0")
}

func (l lan) ip(args ...string) {
	l.t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		l.t.Fatalf("ip %s: %v: %s", strings.Join(args, " "), err, out)
	}
}
