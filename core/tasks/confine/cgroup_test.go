package confine

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/core/linux/proc"
	"hb/core/wire"
)

// someCgroups are real ones, where this process can make any.
func someCgroups(t *testing.T) *Pool {
	t.Helper()
	c, err := makeCgroups(t.TempDir(), "hb-test", false)
	if err != nil {
		t.Skipf("SKIPPED: no cgroups can be made, so what they do is NOT tested in this run: %v", err)
	}
	t.Cleanup(c.Close)
	return c
}

// A manager of the machine removes cgroups that are empty, as systemd does below a
// unit that ends.
func TestAPlaceThatWasRemovedIsMadeAgain(t *testing.T) {
	c := someCgroups(t)
	for range 3 {
		a, b := c.Take(), c.Take()
		c.Give(a)
		c.Give(b)
		if err := os.Remove(a.dir.Name()); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(b.dir.Name()); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(c.root); err != nil {
			t.Fatal(err)
		}
		g := c.Take()
		if g == nil {
			t.Fatal("there is no place any more")
		}
		command := exec.Command("true")
		command.SysProcAttr = &syscall.SysProcAttr{}
		g.Enter(command.SysProcAttr)
		if err := command.Run(); err != nil {
			t.Errorf("no process begins in it: %v", err)
		}
		c.Give(g)
	}
}

func TestNodesOfOneCgroupHavePlacesOfTheirOwn(t *testing.T) {
	names := map[string]bool{}
	for _, root := range []string{t.TempDir(), t.TempDir()} {
		dir := filepath.Join(root, "var/lib/hb")
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		name, err := NodeName(dir)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := NodeName(dir + "/."); err != nil || again != name {
			t.Errorf("the same node is %s and %s, %v", name, again, err)
		}
		names[name] = true
	}
	if len(names) != 2 {
		t.Errorf("two nodes share %v", names)
	}
}

// A node that is killed while it tries leaves what it tried with. The next may have another data
// directory, and another node may be trying at the same moment.
func TestWhatAKilledNodeTriedWithIsRemovedByTheNext(t *testing.T) {
	own := filepath.Dir(someCgroups(t).root)
	dir := t.TempDir()
	name, err := NodeName(dir)
	if err != nil {
		t.Fatal(err)
	}
	long := time.Now().Add(-2 * trialLimit)
	for _, c := range []struct {
		name string
		at   time.Time
		left bool
	}{
		{name, time.Now(), false}, {"test-old-" + name, long, false}, {"test-new-" + name, time.Now(), true},
	} {
		root := filepath.Join(own, trial+"-"+c.name)
		if err := os.MkdirAll(filepath.Join(root, "1"), 0o755); err != nil {
			t.Fatal(err)
		}
		defer proc.Cgroup(root).Remove()
		if err := os.Chtimes(root, c.at, c.at); err != nil {
			t.Fatal(err)
		}
		if err := Check(dir); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(root); (err == nil) != c.left {
			t.Errorf("%s of %v is left: %t", root, c.at, !c.left)
		}
	}
}

func TestWhetherThereAreCgroupsIsKnownBeforeAndAsksNobodyToLeave(t *testing.T) {
	dir := t.TempDir()
	places := Open(dir, false)
	defer places.Close()
	if err := Check(dir); (err == nil) != (places.root != "") {
		t.Fatalf("it says %v, and their root is %q", err, places.root)
	}
	if places.root == "" {
		return
	}
	g := places.Take()
	runs := exec.Command("sleep", "1000")
	runs.SysProcAttr = &syscall.SysProcAttr{}
	g.Enter(runs.SysProcAttr)
	if err := runs.Start(); err != nil {
		t.Fatal(err)
	}
	if err := Check(dir); err != nil || !isAlive(runs.Process.Pid) {
		t.Errorf("it says %v, and what runs has ended: %v", err, !isAlive(runs.Process.Pid))
	}
	g.Kill()
	_ = runs.Wait()                                              // it was killed
	own := strings.TrimPrefix(filepath.Base(places.root), "hb-") // others may be trying, too
	if _, err := os.Stat(filepath.Join(filepath.Dir(places.root), "hb-try-"+own)); err == nil {
		t.Errorf("it leaves hb-try-%s", own)
	}
}

// The watchdog of a killed runner kills its attempt's cgroup by name, perhaps after the
// next runner has started.
func TestTheNextRunnerReusesNoCgroupName(t *testing.T) {
	dir := t.TempDir()
	if err := Check(dir); err != nil {
		t.Skipf("SKIPPED: the names of cgroups are NOT tested in this run: %v", err)
	}
	used := map[proc.Cgroup]bool{}
	for range 2 {
		c := Open(dir, false)
		for _, g := range []*Group{c.Take(), c.Apart()} {
			if g == nil || used[g.Path()] {
				t.Errorf("cgroup %q is missing or was used before", g.Path())
			}
			used[g.Path()] = true
			c.Give(g)
		}
		c.Close()
	}
}

// TestACgroupLimitsAllOfAnAttempt uses a directory in the place of a cgroup, for
// few machines that tests run on have controllers to give away.
func TestACgroupLimitsAllOfAnAttempt(t *testing.T) {
	path := t.TempDir()
	for _, file := range []string{"memory.max", "pids.max", "cpu.max"} {
		if err := os.WriteFile(filepath.Join(path, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	dir, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	g := &Group{dir: dir}
	files, processes := g.SetLimits(&wire.RunnerLimits{MemoryBytes: 64 << 20, Processes: 7, CpuPercent: 150}, false)
	if files != 0 || processes != 0 || !g.narrow || !g.capped {
		t.Errorf("left to the helper: %d files, %d processes; %+v", files, processes, g)
	}
	for file, want := range map[string]string{"memory.max": "67108864", "pids.max": "7", "cpu.max": "150000 100000"} {
		if got, err := os.ReadFile(filepath.Join(path, file)); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", file, got, err)
		}
	}
	if err := os.Remove(filepath.Join(path, "memory.max")); err != nil {
		t.Fatal(err)
	}
	if files, processes = g.SetLimits(&wire.RunnerLimits{MemoryBytes: 64 << 20, Processes: 7, Files: 9}, false); files != 9 || processes != 0 {
		t.Errorf("without a memory controller, the helper limits %d files and %d processes", files, processes)
	}
	if err := os.Remove(filepath.Join(path, "pids.max")); err != nil {
		t.Fatal(err)
	}
	if files, processes = g.SetLimits(&wire.RunnerLimits{Processes: 7, Files: 9}, false); files != 9 || processes != 7 {
		t.Errorf("without a pids controller, the helper limits %d files and %d processes", files, processes)
	}
}

func TestWhatDoesNotBindIsNamed(t *testing.T) {
	for able, want := range map[string]string{
		"cpuset cpu io memory hugetlb pids": "",
		"hugetlb":                           "cpu memory processes",
		"memory pids":                       "cpu",
	} {
		if got := strings.Join(without(strings.Fields(able)), " "); got != want {
			t.Errorf("with %s, %q do not bind, want %q", able, got, want)
		}
	}
}

func TestOnlyAKillAtTheOwnLimitIsOutOfMemory(t *testing.T) {
	dir, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	for events, want := range map[string]bool{
		"low 0\nhigh 0\nmax 35\noom 1\noom_kill 2\noom_group_kill 1\n": true,
		"low 0\nhigh 0\nmax 35\noom 0\noom_kill 0\noom_group_kill 0\n": false, // it was reclaimed
		"low 0\nhigh 0\nmax 0\noom 0\noom_kill 1\noom_group_kill 1\n":  false, // the machine ran out
	} {
		if err := os.WriteFile(filepath.Join(dir.Name(), "memory.events"), []byte(events), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := (&Group{dir: dir, capped: true}).OOMState() == OOMLimit; got != want {
			t.Errorf("%q: got %v", events, got)
		}
	}
}

func isAlive(pid int) bool {
	s, ok := proc.StatOf(pid)
	return ok && s.Alive()
}
