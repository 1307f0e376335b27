// Package confine puts attempts into control groups, where cgroup v2 can be written, and limits and
// measures them there.
//
//	cgroup.go       a cgroup for each attempt
//	controllers.go  which limits the kernel can enforce in them
//	limits.go       setting limits, and kills for lack of memory
//	usage.go        processor time and memory, also without a cgroup
package confine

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

// killPatience is how long processes may take to end after SIGKILL.
const killPatience = 10 * time.Second

// A Pool has the cgroups for attempts, below the cgroup of this process. It reuses them, because
// creating one takes longer than many tasks. The zero Pool has none.
type Pool struct {
	root   string   // "": there are none
	tag    string   // begins the names of this process's cgroups; see newName
	limits []string // of hb.toml that do not bind in them

	mu   sync.Mutex
	free []*Group
	made int
	left []string // those of attempts that have left processes in them
}

// A Group is the cgroup of one attempt. It is nil for an attempt that has none.
type Group struct {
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

// Unconfined tells users what follows if attempts get no cgroups.
const Unconfined = "a process that leaves its task's session and hides its environment may outlive the task, and memory and processor time are not limited"

// Check returns an error if attempts that this process or its children start for a data directory
// would get no cgroups.
func Check(dataDir string) error {
	c, err := makeCgroups(dataDir, trial, false)
	if err == nil {
		removeTrials(filepath.Dir(c.root))
	}
	c.Close()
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

// Open finds or makes the root of a data directory's cgroups, and ends
// every process that is left below it. Where there can be none, there are none.
// With shared it ends nothing, because an elder's attempts may run there.
func Open(dataDir string, shared bool) *Pool {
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

func makeCgroups(dataDir, prefix string, shared bool) (*Pool, error) {
	own, err := cgroupfs.OwnDir()
	if err != nil {
		return &Pool{}, err
	}
	name, err := NodeName(dataDir)
	if err != nil {
		return &Pool{}, err
	}
	c := &Pool{root: filepath.Join(own, prefix+"-"+name), tag: rand.Text()[:8] + "-"}
	if err := os.Mkdir(c.root, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return &Pool{}, err
	}
	if !shared {
		c.clear()
		c.Close()
		err = os.Mkdir(c.root, 0o755)
	}
	if err == nil {
		err = c.bear()
	}
	if err != nil {
		c.Close()
		return &Pool{}, err
	}
	return c, nil
}

// bear tries whether a process can be born in a cgroup here: that shows only when one
// is. Without cgroup.kill, what forks faster than it is killed would escape.
func (c *Pool) bear() error {
	if _, err := os.Stat(filepath.Join(c.root, "cgroup.kill")); err != nil {
		return errors.New("this kernel cannot kill a whole cgroup; Linux 5.14 and later can")
	}
	g := c.Take()
	if g == nil {
		return errors.New("hb cannot create a cgroup below " + c.root)
	}
	defer c.Give(g)
	g.charged = true              // the first attempt must not pay for the probe, and controllers come later
	probe := exec.Command("true") // where there is none, the other ways must do
	probe.SysProcAttr = &syscall.SysProcAttr{}
	g.Enter(probe.SysProcAttr)
	if err := probe.Run(); err != nil {
		return fmt.Errorf("hb cannot start a process in a cgroup below %s: %w", c.root, err)
	}
	return nil
}

// NodeName returns a name for the node of a data directory that is unique on this machine. The path
// would not do, because nodes in containers may have the same one.
func NodeName(dataDir string) (string, error) {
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
func (c *Pool) clear() {
	proc.Cgroup(c.root).Kill()
	for deadline := time.Now().Add(killPatience); c.populated() && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
}

func (c *Pool) populated() bool {
	b, err := os.ReadFile(filepath.Join(c.root, "cgroup.events"))
	return err == nil && bytes.Contains(b, []byte("populated 1"))
}

// Close removes the cgroups; those that are not empty stay for the next.
func (c *Pool) Close() {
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
func (c *Pool) keep() string { return c.root + keepSuffix }

// Apart returns a cgroup for an attempt whose children may outlive it, or nil.
func (c *Pool) Apart() *Group {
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
	g := openGroup(path)
	if g != nil {
		g.apart = true
	}
	return g
}

// newName returns a cgroup name that no other runner process has used. An earlier runner
// may still have attempts under the same root, and its watchdogs kill cgroups by name.
// The caller holds c.mu.
func (c *Pool) newName() string {
	c.made++
	return c.tag + strconv.Itoa(c.made)
}

// Leave releases a cgroup whose processes run on.
func (c *Pool) Leave(g *Group) {
	if g == nil {
		return
	}
	g.close()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = append(c.left, g.dir.Name())
}

// Take returns an empty cgroup, or nil if there is none. The service manager may have
// removed cgroups that were empty, so each is checked before use.
func (c *Pool) Take() *Group {
	c.mu.Lock()
	defer c.mu.Unlock()
	for n := len(c.free); n > 0; n = len(c.free) {
		g := c.free[n-1]
		c.free = c.free[:n-1]
		if g.Exists() {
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
	return openGroup(path)
}

// openGroup opens a cgroup that was made, nil if that fails.
func openGroup(path string) *Group {
	dir, err := os.Open(path)
	if err != nil {
		return nil
	}
	procs, err := os.Open(filepath.Join(path, "cgroup.procs"))
	if err != nil {
		dir.Close()
		return nil
	}
	g := &Group{dir: dir, procs: procs}
	g.cpuStat, _ = os.Open(filepath.Join(path, "cpu.stat"))
	g.memoryStat, _ = os.Open(filepath.Join(path, "memory.stat"))
	return g
}

// Give puts an empty cgroup back into the pool.
func (c *Pool) Give(g *Group) {
	switch {
	case g == nil:
		return
	case g.killed.Load(), g.narrow, g.charged, g.apart, len(g.Path().Nested()) > 0:
		// Linux kills what is cloned into a cgroup that was ever killed from
		// one that was not.
		g.close()
		g.Path().Remove()
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.free = append(c.free, g)
}

// Exists reports whether the kernel still has the cgroup.
func (g *Group) Exists() bool {
	_, err := g.procs.ReadAt(make([]byte, 1), 0)
	return err == nil || errors.Is(err, io.EOF)
}

func (g *Group) close() {
	g.dir.Close()
	g.procs.Close()
	_, _ = g.cpuStat.Close(), g.memoryStat.Close() // either may be nil
}

// Enter makes a new process start in the cgroup.
func (g *Group) Enter(attr *syscall.SysProcAttr) {
	if g != nil {
		attr.UseCgroupFD, attr.CgroupFD = true, int(g.dir.Fd())
	}
}

// Path returns the cgroup's directory; empty for none.
func (g *Group) Path() proc.Cgroup {
	if g == nil {
		return ""
	}
	return proc.Cgroup(g.dir.Name())
}

// Pids returns the processes in the cgroup and in those below it, or none after it was released.
func (g *Group) Pids() (pids []int) {
	if g == nil {
		return nil
	}
	pids = proc.PidsIn(g.procs)
	for _, inner := range g.Path().Nested() {
		pids = append(pids, inner.Pids()...)
	}
	return pids
}

// Retire keeps the cgroup from being used again, after another process has killed it.
func (g *Group) Retire() { g.killed.Store(true) }

// Kill ends all processes in the cgroup, however fast they fork.
func (g *Group) Kill() {
	if g != nil {
		g.killed.Store(true)
		g.Path().Kill()
	}
}
