package cluster

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/procfs"
)

// usedIO returns the kernel's counts of a node's reads and writes, of files and sockets alike.
func usedIO(t *testing.T, n *node) procfs.ProcIO {
	t.Helper()
	process, err := procfs.NewProc(n.Cmd.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	used, err := process.IO()
	if err != nil {
		t.Skipf("SKIPPED: the kernel does not count I/O (%v), so the passes over a file are NOT tested", err)
	}
	return used
}

// roundTrip sends random files from the first node to the second, and fetches them back. It
// returns what each node has read and written meanwhile.
func (c *cluster) roundTrip(t *testing.T, files, size int) (used [2]procfs.ProcIO) {
	t.Helper()
	from, back, contents := t.TempDir(), t.TempDir(), make([]byte, size)
	random := rand.NewChaCha8([32]byte{byte(size >> 20)})
	for i := range files {
		_, _ = random.Read(contents)
		if err := os.WriteFile(filepath.Join(from, fmt.Sprint(i)), contents, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	before := []procfs.ProcIO{usedIO(t, c.nodes[0]), usedIO(t, c.nodes[1])}
	c.must(c.nodes[0], "run", "--on", "n2", "--send", from+":dir", "--fetch", "dir:"+back+"/", "--", "true")
	for i, was := range before {
		is := usedIO(t, c.nodes[i])
		used[i] = procfs.ProcIO{RChar: is.RChar - was.RChar, WChar: is.WChar - was.WChar}
	}
	if got, err := os.ReadFile(filepath.Join(back, "dir", fmt.Sprint(files-1))); err != nil || !bytes.Equal(got, contents) {
		t.Fatalf("the last file has not come back as it was: %v", err)
	}
	return used
}

// The counts are those of the table in package taskfiles.
func TestANodeReadsAndWritesAByteThreeTimesThereAndBack(t *testing.T) {
	t.Parallel()
	c := loopback(t, 2)
	c.startAll()
	c.must(c.nodes[0], "wait", "ready", "leader", "members=2")
	c.roundTrip(t, 1, 1<<20) // an earlier upload, too small to be worth a comparison
	const files, size = 4, 4 << 20
	for i, used := range c.roundTrip(t, files, size) {
		for verb, count := range map[string]uint64{"reads": used.RChar, "writes": used.WChar} {
			if times := float64(count) / (files * size); times < 1 || times > 3.5 {
				t.Errorf("%s %s each byte %.2f times, want 3", c.nodes[i].Name, verb, times)
			}
		}
	}
}
