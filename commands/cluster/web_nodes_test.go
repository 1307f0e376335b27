package cluster_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hb/commands/apptest"
	"hb/core/api"
	"hb/netutil/nettest"
)

// realCluster is real nodes named web1, web2 and so on, of which the first is asked.
type realCluster struct {
	t      *testing.T
	dir    string
	socket string
	// commands make the command that runs each node.
	commands map[string]func() *exec.Cmd
	nodes    map[string]*exec.Cmd
}

func newRealCluster(t *testing.T, dir string) *realCluster {
	c := &realCluster{t: t, dir: dir, commands: map[string]func() *exec.Cmd{}, nodes: map[string]*exec.Cmd{}}
	c.socket = c.socketOf("web1")
	t.Cleanup(func() {
		for name := range c.nodes {
			c.kill(name)
		}
	})
	return c
}

// startDevCluster starts size nodes with --dev, and waits until all of them vote.
func startDevCluster(t *testing.T, size int) *realCluster {
	t.Helper()
	c := newRealCluster(t, shortTempDir(t))
	var seed []string
	for n := 1; n <= size; n++ {
		name := fmt.Sprint("web", n)
		address := nettest.ReserveAddress(t)
		args := []string{"node", "--dev", "--slots=4", "--name", name, "--data", filepath.Join(c.dir, name), "--socket", c.socketOf(name), "--bind", address}
		args = append(args, seed...)
		if n == 1 {
			seed = []string{"--seed", address}
		}
		c.commands[name] = func() *exec.Cmd { return hbCommand(args...) }
		c.start(name)
	}
	c.must("", "wait", fmt.Sprint("members=", size), fmt.Sprint("voters=", size), "--timeout", "60s")
	return c
}

// shortTempDir is like t.TempDir, but leaves room for the name of a socket in the path.
func shortTempDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "hb-web-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		nettest.Eventually(t, "the removal of "+dir, func() bool { return os.RemoveAll(dir) == nil }) // runners may still write
	})
	return dir
}

func hbCommand(args ...string) *exec.Cmd {
	cmd := exec.Command(apptest.Program(), args...)
	cmd.Args[0] = "hb"
	return cmd
}

func (c *realCluster) socketOf(name string) string { return filepath.Join(c.dir, name+"-run", "s") }

// launch starts one of the commands.
func (c *realCluster) launch(name string) {
	c.t.Helper()
	node := c.commands[name]()
	err := node.Start()
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[name] = node
}

// start runs a node, and waits until it answers.
func (c *realCluster) start(name string) {
	c.t.Helper()
	c.launch(name)
	nettest.Eventually(c.t, "an answer of "+name, func() bool {
		return hbCommand("--socket", c.socketOf(name), "wait", "ready", "--timeout", "5s").Run() == nil
	})
}

func (c *realCluster) signal(name string, sig syscall.Signal) {
	c.t.Helper()
	err := c.nodes[name].Process.Signal(sig)
	if err != nil {
		c.t.Fatal(err)
	}
}

// stop shuts a node down cleanly.
func (c *realCluster) stop(name string) {
	c.t.Helper()
	c.signal(name, syscall.SIGTERM)
	_ = c.nodes[name].Wait()
}

func (c *realCluster) kill(name string) {
	_ = c.nodes[name].Process.Kill()
	_ = c.nodes[name].Wait()
}

// hb runs a command, and returns its stdout and stderr.
func (c *realCluster) hb(stdin string, args ...string) (stdout, stderr string, err error) {
	cmd := hbCommand(append([]string{"--socket", c.socket}, args...)...)
	var complaints strings.Builder
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	return strings.TrimSpace(string(out)), complaints.String(), err
}

func (c *realCluster) must(stdin string, args ...string) string {
	c.t.Helper()
	out, complaints, err := c.hb(stdin, args...)
	if err != nil {
		c.t.Fatalf("hb %q: %v: %s", args, err, complaints)
	}
	return out
}

// ended submits a task, and returns its ID once it has ended, however.
func (c *realCluster) ended(stdin string, args ...string) string {
	c.t.Helper()
	id := c.must(stdin, args...)
	_, _, _ = c.hb("", "task", "wait", id)
	return id
}

// member returns a member as the first node sees it.
func (c *realCluster) member(name string) api.Member {
	c.t.Helper()
	var list api.Members
	err := json.Unmarshal([]byte(c.must("", "members", name, "-o", "json")), &list)
	if err != nil || len(list.Members) != 1 {
		c.t.Fatalf("hb members %s: got %v and %v, want one member", name, list.Members, err)
	}
	return list.Members[0]
}

// background runs a command on a member until the test ends.
func (c *realCluster) background(name string, args ...string) {
	c.t.Helper()
	cmd := hbCommand(append([]string{"--socket", c.socketOf(name)}, args...)...)
	err := cmd.Start()
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
}

// awaitGates is shell code that waits for each file that its arguments name in the directory $0, and
// then prints that name. It gives up when the directory is gone, so that it does not outlive its test.
const awaitGates = `for gate; do until [ -e "$0/$gate" ]; do [ -d "$0" ] || exit 1; sleep 0.1; done; echo "passed $gate"; done`

// gated returns a command that waits until openGate has been called for each of the gates.
func (c *realCluster) gated(gates ...string) []string {
	return append([]string{"--", "sh", "-c", awaitGates, c.dir}, gates...)
}

func (c *realCluster) openGate(gate string) {
	c.t.Helper()
	err := os.WriteFile(filepath.Join(c.dir, gate), nil, 0o644)
	if err != nil {
		c.t.Fatal(err)
	}
}
