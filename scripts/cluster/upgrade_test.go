package cluster

import (
	"cmp"
	"flag"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire/released"
)

// acknowledged is what a client was told that the cluster has.
type acknowledged struct {
	mu     sync.Mutex
	notes  []string
	tasks  map[string]bool
	client *node // whom to ask
	stop   bool
}

// work appends notes and submits tasks until it is stopped.
func (a *acknowledged) work(c *cluster) {
	for i := 0; ; i++ {
		a.mu.Lock()
		client, stop := a.client, a.stop
		a.mu.Unlock()
		if stop {
			return
		}
		text := "note " + strconv.Itoa(i) + " of the upgrade"
		note := c.hb(client, "log", "append", text)
		task := c.hb(client, "submit", "--", "true")
		a.mu.Lock()
		if note.code == 0 {
			a.notes = append(a.notes, text)
		}
		if task.code == 0 {
			a.tasks[strings.TrimSpace(task.out)] = true
		}
		a.mu.Unlock()
	}
}

func (a *acknowledged) ask(n *node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.client = n
}

// upgradeFrom is the older commit; scripts/soak upgrade takes any from the last release on.
var upgradeFrom = flag.String("upgrade-from", "", "the commit that TestARollingUpgradeUnderLoadLosesNothing begins with (default: the last release), and TestAFullStop... (default: hb 0.6)")

// older builds hb as it was at a commit. With -trimpath, Go's cache serves the next run, which has another directory.
func older(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	const build = `set -e
		cd ../..
		git rev-parse --quiet --verify "$1^{commit}" >/dev/null || exit 66
		git archive "$1" | tar -x -C "$2"
		cd "$2"
		GOGC=400 go build -trimpath -gcflags=all=-dwarf=false -ldflags=-s -o "$2/hb" .`
	r := output(t, exec.Command("sh", "-c", build, "sh", commit, dir))
	if r.code == 66 {
		t.Skipf("SKIPPED: this clone has no commit %s, so an upgrade from it is NOT tested in this run", commit)
	}
	if r.code != 0 {
		t.Fatalf("building hb of %s: %s%s", commit, r.out, r.err)
	}
	return dir + "/hb"
}

func TestARollingUpgradeUnderLoadLosesNothing(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	old := older(t, cmp.Or(*upgradeFrom, released.Last(t).Commit))
	c := loopback(t, 5)
	for _, n := range c.nodes {
		n.Program = old
	}
	c.startAll()
	c.must(c.nodes[4], "wait", "members=5", "voters=3", "--timeout", "120s")
	load := &acknowledged{tasks: map[string]bool{}, client: c.nodes[4]}
	var worker sync.WaitGroup
	worker.Go(func() { load.work(c) })
	for i, n := range c.nodes {
		load.ask(c.nodes[(i+1)%len(c.nodes)])
		n.Cmd.Process.Signal(syscall.SIGTERM)
		if err := n.Wait(); err != nil {
			t.Errorf("%s ended with %v:\n%s", n.Name, err, n.Log)
		}
		n.Cmd, n.Program = nil, ""
		c.start(n)
		for _, each := range c.nodes {
			c.must(each, "wait", "ready", "members=5", "voters=3", "--timeout", "120s")
		}
	}
	load.mu.Lock()
	load.stop = true
	load.mu.Unlock()
	worker.Wait()
	c.succeed(c.nodes[0], load.tasks)
	at := strings.TrimSpace(c.must(c.nodes[0], "log", "append", "the end"))
	for _, n := range c.nodes {
		c.must(n, "wait", "applied="+at, "--timeout", "60s")
		c.sameHistory(n, load.tasks)
		kept := c.notes(n)
		for _, note := range load.notes {
			if !strings.Contains(kept, note) {
				t.Errorf("%s lacks %q, which was acknowledged", n.Name, note)
			}
		}
	}
	t.Logf("%d notes and %d tasks acknowledged during five upgrades, all there on all five nodes", len(load.notes), len(load.tasks))
}

// The commits of hb 0.6, which is too old for this tree, and of hb 0.12, which works with both.
const ancientCommit, bridgeCommit = "ab88b79f", "1396629a"

const oldNote = "written before the upgrade"

// startOlder starts a cluster with the hb of a commit, and appends oldNote.
func startOlder(t *testing.T, commit string, count int) *cluster {
	t.Helper()
	old := older(t, commit)
	c := loopback(t, count)
	for _, n := range c.nodes {
		n.Program = old
	}
	c.startAll()
	c.must(c.nodes[0], "wait", "members="+strconv.Itoa(count), "voters=3", "--timeout", "120s")
	c.must(c.nodes[0], "log", "append", oldNote)
	return c
}

// reinstall restarts a node with another program; "" is this tree's. The node must not have exited.
func (c *cluster) reinstall(n *node, program string) {
	c.t.Helper()
	if err := n.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		c.t.Fatalf("%s has exited, want it to run:\n%s", n.Name, n.Log)
	}
	if err := n.Wait(); err != nil {
		c.t.Fatalf("%s ended with %v:\n%s", n.Name, err, n.Log)
	}
	n.Cmd = nil
	n.Program = program
	c.start(n)
}

// awaitOutput repeats a command until it prints a text, and returns all that it has printed then.
func (c *cluster) awaitOutput(n *node, want string, args ...string) string {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; <-time.After(200 * time.Millisecond) {
		r := c.hb(n, args...)
		if strings.Contains(r.out+r.err, want) {
			return r.out + r.err
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("hb %v on %s: got %s%s, want %q\n%s", args, n.Name, r.out, r.err, want, n.Log)
		}
	}
}

func TestAFullStopUpgradesOldDataAlthoughAVoterIsGone(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startOlder(t, cmp.Or(*upgradeFrom, ancientCommit), 3)
	for _, n := range c.nodes {
		c.kill(n)
	}
	for _, n := range c.nodes[1:] {
		n.Program = ""
		c.start(n)
	}
	n := c.nodes[1]
	c.must(n, "wait", "ready", "quorum", "--timeout", "120s")
	c.must(n, "run", "--timeout", "120s", "--retries", "1", "--retry-delay", "1s", "--", "true")
	c.awaitOutput(n, fmt.Sprintf(`"cluster":%d`, core.FeaturesNow.Oldest()), "status", "--json")
	c.awaitOutput(n, oldNote, "log")
}

func TestAnUpgradeThatSkipsReleasesByMistakeLosesNothing(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startOlder(t, ancientCommit, 3)
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	wantDiagnosis := func() {
		t.Helper()
		for _, command := range []string{"status", "members", "check"} {
			said := c.awaitOutput(first, "too old", command)
			if strings.Contains(said, "firewall") || strings.Contains(said, "one after the other") {
				t.Errorf("hb %s: got %s, want only the version blamed", command, said)
			}
		}
	}
	c.reinstall(first, "")
	wantDiagnosis()
	c.must(second, "wait", "quorum", "--timeout", "60s")
	c.must(second, "set", "x", "meanwhile")

	c.reinstall(second, "")
	c.must(second, "wait", "ready", "quorum", "--timeout", "120s")
	c.must(second, "run", "--timeout", "120s", "--retries", "1", "--retry-delay", "1s", "--", "true")
	wantDiagnosis()

	c.reinstall(third, "")
	for _, n := range c.nodes {
		c.must(n, "wait", "ready", "members=3", "--timeout", "120s")
		c.awaitOutput(n, "meanwhile", "get", "x")
	}
}

func TestARollingUpgradeGoesOnWhileADeadMemberHoldsTheLevelBack(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	bridge := older(t, bridgeCommit)
	c := startOlder(t, ancientCommit, 5)
	living, dead := c.nodes[:4], c.nodes[4]
	c.kill(dead)
	upgrade := func(n *node, program string) {
		t.Helper()
		c.reinstall(n, program)
		for _, each := range living {
			c.must(each, "wait", "ready", "quorum", "--timeout", "120s")
		}
		c.awaitOutput(n, dead.Name, "members", "--status", "dead", "-o", "plain")
	}
	for _, n := range living {
		upgrade(n, bridge)
	}
	c.awaitOutput(living[0], `"cluster":9`, "status", "--json")
	for i, n := range living {
		if i == len(living)-1 { // a voter is among the others, so hb 0.12 has to follow the raise
			c.awaitOutput(n, `"cluster":15`, "status", "--json")
		}
		upgrade(n, "")
		for _, each := range living {
			c.must(each, "set", "y", n.Name)
			c.must(each, "run", "--timeout", "120s", "--", "true")
		}
	}
	c.must(living[0], "run", "--timeout", "120s", "--retries", "1", "--retry-delay", "1s", "--", "true")

	dead.Program = ""
	c.start(dead)
	c.must(dead, "wait", "ready", "members=5", "--timeout", "120s")
	c.awaitOutput(dead, oldNote, "log")
}
