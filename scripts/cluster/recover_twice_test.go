package cluster

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hb/core/consensus/store"
	"hb/netutil/nettest"
)

// newestLog runs hb recover --dry-run on each node, and returns the one with the highest TERM and ENTRY.
func (c *cluster) newestLog() *node {
	c.t.Helper()
	positions := map[*node][]uint64{}
	for _, n := range c.nodes {
		r := output(c.t, exec.Command(n.Program, "recover", "--dry-run", "--data", n.Data()))
		if r.code != 0 && !wayOut.MatchString(r.err) && store.IsAside(n.Data()) {
			continue // the cluster has stopped again before this node had a new log
		}
		header, row, _ := strings.Cut(r.out, "\n")
		for _, column := range []string{"TERM", "ENTRY"} {
			at := slices.Index(strings.Fields(header), column)
			if at < 0 {
				c.t.Fatalf("hb recover --dry-run on %s shows no %s:\n%s%s", n.Name, column, r.out, r.err)
			}
			number, _ := strconv.ParseUint(strings.Fields(row)[at], 10, 64)
			positions[n] = append(positions[n], number)
		}
	}
	return slices.MaxFunc(c.nodes, func(a, b *node) int { return slices.Compare(positions[a], positions[b]) })
}

// awaitBug waits until a node has stopped at a planted bug, stops the others, and returns the entry
// that the node has named. Running tasks go on.
func (c *cluster) awaitBug() (entry string) {
	c.t.Helper()
	nettest.Eventually(c.t, "a node stops at the planted bug", func() bool {
		for _, n := range c.nodes {
			select {
			case <-n.Ended():
				if hints := wayOut.FindAllStringSubmatch(n.Log.String(), -1); hints != nil {
					entry = cmp.Or(entry, hints[len(hints)-1][1])
				}
			default:
			}
		}
		return entry != ""
	})
	for _, n := range c.nodes {
		_ = n.Cmd.Process.Kill() // it may have ended
		<-n.Ended()
		n.Cmd = nil
	}
	return entry
}

// rollBack follows hb-operations(7) up to the pause, and returns the node that leads.
func (c *cluster) rollBack(entry string) *node {
	c.t.Helper()
	first := c.newestLog()
	c.recoverOn(first, 0, "--before", entry)
	c.start(first)
	for _, n := range c.nodes {
		if n != first {
			r := output(c.t, exec.Command(n.Program, "recover", "--rejoin", "--yes", "--data", n.Data()))
			if r.code != 0 && !strings.Contains(r.err, "start the node") {
				c.t.Fatalf("hb recover --rejoin on %s: exit %d: %s", n.Name, r.code, r.err)
			}
			n.Args = []string{"--seed", first.Addr}
			c.start(n)
		}
	}
	return first
}

// startBuggy starts three nodes, and sets a value that every recovery must keep.
func startBuggy(t *testing.T, buggy string) *cluster {
	c := loopback(t, 3)
	for _, n := range c.nodes {
		n.Program = buggy
	}
	c.startAll()
	c.must(c.nodes[0], "wait", "members=3", "voters=3", "--timeout", "60s")
	c.must(c.nodes[0], "set", "kept", "yes")
	return c
}

func (c *cluster) resumeAndWork(first *node) {
	c.t.Helper()
	c.must(first, "wait", "members=3", "voters=3", "--timeout", "60s")
	c.must(first, "resume", "--cluster")
	for _, n := range c.nodes {
		c.must(n, "run", "--on", n.Name, "--timeout", "60s", "--", "true")
		wantAll(c.t, c.must(n, "get", "kept"), "yes")
	}
}

// bugStopsSubmit also checks that the tasks of the members that rejoin get their SIGTERM.
func bugStopsSubmit(t *testing.T, buggy string) {
	c, dir := startBuggy(t, buggy), t.TempDir()
	const saves = `trap ': >"$0/saved-$HB_NODE"; exit' TERM; : >"$0/runs-$HB_NODE"; sleep 1000 & wait`
	everywhere := func(prefix string) func() bool {
		return func() bool {
			found, _ := filepath.Glob(filepath.Join(dir, prefix+"-*"))
			return len(found) == len(c.nodes)
		}
	}
	for _, n := range c.nodes {
		c.must(n, "submit", "--on", n.Name, "--", "sh", "-c", saves, dir)
	}
	nettest.Eventually(t, "all tasks run", everywhere("runs"))
	c.hb(c.nodes[0], "submit", "--name", "poison-submit", "--timeout", "5s", "--", "true")
	c.resumeAndWork(c.rollBack(c.awaitBug()))
	nettest.Eventually(t, "all tasks have got SIGTERM", everywhere("saved"))
}

// bugStopsEnd needs a second recovery, to before the task was submitted.
func bugStopsEnd(t *testing.T, buggy string) {
	c, gate := startBuggy(t, buggy), filepath.Join(t.TempDir(), "gate")
	id := strings.TrimSpace(c.must(c.nodes[0], "submit", "--name", "poison-end", "--", "sh", "-c", `until [ -e "$0" ]; do sleep 0.1; done`, gate))
	var task struct{ Index string }
	for _, n := range c.nodes {
		c.json(n, &task, "task", "show", id)
	}
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	first := c.rollBack(c.awaitBug())
	c.hb(first, "wait", "members=3", "voters=3", "--timeout", "20s") // the task's result may stop the nodes before
	c.hb(first, "task", "cancel", id, "--timeout", "5s")
	c.hb(first, "resume", "--cluster", "--timeout", "5s")
	c.awaitBug()
	c.resumeAndWork(c.rollBack(task.Index))
}
