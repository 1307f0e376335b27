package runnerd

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/linux/cgroupfs"
	"hb/core/linux/proc"
)

// cgroups are the places for attempts in the unified hierarchy, below the cgroup
// of this process, where that can be written. A place is used again and again:
// making one takes longer than many a task.
type cgroups struct {
	root   string   // "": there are none
	tag    string   // begins the names of this process's cgroups; see newName
	limits []string // of hb.toml that do not bind in them

	mu   sync.Mutex
	free []*cgroup
	made int
	left []string // those of attempts that have left processes in them
}

// cgroup is the place of one attempt; nil is none.
type cgroup struct {
	dir    *os.File
	procs  *os.File
	killed atomic.Bool
	// narrow says that it has limits, which the next attempt must not find.
	narrow bool
	// capped says that one of them limits memory.
	capped bool
	// cpuStat and memoryStat are open statistics, or nil. cpuBefore is what earlier attempts have used.
	cpuStat, memoryStat *os.File
	cpuBefore           time.Duration
	// charged says that it would bill the next attempt for an earlier one, as for files in /dev/shm.
	charged bool
	// apart says that it is of an attempt whose children may outlive it and this process.
	apart bool
}

// Unconfined is what it costs that attempts get no cgroups, behind the reason.
const Unconfined = "a process that leaves its task's session and hides its environment may outlive the task, and memory and processor time are not limited"

// Confine says why attempts of a data directory would get no cgroups, if they were
// begun by this process or a child of it; nil: they get some.
func Confine(dataDir string) error {
	c, err := makeCgroups(dataDir, trial, false)
	if err == nil {
		removeTrials(filepath.Dir(c.root))
	}
	c.close()
	return err
}

const (
	// trial is how the names of cgroups begin in which a node only tries whether it can
	// have some, and trialLimit is longer than that takes.
	trial      = "hb-try"
	trialLimit = time.Minute

	// rootPrefix begins the name of the cgroup that holds a node's attempts, and keepSuffix ends that of cgroups.keep.
	rootPrefix = "hb"
	keepSuffix = "-keep"
)

// removeTrials removes what nodes have left that were killed while they tried, and whose
// data directories nobody uses any more.
func removeTrials(own string) {
	all, _ := filepath.Glob(filepath.Join(own, trial+"-*"))
	for _, root := range all {
		if info, err := os.Stat(root); err == nil && time.Since(info.ModTime()) > trialLimit {
			proc.Cgroup(root).Remove()
		}
	}
}

// openCgroups finds or makes the root of a data directory's cgroups, and ends
// every process that is left below it. Where there can be none, there are none.
// With shared it ends nothing, because an elder's attempts may run there.
func openCgroups(dataDir string, shared bool) *cgroups {
	c, err := makeCgroups(dataDir, rootPrefix, shared)
	var able []string
	if err == nil {
		enable(filepath.Dir(c.root))
		protectLeaf(filepath.Dir(c.root))
		able = enable(c.root)
	}
	c.limits = without(able)
	return c
}

func makeCgroups(dataDir, prefix string, shared bool) (*cgroups, error) {
	own, err := cgroupfs.OwnDir()
	if err != nil {
		return &cgroups{}, err
	}
	name, err := nodeName(dataDir)
	if err != nil {
		return &cgroups{}, err
	}
	c := &cgroups{root: filepath.Join(own, prefix+"-"+name), tag: rand.Text()[:8] + "-"}
	if err := os.Mkdir(c.root, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return &cgroups{}, err
	}
	if !shared {
		c.clear()
		c.close()
		err = os.Mkdir(c.root, 0o755)
	}
	if err == nil {
		err = c.bear()
	}
	if err != nil {
		c.close()
		return &cgroups{}, err
	}
	return c, nil
}

// bear tries whether a process can be born in a cgroup here: that shows only when one
// is. Without cgroup.kill, what forks faster than it is killed would escape.
func (c *cgroups) bear() error {
	if _, err := os.Stat(filepath.Join(c.root, "cgroup.kill")); err != nil {
		return errors.New("this kernel cannot kill a whole cgroup; Linux 5.14 and later can")
	}
	g := c.take()
	if g == nil {
		return errors.New("hb cannot create a cgroup below " + c.root)
	}
	defer c.give(g)
	g.charged = true              // the first attempt must not pay for the probe, and controllers come later
	probe := exec.Command("true") // where there is none, the other ways must do
	probe.SysProcAttr = &syscall.SysProcAttr{}
	g.enter(probe.SysProcAttr)
	if err := probe.Run(); err != nil {
		return fmt.Errorf("hb cannot start a process in a cgroup below %s: %w", c.root, err)
	}
	return nil
}

// nodeName tells the node of a data directory from every other on the machine: those
// in containers may have theirs under the same path.
func nodeName(dataDir string) (string, error) {
	info, err := os.Stat(dataDir)
	if err != nil {
		return "", err
	}
	file, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "", errors.New("files have no numbers here")
	}
	return fmt.Sprintf("%x-%x", file.Dev, file.Ino), nil
}

// clear ends every process below the root, and waits for that.
func (c *cgroups) clear() {
	proc.Cgroup(c.root).Kill()
	for deadline := time.Now().Add(reapPatience); c.populated() && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
}

func (c *cgroups) populated() bool {
	b, err := os.ReadFile(filepath.Join(c.root, "cgroup.events"))
	return err == nil && bytes.Contains(b, []byte("populated 1"))
}

// close removes the cgroups; those that are not empty stay for the next.
func (c *cgroups) close() {
	if c.root == "" {
		return
	}
	for _, g := range c.free {
		g.close()
	}
	c.free = nil
	proc.Cgroup(c.root).Remove()
	proc.Cgroup(c.keep()).Remove()
}

// keep is the cgroup for attempts whose children may outlive them. Nobody clears it.
func (c *cgroups) keep() string { return c.root + keepSuffix }

// apart returns a place there.
func (c *cgroups) apart() *cgroup {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.root == "" {
		return nil
	}
	c.left = slices.DeleteFunc(c.left, func(path string) bool { return !errors.Is(unix.Rmdir(path), unix.EBUSY) })
	if err := os.Mkdir(c.keep(), 0o755); err == nil {
		enable(c.keep())
	}
	path := filepath.Join(c.keep(), c.newName())
	if err := os.Mkdir(path, 0o755); err != nil {
		return nil
	}
	g := openPlace(path)
	if g != nil {
		g.apart = true
	}
	return g
}

// newName returns a cgroup name that no other runner process has used. An earlier runner
// may still have attempts under the same root, and its watchdogs kill cgroups by name.
// The caller holds c.mu.
func (c *cgroups) newName() string {
	c.made++
	return c.tag + strconv.Itoa(c.made)
}

// leave gives up a place and lets what is in it go on.
func (c *cgroups) leave(g *cgroup) {
	if g == nil {
		return
	}
	g.close()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = append(c.left, g.dir.Name())
}

// take returns a place that nobody is in, nil if there is none. The manager of the
// machine may have removed places that were empty, so each is checked before use.
func (c *cgroups) take() *cgroup {
	c.mu.Lock()
	defer c.mu.Unlock()
	for n := len(c.free); n > 0; n = len(c.free) {
		g := c.free[n-1]
		c.free = c.free[:n-1]
		if g.exists() {
			return g
		}
		g.close()
	}
	if c.root == "" {
		return nil
	}
	switch err := os.Mkdir(c.root, 0o755); {
	case err == nil:
		enable(c.root)
	case !errors.Is(err, fs.ErrExist):
		return nil
	}
	path := filepath.Join(c.root, c.newName())
	if err := os.Mkdir(path, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil
	}
	return openPlace(path)
}

// openPlace opens a cgroup that was made, nil if that fails.
func openPlace(path string) *cgroup {
	dir, err := os.Open(path)
	if err != nil {
		return nil
	}
	procs, err := os.Open(filepath.Join(path, "cgroup.procs"))
	if err != nil {
		dir.Close()
		return nil
	}
	g := &cgroup{dir: dir, procs: procs}
	g.cpuStat, _ = os.Open(filepath.Join(path, "cpu.stat"))
	g.memoryStat, _ = os.Open(filepath.Join(path, "memory.stat"))
	return g
}

// give returns a place that is empty.
func (c *cgroups) give(g *cgroup) {
	switch {
	case g == nil:
		return
	case g.killed.Load(), g.narrow, g.charged, g.apart, len(g.path().Nested()) > 0:
		// Linux kills what is cloned into a cgroup that was ever killed from
		// one that was not.
		g.close()
		g.path().Remove()
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.free = append(c.free, g)
}

// exists reports whether the kernel still has the cgroup.
func (g *cgroup) exists() bool {
	_, err := g.procs.ReadAt(make([]byte, 1), 0)
	return err == nil || errors.Is(err, io.EOF)
}

func (g *cgroup) close() {
	g.dir.Close()
	g.procs.Close()
	_, _ = g.cpuStat.Close(), g.memoryStat.Close() // either may be nil
}

// enter has a process be born in the cgroup.
func (g *cgroup) enter(attr *syscall.SysProcAttr) {
	if g != nil {
		attr.UseCgroupFD, attr.CgroupFD = true, int(g.dir.Fd())
	}
}

// path returns the cgroup's directory; empty for none.
func (g *cgroup) path() proc.Cgroup {
	if g == nil {
		return ""
	}
	return proc.Cgroup(g.dir.Name())
}

// pids are the processes in it and in cgroups nested in it; none once its place was given up.
func (g *cgroup) pids() (pids []int) {
	if g == nil {
		return nil
	}
	pids = numbersIn(g.procs)
	for _, inner := range g.path().Nested() {
		pids = append(pids, inner.Pids()...)
	}
	return pids
}

// kill ends all that is in it, however fast it forks.
func (g *cgroup) kill() {
	if g != nil {
		g.killed.Store(true)
		g.path().Kill()
	}
}
