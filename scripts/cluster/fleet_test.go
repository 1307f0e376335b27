package cluster

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

var fleetLines = flag.Int("fleet", 0, "run a list of so many lines on a fleet of spot machines")

// A cloud starts the machines that the autoscaler asks for. Each reaches only the load balancer,
// and runs the recipe for spot machines. A file in the directory machines stands for each.
type cloud struct {
	*fleet
	lan     *lan
	gate    *node
	running []*node // the oldest first
	started int
}

func newCloud(t *testing.T) *cloud {
	l, c := founded(t, 3)
	f := &fleet{cluster: c, member: c.other(c.leader(c.nodes[0])), dir: t.TempDir()}
	for _, dir := range []string{"bin", "tmp", "machines", "notices"} {
		if err := os.Mkdir(filepath.Join(f.dir, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(binary(t), f.dir+"/bin/hb"); err != nil {
		t.Fatal(err)
	}
	for _, member := range c.nodes {
		giveResultsADisk(t, member)
	}
	f.write("token", c.workerToken())
	f.write("bin/autoscale", recipe(t, "# autoscale"))
	f.write("bin/count-machines", "#!/bin/sh\nls machines | wc -l\n")
	f.write("bin/start-machine", "#!/bin/sh\nmktemp -p machines\n")
	f.write("bin/spot-worker", strings.Replace(recipe(t, "# spot-worker"), "--idle-exit 5m", "--idle-exit 5s --slots 4", 1))
	return &cloud{fleet: f, lan: l, gate: c.balancer(t, l)}
}

// tend starts the machines that were ordered, and removes those whose worker has exited.
func (c *cloud) tend() {
	for _, n := range slices.Clone(c.running) {
		select {
		case <-n.Ended():
			c.cutPower(n)
		default:
		}
	}
	ordered, _ := os.ReadDir(c.dir + "/machines") // newCloud has made it
	for _, file := range ordered {
		if !slices.ContainsFunc(c.running, func(n *node) bool { return n.Name == file.Name() }) {
			c.boot(file.Name())
		}
	}
}

func (c *cloud) boot(name string) {
	n := c.walledWorker(c.lan, name, c.gate)
	disk := filepath.Join(c.dir, "tmp", strconv.Itoa(c.started))
	if err := os.Mkdir(disk, 0o755); err != nil {
		c.t.Fatal(err)
	}
	if c.started%2 == 1 { // its line is slower than its tasks
		c.lan.limit(c.at(n), "800kbit")
	}
	n.Instead = c.argv("TMPDIR="+disk, "SEED="+c.gate.Addr, "NOTICE_URL=file://"+c.dir+"/notices/"+name, "FINISH=2s", "spot-worker")
	c.start(n)
	c.t.Cleanup(func() { c.cutPower(n) })
	c.running = append(c.running, n)
	c.started++
}

// cutPower ends all processes of a machine, after it has lost its network.
func (c *cloud) cutPower(n *node) {
	if !slices.Contains(c.running, n) {
		return
	}
	c.lan.plug(slices.Index(c.nodes, n), false)
	c.lan.signalAll(c.at(n), syscall.SIGKILL)
	c.kill(n)
	if err := os.Remove(filepath.Join(c.dir, "machines", n.Name)); err != nil {
		c.t.Fatal(err)
	}
	c.running = slices.DeleteFunc(c.running, func(other *node) bool { return other == n })
}

// fillDisks fills the disks of all members until hand-overs have failed. It then makes room on all but
// one, and waits until the workers have caught up.
func (c *cloud) fillDisks(staysFull *node) {
	t, members := c.t.(*testing.T), c.nodes[:3]
	uncopied := func() bool {
		c.tend()
		return strings.Contains(c.hb(c.member, "members", "--workers", "--json").out, `"uncopied"`)
	}
	for _, member := range members {
		setResultsDiskFull(t, member, true)
	}
	c.eventually("a hand-over fails", 2*time.Minute, uncopied)
	for _, member := range members {
		setResultsDiskFull(t, member, member == staysFull)
	}
	c.eventually("the workers hand those results over", 5*time.Minute, func() bool { return !uncopied() })
}

// Each line prints more than its record holds, so only a copy of its output can be complete.
func TestASpotFleetLosesNoResult(t *testing.T) {
	if *fleetLines == 0 {
		t.Skip("SKIPPED: it takes minutes, so a whole fleet of spot machines is NOT tested in this run; see scripts/soak fleet")
	}
	for _, program := range []string{"haproxy", "jq", "curl"} {
		needProgram(t, program, "a fleet of spot machines")
	}
	const faults = 12
	c, lines := newCloud(t), *fleetLines
	// The results must hardly compress, or else the slow lines would keep up with their tasks.
	id := c.script(c.member, fmt.Sprintf(`seq %d | hb submit --pool spot --each - --fetch {}.out -- \
		sh -c 'sleep 1; seq -f "$0 %%g" 7000 | gzip -n | base64 | tee $0.out' {}`, lines))
	c.lan.more(len(c.nodes))
	c.netns = c.lan.host(len(c.nodes))
	c.launch("autoscale", "HB_SOCKET="+c.member.Socket, "INTERVAL=1", "autoscale", "spot", "4", "5")

	c.fillDisks(c.member)
	for fault := 1; fault <= faults; fault++ {
		c.eventually("the list advances", 5*time.Minute, func() bool {
			c.tend()
			return c.pool().Waiting <= lines-lines*fault/(faults+2) && len(c.running) > 0
		})
		switch oldest := c.running[0]; {
		case fault == faults/2:
			leader := c.leader(c.member)
			if leader == c.member {
				t.Fatal("the leader has changed without a fault")
			}
			c.powerOff(c.lan, leader)
			setResultsDiskFull(t, c.member, false)
		case fault%2 == 0:
			c.write("notices/"+oldest.Name, "terminate")
		default:
			c.cutPower(oldest)
		}
	}
	c.eventually("the list ends, and the fleet shrinks to nothing", 10*time.Minute, func() bool {
		c.tend()
		p := c.pool()
		return p.Waiting+p.Running+p.Workers+len(c.running) == 0
	})

	// The output of an attempt that lost its power is missing, and hb logs says so. The last attempt's must be there.
	c.script(c.member, fmt.Sprintf(`hb task wait %[1]s; hb fetch %[1]s
		for i in $(seq %[2]d); do
			seq -f "$i %%g" 7000 | gzip -n | base64 >want
			cmp want $i.out
			hb logs %[1]s.$i 2>/dev/null | tail -n "$(wc -l <want)" | cmp want -
		done`, id, lines))
	t.Logf("%d lines on %d machines, half of them on slow lines, after full disks, 6 power cuts, 5 notices and the loss of the leader: all files and all output are there", lines, c.started)
}
