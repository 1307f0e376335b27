package cluster

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"
)

const batchConfig = `[node]
name = %q
allow_exec = true
slots = 2
data = %q
socket = %q
`

// batchBoot starts a node in the mount namespace that ip netns exec has made, with the files in
// the directory $0. The machine gets the user hb, and a boot ID unless it has one. It also seems idle, so that the
// other clusters on this computer do not affect where tasks run.
const batchBoot = `
{ echo 'hb:x:64999:64999::/:/bin/false'; grep -v ^hb: /etc/passwd; } >"$0/passwd"
{ echo 'cpu  0 0 0 100 0 0 0 0 0 0'; tail -n +2 /proc/stat; } >"$0/stat"
[ -e "$0/boot_id" ] || cat /proc/sys/kernel/random/uuid >"$0/boot_id"
mount --bind "$0/passwd" /etc/passwd
mount --bind "$0/stat" /proc/stat
mount --bind "$0/boot_id" /proc/sys/kernel/random/boot_id
exec "$@"`

// A batchCluster has three members and a worker, which all run any command.
type batchCluster struct {
	*cluster
	lan  *lan
	plan batchPlan
	disk *volume // the victim's disk, if the victim returns from a power failure
}

// newBatchCluster starts a cluster with the leader and the links that the plan asks for.
func newBatchCluster(t *testing.T, plan batchPlan) *batchCluster {
	c := &batchCluster{cluster: &cluster{t: t}, lan: newLAN(t, batchWorker+1), plan: plan}
	first := c.install(0)
	c.token = c.enroll(first, "init")
	for host := 1; host < batchWorker; host++ {
		c.enroll(c.install(host), "join", c.token, first.Addr)
	}
	c.must(first, "wait", "members=3", "voters=3", "leader", "--timeout", "60s")
	c.enroll(c.install(batchWorker), "join", c.workerToken("--any-task"), first.Addr)
	if leader := c.nodes[plan.leader]; c.leader(first) != leader {
		c.must(first, "leader", "transfer", leader.Name, "--timeout", "60s")
	}
	c.must(c.nodes[plan.caller], "wait", "healthy", "voters=3", "workers=1", "--timeout", "60s")
	for host := range c.nodes {
		c.lan.limit(host, batchRate)
	}
	c.lan.limit(plan.victim, plan.rate)
	return c
}

// install prepares the machine on a host. All its processes end with the test.
func (c *batchCluster) install(host int) *node {
	n := c.set(c.lan, host, batchHostName(host))
	n.Instead = []string{"sh", "-ec", batchBoot, n.Dir, binary(c.t), "node", "--config", n.Config}
	// The user hb must reach its working directories, and the test's temporary directory is private.
	for _, dir := range []string{n.Dir, filepath.Dir(n.Dir), filepath.Dir(filepath.Dir(n.Dir))} {
		if err := os.Chmod(dir, 0o755); err != nil {
			c.t.Fatal(err)
		}
	}
	if err := os.WriteFile(n.Config, fmt.Appendf(nil, batchConfig, n.Name, n.Data(), n.Socket), 0o644); err != nil {
		c.t.Fatal(err)
	}
	if host == c.plan.victim && c.plan.fault == batchKill && c.plan.outage > 0 {
		c.disk = newVolume(c.t, c.cluster, n, n.Dir, "2G")
	}
	c.t.Cleanup(func() { c.lan.signalAll(host, syscall.SIGKILL) })
	return n
}

// enroll runs hb init or hb join on a machine, and starts its node. It returns what the command has printed.
func (c *batchCluster) enroll(n *node, args ...string) string {
	r := n.run(c.t, append(args, "--name", n.Name, "--no-start", "--timeout", "60s")...)
	if r.code != 0 {
		c.t.Fatalf("hb %s on %s: exit %d: %s", args[0], n.Name, r.code, r.err)
	}
	c.start(n)
	c.must(n, "wait", "ready", "--timeout", "60s")
	return strings.TrimSpace(r.out)
}

// sentBytes returns how many bytes the caller's machine has sent on its link.
func (c *batchCluster) sentBytes() int64 {
	caller, err := procfs.NewProc(c.nodes[c.plan.caller].Cmd.Process.Pid)
	if err != nil {
		c.t.Fatal(err)
	}
	devices, err := caller.NetDev()
	if err != nil {
		c.t.Fatal(err)
	}
	return int64(devices["eth0"].TxBytes)
}

// onlyCallerHoldsInputs reports whether the caller's node has the inputs, and their safety copy is
// unfinished. The inputs are the only blob of at least the given size. A copy has its full size from
// the start, but gets the blob's name only once it is whole.
func (c *batchCluster) onlyCallerHoldsInputs(size int64) bool {
	blobs := func(host int) string { return filepath.Join(c.nodes[host].Data(), "blobs") }
	entries, err := os.ReadDir(blobs(c.plan.caller))
	if err != nil {
		c.t.Fatal(err)
	}
	i := slices.IndexFunc(entries, func(entry fs.DirEntry) bool {
		info, err := entry.Info()
		return err == nil && info.Size() >= size
	})
	if i < 0 {
		return false
	}
	for host := range batchWorker {
		_, err := os.Stat(filepath.Join(blobs(host), entries[i].Name()))
		if err == nil && host != c.plan.caller {
			return false
		}
	}
	return true
}

// victimLeads reports whether the caller's node takes the victim for the leader. It asks no other node,
// because their answers would queue behind the results and delay the fault.
func (c *batchCluster) victimLeads() bool {
	r := c.hb(c.nodes[c.plan.caller], "leader", "--stale", "--json", "--timeout", "10s")
	var leader leaderDoc
	err := json.Unmarshal([]byte(r.out), &leader)
	return err == nil && leader.Name == batchHostName(c.plan.victim)
}

// crashes describes the nodes that have exited, other than by the fault.
func (c *batchCluster) crashes() []string {
	var found []string
	for _, n := range c.nodes {
		select {
		case <-n.Ended():
			if n.Cmd != nil {
				found = append(found, fmt.Sprintf("the node %s has exited: %v", n.Name, n.Wait()))
			}
		default:
		}
	}
	return found
}

// strike begins the fault.
func (c *batchCluster) strike() {
	host := c.plan.victim
	switch c.plan.fault {
	case batchKill:
		// The link goes first, so that no FIN or RST reaches the other machines.
		c.powerOff(c.lan, c.nodes[host])
		c.lan.signalAll(host, syscall.SIGKILL)
		if c.disk != nil {
			// The disk loses all that was not synced.
			c.disk.cut()
		}
	case batchRestart:
		c.kill(c.nodes[host])
	case batchFreeze:
		c.lan.signalAll(host, syscall.SIGSTOP)
	case batchCut:
		c.lan.plug(host, false)
	}
}

// restore ends the fault.
func (c *batchCluster) restore() {
	host := c.plan.victim
	switch c.plan.fault {
	case batchKill:
		// The old namespace would still deliver what the sockets of the dead processes have buffered.
		c.lan.ip("-n", c.lan.host(host), "link", "del", "eth0")
		c.lan.ip("netns", "del", c.lan.host(host))
		c.lan.create(host)
		c.lan.limit(host, c.plan.rate)
		c.disk.remount()
		if err := os.RemoveAll(filepath.Join(c.nodes[host].Dir, "boot_id")); err != nil {
			c.t.Fatal(err)
		}
		c.start(c.nodes[host])
	case batchRestart:
		c.start(c.nodes[host])
	case batchFreeze:
		c.lan.signalAll(host, syscall.SIGCONT)
	case batchCut:
		c.lan.plug(host, true)
	}
}
