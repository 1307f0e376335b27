package cgroupfs

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/procfs"
)

// groups makes files of control groups; a name may have directories.
func groups(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestLimitsOfControlGroupsAreHonoured(t *testing.T) {
	two := []procfs.Cgroup{{Path: "/a/b"}}
	one := []procfs.Cgroup{{Controllers: []string{"cpu", "cpuacct"}, Path: "/a"}, {Controllers: []string{"memory"}, Path: "/a"}}
	for what, c := range map[string]struct {
		files      map[string]string
		of         []procfs.Cgroup
		processors float64
		left       uint64
		limited    bool
	}{
		"none": {nil, two, math.Inf(1), 0, false},
		"version 2, the tightest above": {map[string]string{
			"a/b/cpu.max": "max 100000", "a/cpu.max": "150000 100000", "a/b/memory.max": "1000", "a/b/memory.current": "700",
			"a/b/memory.stat": "anon 1\ninactive_file 200", "a/memory.max": "max",
		}, two, 1.5, 500, true},
		"version 1": {map[string]string{
			"cpu,cpuacct/a/cpu.cfs_quota_us": "50000", "cpu,cpuacct/a/cpu.cfs_period_us": "100000",
			"memory/a/memory.limit_in_bytes": "4096", "memory/a/memory.usage_in_bytes": "96",
			"memory/memory.limit_in_bytes": "9223372036854771712",
		}, one, 0.5, 4000, true},
		"version 1 without": {map[string]string{"cpu,cpuacct/a/cpu.cfs_quota_us": "-1", "cpu,cpuacct/a/cpu.cfs_period_us": "100000"}, one, math.Inf(1), 0, false},
		"full":              {map[string]string{"a/b/memory.max": "100", "a/b/memory.current": "200"}, two, math.Inf(1), 0, true},
		"nonsense":          {map[string]string{"a/b/memory.max": "much", "a/b/cpu.max": "x y"}, two, math.Inf(1), 0, false},
	} {
		g := findLimits(groups(t, c.files), c.of)
		left, _, limited := g.Pruned().MemoryLeft()
		if g.Processors() != c.processors || left != c.left || limited != c.limited {
			t.Errorf("%s: %v processors, %d bytes left, %t", what, g.Processors(), left, limited)
		}
	}
	if g := OwnLimits(false); g.Processors() <= 0 {
		t.Errorf("this machine's own grant %v processors", g.Processors())
	}
}
