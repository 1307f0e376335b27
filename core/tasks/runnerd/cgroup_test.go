package runnerd

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"hb/core/linux/proc"
)

// someCgroups are real ones, where this process can make any.
func someCgroups(t *testing.T) *cgroups {
	t.Helper()
	c, err := makeCgroups(t.TempDir(), "hb-test", false)
	if err != nil {
		t.Skipf("SKIPPED: no cgroups can be made, so what they do is NOT tested in this run: %v", err)
	}
	t.Cleanup(c.close)
	return c
}

// A manager of the machine removes cgroups that are empty, as systemd does below a
// unit that ends.
func TestAPlaceThatWasRemovedIsMadeAgain(t *testing.T) {
	c := someCgroups(t)
	for range 3 {
		a, b := c.take(), c.take()
		c.give(a)
		c.give(b)
		if err := os.Remove(a.dir.Name()); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(b.dir.Name()); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(c.root); err != nil {
			t.Fatal(err)
		}
		g := c.take()
		if g == nil {
			t.Fatal("there is no place any more")
		}
		command := exec.Command("true")
		command.SysProcAttr = &syscall.SysProcAttr{}
		g.enter(command.SysProcAttr)
		if err := command.Run(); err != nil {
			t.Errorf("no process begins in it: %v", err)
		}
		c.give(g)
	}
}

func TestNodesOfOneCgroupHavePlacesOfTheirOwn(t *testing.T) {
	names := map[string]bool{}
	for _, root := range []string{t.TempDir(), t.TempDir()} {
		dir := filepath.Join(root, "var/lib/hb")
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		name, err := nodeName(dir)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := nodeName(dir + "/."); err != nil || again != name {
			t.Errorf("the same node is %s and %s, %v", name, again, err)
		}
		names[name] = true
	}
	if len(names) != 2 {
		t.Errorf("two nodes share %v", names)
	}
}

func TestAScopeStandsBesideTheService(t *testing.T) {
	for path, want := range map[string]*scope{
		"/system.slice/hb.service":                          {"hb.service", "system.slice", false},
		"/system.slice/system-hb.slice/hb@1.service/daemon": {"hb@1.service", "system-hb.slice", false},
		"/hb.service": {"hb.service", "-.slice", false},
		"/user.slice/user-1000.slice/user@1000.service/app.slice/hb.service":           {"hb.service", "app.slice", true},
		"/user.slice/user-1000.slice/user@1000.service/app.slice/vte-spawn-0f3d.scope": nil,
		"/user.slice/user-0.slice/session-3.scope":                                     nil,
		"/":                               nil,
		"/system.slice/docker-0a1b.scope": nil,
		"/system.slice/containerd.service/kubepods-burstable.slice/cri-containerd.scope": nil,
	} {
		got := scopeFor(path)
		if (got == nil) != (want == nil) || got != nil && *got != *want {
			t.Errorf("%s: %+v, want %+v", path, got, want)
		}
	}
}

// A node that is killed while it tries leaves what it tried with. The next may have another data
// directory, and another node may be trying at the same moment.
func TestWhatAKilledNodeTriedWithIsRemovedByTheNext(t *testing.T) {
	own := filepath.Dir(someCgroups(t).root)
	dir := t.TempDir()
	name, err := nodeName(dir)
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
		if err := Confine(dir); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(root); (err == nil) != c.left {
			t.Errorf("%s of %v is left: %t", root, c.at, !c.left)
		}
	}
}
