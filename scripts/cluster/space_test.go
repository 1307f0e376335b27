package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// On a disk of 64 MiB, tasks that write without end are stopped, and a batch that is sent more than
// the disk holds ends well. The log never lacks room.
func TestTasksLeaveTheLogItsRoom(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := loopback(t, 1)
	n := c.nodes[0]
	newVolume(t, c, n, n.Dir, "64M")
	c.startAll()
	c.must(n, "wait", "ready", "leader", "--timeout", "90s")
	input := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(input, []byte(strings.Repeat("x", 2<<20)), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, runaway := range []string{
		"while :; do head -c 200k /dev/zero; done >log",
		"i=0; while :; do i=$((i+1)); true >$i; done 2>/dev/null",
	} {
		if r := c.hb(n, "run", "--send", input, "--", "sh", "-c", runaway); r.code != 137 || !strings.Contains(r.err, "hb stopped it") {
			t.Errorf("%s: exit %d: %.300s", runaway, r.code, r.err)
		}
	}
	if out := c.must(n, "run", "--array", "1-40", "--send", input, "--", "wc", "-c", "input"); strings.Count(out, "2097152") != 40 {
		t.Errorf("the batch printed %s", out)
	}
	if n.says("this node accepts no changes")() {
		t.Error("the log had no room")
	}
}
