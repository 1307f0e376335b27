package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hb/core"
	"hb/scripts/nodes"
)

var givenBinary = flag.String("hb", "", "test the program at this absolute `path` instead of building this tree")

// binary is the hb under test: the one that -hb or HB_UNDER_TEST names, else built by TestMain.
func binary(t testing.TB) string {
	t.Helper()
	path := os.Getenv("HB_UNDER_TEST")
	if path == "" {
		t.Fatal("TestMain did not build hb")
	}
	return path
}

func TestMain(m *testing.M) {
	if file := os.Getenv(lockFile); file != "" {
		os.Exit(holdLock(file))
	}
	if address := os.Getenv(askARP); address != "" {
		os.Exit(askNeighbours(address))
	}
	if len(os.Args) == 5 && os.Args[1] == asTask {
		os.Exit(beTask(os.Args[2], os.Args[3], os.Args[4]))
	}
	if len(os.Args) == 4 && os.Args[1] == asWalker {
		if err := beWalker(os.Args[2], os.Args[3]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	flag.Parse()
	if *givenBinary != "" {
		if !filepath.IsAbs(*givenBinary) {
			fmt.Fprintf(os.Stderr, "-hb needs an absolute path, not %s\n", *givenBinary)
			os.Exit(2)
		}
		os.Setenv("HB_UNDER_TEST", *givenBinary)
	}
	dir, err := os.MkdirTemp("", "hb-cluster-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if os.Getenv("HB_UNDER_TEST") == "" {
		path := filepath.Join(dir, "hb")
		if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", path, "hb").CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "building hb: %v\n%s", err, out)
			os.Exit(1)
		}
		os.Setenv("HB_UNDER_TEST", path)
	}
	if err := flag.Set("test.parallel", "8"); err != nil { // they wait, they hardly work
		panic(err)
	}
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

// node is one node of a test; without a program, it runs the hb under test.
type node struct{ nodes.Node }

// cluster is a set of nodes of one test.
type cluster struct {
	t     testing.TB
	nodes []*node
	token string // lets further machines in; empty: there are no credentials
}

// loopbacks counts the clusters that loopback has made.
var loopbacks atomic.Int32

// loopback makes nodes on addresses of the loopback range that no other test has. The
// first founds the cluster, the others have it as a seed.
func loopback(t testing.TB, count int) *cluster {
	t.Helper()
	c := &cluster{t: t}
	pid := os.Getpid()
	number := int(loopbacks.Add(1) - 1)
	octet := 64 + pid>>8&63
	if number >= 20 { // watchedBy has the rest of the first network, and blockAddr has those from 128 on
		octet += 128
		number -= 20
	}
	first := 10 * number
	if first+count > 254 {
		t.Fatal("there are too many clusters on loopback for their addresses")
	}
	for i := range count {
		n := c.add(fmt.Sprintf("n%d", i+1), fmt.Sprintf("127.%d.%d.%d:7117", octet, pid&255, first+i+1))
		if i > 0 {
			n.Args = append(n.Args, "--seed", c.nodes[0].Addr)
		}
	}
	return c
}

// add makes one more node, not started yet.
func (c *cluster) add(name, addr string, args ...string) *node {
	dir := filepath.Join(c.t.TempDir(), name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		c.t.Fatal(err)
	}
	n := &node{nodes.Node{Name: name, Dir: dir, Socket: filepath.Join(dir, "hb.sock"), Addr: addr, Args: args}}
	c.nodes = append(c.nodes, n)
	c.t.Cleanup(func() { c.kill(n) })
	return n
}

// start runs a node; again after kill, with the same data directory.
func (c *cluster) start(n *node) {
	c.t.Helper()
	if n.Program == "" {
		n.Program = binary(c.t)
	}
	if err := n.Start(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) startAll() {
	c.t.Helper()
	for _, n := range c.nodes {
		c.start(n)
	}
}

// kill ends a node with SIGKILL, if it runs.
func (c *cluster) kill(n *node) {
	if n.Cmd == nil {
		return
	}
	n.Kill()
	n.Cmd = nil
	if c.t.Failed() {
		c.t.Logf("%s said:\n%s", n.Name, n.Log)
	}
}

// result is what a client command came to.
type result struct {
	out, err string
	code     int
}

// hb runs a client command against a node.
func (c *cluster) hb(n *node, args ...string) result {
	c.t.Helper()
	return output(c.t, exec.Command(binary(c.t), append([]string{"--socket", n.Socket}, args...)...))
}

// output runs a command to its end.
func output(t testing.TB, cmd *exec.Cmd) result {
	t.Helper()
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return result{out: out.String(), err: errs.String(), code: cmd.ProcessState.ExitCode()}
}

// must runs a client command that has to succeed.
func (c *cluster) must(n *node, args ...string) string {
	c.t.Helper()
	r := c.hb(n, args...)
	if r.code != 0 {
		c.t.Fatalf("hb %s on %s: exit %d\n%s%s", strings.Join(args, " "), n.Name, r.code, r.out, r.err)
	}
	return r.out
}

// json runs a client command and decodes what it prints.
func (c *cluster) json(n *node, into any, args ...string) {
	c.t.Helper()
	out := c.must(n, append(args, "--json")...)
	if err := json.Unmarshal([]byte(out), into); err != nil {
		c.t.Fatalf("hb %s on %s: %v in %q", strings.Join(args, " "), n.Name, err, out)
	}
}

type leaderDoc struct {
	Name string `json:"name"`
	Term string `json:"term"`
}

// leader waits until a node knows a confirmed leader, and returns that.
func (c *cluster) leader(n *node) *node {
	c.t.Helper()
	r := c.hb(n, "leader", "--json")
	for deadline := time.Now().Add(time.Minute); r.code == int(core.CodeNoQuorum) && time.Now().Before(deadline); {
		r = c.hb(n, "leader", "--json")
	}
	var doc leaderDoc
	if err := json.Unmarshal([]byte(r.out), &doc); r.code != 0 || err != nil {
		c.t.Fatalf("hb leader on %s: exit %d, %v\n%s%s", n.Name, r.code, err, r.out, r.err)
	}
	for _, other := range c.nodes {
		if other.Name == doc.Name {
			return other
		}
	}
	c.t.Fatalf("hb leader on %s: %q is none of the nodes", n.Name, doc.Name)
	return nil
}

// other gives a running node that is not the given one.
func (c *cluster) other(not *node) *node {
	for _, n := range c.nodes {
		if n != not && n.Cmd != nil {
			return n
		}
	}
	c.t.Fatal("no other node runs")
	return nil
}
