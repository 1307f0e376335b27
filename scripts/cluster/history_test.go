package cluster

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/client"
)

var migrateFrom = flag.String("migrate-from", "", "the program of a release whose records TestPowerCutsDuringTheMoveToTheHistoryLoseNothing begins with")

// manyRecords makes more records than the ledger holds, and returns the IDs of their tasks.
func (c *cluster) manyRecords(n *node, arrays int) (ids []string) {
	for range arrays {
		id := strings.TrimSpace(c.must(n, "submit", "--array", "1-700", "--exclusive", "one", "--", "sleep", "100"))
		c.must(n, "task", "cancel", id)
		ids = append(ids, id)
	}
	for _, id := range ids {
		c.hb(n, "task", "wait", id, "--timeout", "60s") // its exit code is that of a cancelled task
	}
	return ids
}

// records returns what a node says of tasks and their elements, or "" if it lacks one.
func (c *cluster) records(n *node, ids []string) string {
	var all strings.Builder
	for _, id := range ids {
		var task struct {
			Status, Ended string
			Elements      []struct{ Status string }
		}
		if r := c.hb(n, "task", "show", "--json", id); json.Unmarshal([]byte(r.out), &task) != nil || task.Ended == "" {
			return ""
		}
		fmt.Fprintln(&all, id, task)
	}
	return all.String()
}

func (c *cluster) awaitRecords(n *node, ids []string, want string) {
	c.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); c.records(n, ids) != want; {
		if time.Now().After(deadline) {
			c.t.Fatalf("%s does not have the records:\n%s", n.Name, c.must(n, "status"))
		}
	}
}

// snapshotLog makes a node replace the entries that it has by a snapshot.
func (c *cluster) snapshotLog(n *node) {
	snapshots := func() []string {
		names, _ := filepath.Glob(filepath.Join(n.Data(), "snap", "*.snap")) // the pattern is good
		return names
	}
	api := client.New(n.Socket)
	for before := snapshots(); slices.Equal(before, snapshots()); {
		if _, err := api.Append(c.t.Context(), make([]byte, 64<<10)); err != nil && !client.IsTemporary(err) {
			c.t.Fatal(err)
		}
	}
}

func TestAMemberGetsItsLostHistoryFromAnother(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := loopback(t, 2)
	c.startAll()
	a, b := c.nodes[0], c.nodes[1]
	c.must(b, "wait", "members=2", "leader", "--timeout", "90s")
	ids := c.manyRecords(a, 5)
	want := c.records(a, ids)
	c.awaitRecords(b, ids, want)
	c.snapshotLog(b)
	c.kill(b)
	if err := os.WriteFile(filepath.Join(b.Data(), "history.db"), []byte(strings.Repeat("rot", 1<<16)), 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(b)
	c.awaitRecords(b, ids, want)
	if status := c.must(b, "status", "--json"); !strings.Contains(status, `"history_damaged":"`) {
		t.Errorf("the status is %s", status)
	}
	if c.kill(b); want == "" || !strings.Contains(b.Log.String(), "the file is damaged") {
		t.Errorf("the records are %q, and the node said:\n%s", want, b.Log)
	}
}

// The member that is recovered has missed records: some are only in the other's history, and some
// only in its log.
func TestRecoverKeepsTheHistoryOfAllSurvivors(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := loopback(t, 2)
	c.startAll()
	a, b := c.nodes[0], c.nodes[1]
	c.must(b, "wait", "members=2", "leader", "--timeout", "90s")
	ids := c.manyRecords(a, 3)
	c.awaitRecords(b, ids, c.records(a, ids))
	c.halt(b)
	ids = append(ids, c.manyRecords(a, 3)...)
	c.snapshotLog(a)
	ids = append(ids, c.manyRecords(a, 1)...)
	want := c.records(a, ids)
	c.halt(a)
	read := func() string {
		file, err := os.ReadFile(filepath.Join(a.Data(), "history.db"))
		if err != nil {
			t.Fatal(err)
		}
		return string(file)
	}
	before := read()
	if r := c.offline("recover", "--yes", "--force", "--data", b.Data(), a.Data()); r.code != 0 || read() != before {
		t.Fatalf("exit %d, or the other history has changed\n%s%s", r.code, r.out, r.err)
	}
	c.start(b)
	c.must(b, "wait", "leader", "quorum", "--timeout", "90s")
	if got := c.records(b, ids); got != want || want == "" {
		t.Errorf("the records are\n%.500s\nwant\n%.500s", got, want)
	}
	if status := c.must(b, "status"); strings.Contains(status, "not kept") {
		t.Errorf("the status is\n%s", status)
	}
}

// The node is alone, so nobody can make up for what it loses.
func TestPowerCutsDuringTheMoveToTheHistoryLoseNothing(t *testing.T) {
	if *migrateFrom == "" {
		t.Skip("SKIPPED: without -migrate-from, power cuts during an upgrade are NOT tested in this run")
	}
	c := loopback(t, 1)
	n, disk := c.nodes[0], c.volumes()[0]
	n.Program = *migrateFrom
	c.start(n)
	c.recovered()
	ids := c.manyRecords(n, 30)
	want := c.records(n, ids)
	c.kill(n)
	n.Program = ""
	luck := rand.New(rand.NewPCG(3, uint64(*powerCuts)))
	old := filepath.Join(t.TempDir(), "data")
	copyDir := func(from, to string) {
		if out, err := exec.Command("sh", "-ec", `mkdir -p "$2"; find "$2" -mindepth 1 -delete; cp -a "$1/." "$2"; sync -f "$2"`, "sh", from, to).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	// Each of these rounds begins with the old data. The first one times the move.
	copyDir(n.Data(), old)
	var move time.Duration
	for range *powerCuts {
		began := time.Now()
		if c.start(n); move == 0 {
			c.eventually("the history is written", 2*time.Minute, func() bool {
				_, err := os.Stat(filepath.Join(n.Data(), "history.mark"))
				return err == nil
			})
			move = time.Since(began) + time.Second // until the last flush
		} else {
			<-time.After(time.Duration(luck.Int64N(int64(move))))
		}
		disk.cut()
		c.kill(n)
		disk.remount()
		c.start(n)
		c.recovered()
		if got := c.records(n, ids); got != want || strings.Contains(n.Log.String(), "history.db") {
			t.Fatalf("the records are\n%.500s\nwant\n%.500s\nand the node said\n%s", got, want, n.Log)
		}
		c.kill(n)
		disk.evict()
		copyDir(old, n.Data())
	}
	for cut := range *powerCuts {
		c.start(n)
		// These cuts follow each other, the later ones around snapshots.
		for range cut + cut*luck.IntN(20) {
			c.hb(n, "log", "append", strings.Repeat("x", 64<<10))
		}
		disk.cut()
		c.kill(n)
		disk.remount()
	}
	c.start(n)
	c.recovered()
	if got := c.records(n, ids); got != want || want == "" {
		t.Errorf("the records are\n%.500s\nwant\n%.500s", got, want)
	}
	if _, err := os.Stat(filepath.Join(n.Data(), "history.db")); err != nil {
		t.Errorf("nothing has moved: %v", err)
	}
}

func TestAnOnlyVoterRebuildsItsHistoryFromItsLog(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := loopback(t, 1)
	c.startAll()
	n := c.nodes[0]
	c.recovered()
	ids := c.manyRecords(n, 5)
	want, path := c.records(n, ids), filepath.Join(n.Data(), "history.db")
	var file []byte
	c.eventually("the records are on disk", time.Minute, func() bool {
		file, _ = os.ReadFile(path)
		return len(file) > 128<<10
	})
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		_, err = f.Write(make([]byte, len(file)))
	}
	if err != nil || f.Close() != nil {
		t.Fatal(err)
	}
	c.awaitRecords(n, ids, want)
	if status := c.must(n, "status", "--json"); want == "" || !strings.Contains(status, `"history_damaged":"`) || !strings.Contains(status, `"lost_until":null`) {
		t.Errorf("the status is %s", status)
	}
}

func TestARestoreLeavesAllMembersWithTheSameHistory(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := loopback(t, 2)
	c.startAll()
	a, b := c.nodes[0], c.nodes[1]
	c.must(b, "wait", "members=2", "leader", "--timeout", "90s")
	ids := c.manyRecords(a, 5)
	want, backup := c.records(a, ids), filepath.Join(t.TempDir(), "backup")
	c.must(a, "snapshot", "save", backup)
	c.must(a, "task", "delete", ids[0])
	later := c.manyRecords(a, 5)
	c.awaitRecords(b, later, c.records(a, later))
	c.halt(b)
	c.halt(a)
	for _, args := range [][]string{{"snapshot", "restore", "--yes", "--data", a.Data(), backup}, {"recover", "--rejoin", "--yes", "--data", b.Data()}} {
		if r := c.offline(args...); r.code != 0 {
			t.Fatalf("hb %v exits %d: %s", args, r.code, r.err)
		}
	}
	c.start(a)
	c.start(b)
	for _, n := range c.nodes {
		c.awaitRecords(n, ids, want)
		if list := c.must(n, "tasks", "-o", "plain"); strings.Count(list, "\n") != len(ids) {
			t.Errorf("%s lists\n%s", n.Name, list)
		}
		if status := c.must(n, "status"); strings.Contains(status, "not kept") {
			t.Errorf("the status of %s is\n%s", n.Name, status)
		}
	}
}
