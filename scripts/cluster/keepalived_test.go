package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hb/netutil/nettest"
	"hb/scripts/nodes"
)

// keeper is keepalived on a machine, which has a virtual address by VRRP.
type keeper struct {
	t     *testing.T
	l     *lan
	netns string
	dir   string
	seen  *exec.Cmd
}

// testKeepalived loses machines with keepalived. It asserts only that the address moves: the
// figures are for comparison.
func testKeepalived(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("keepalived"); err != nil {
		t.Skip("SKIPPED: no keepalived here (Debian package keepalived), so that is NOT tested beside hb in this run")
	}
	l := newLAN(t, 3)
	l.addServiceNetwork()
	var all []contender
	for i := range l.count {
		k := &keeper{t: t, l: l, netns: l.host(i), dir: t.TempDir()}
		// Without nopreempt the address would move back after each fault, too.
		text := fmt.Sprintf("global_defs {\n  router_id m%d\n}\nvrrp_instance web {\n  state BACKUP\n  nopreempt\n  interface eth1\n"+
			"  virtual_router_id 51\n  priority %d\n  advert_int 1\n  virtual_ipaddress {\n    %s/24\n  }\n}\n", i, 100+i, sharedAddress)
		if err := os.WriteFile(filepath.Join(k.dir, "conf"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		k.begin()
		t.Cleanup(k.end)
		all = append(all, k)
	}
	loseMachines(t, l, all)
}

func (k *keeper) begin() {
	k.seen = nodes.Command(k.netns, "keepalived", "--dont-fork", "--log-console", "--vrrp",
		"--use-file", filepath.Join(k.dir, "conf"), "--pid", filepath.Join(k.dir, "pid"), "--vrrp_pid", filepath.Join(k.dir, "vrrp"))
	log, err := os.OpenFile(filepath.Join(k.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		k.t.Fatal(err)
	}
	defer log.Close()
	k.seen.Stdout, k.seen.Stderr = log, log
	k.seen.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	// A machine without power has lost the address, too.
	exec.Command("ip", "-n", k.netns, "addr", "del", sharedAddress+"/24", "dev", "eth1").Run()
	if err := k.seen.Start(); err != nil {
		k.t.Fatal(err)
	}
}

func (k *keeper) end() {
	for _, p := range k.processes() {
		p.Kill()
	}
	k.seen.Wait()
}

func (k *keeper) processes() []*os.Process {
	return append(children(k.seen.Process.Pid), k.seen.Process)
}

func (k *keeper) resumed()    {}
func (k *keeper) leads() bool { return false }

// settled waits until the machines have agreed again.
func (k *keeper) settled() {
	nettest.Eventually(k.t, "one machine alone has the address", func() bool {
		have := 0
		for i := range k.l.count {
			out, err := exec.Command("ip", "-n", k.l.host(i), "addr", "show", "dev", "eth1", "to", sharedAddress).Output()
			have += strings.Count(string(out), sharedAddress)
			if err != nil {
				k.t.Fatal(err)
			}
		}
		return have == 1
	})
}
