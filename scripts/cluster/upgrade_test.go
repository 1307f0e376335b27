package cluster

import (
	"cmp"
	"flag"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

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

// upgradeFrom is the older commit; scripts/soak upgrade takes any.
var upgradeFrom = flag.String("upgrade-from", "", "the commit that TestARollingUpgradeUnderLoadLosesNothing begins with; default: the last release")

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
