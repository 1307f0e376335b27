package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"hb/commands/doctor/judge"
	"hb/core"
	"hb/core/api"
	"hb/core/config"
	"hb/core/files/space"
	"hb/core/linux"
	"hb/core/linux/proc"
	"hb/core/tasks/runnerlink"
	"hb/core/text/shellwords"
	"hb/core/trust/pki"
)

// syncTries is how many small writes are synced.
const syncTries = 9

// lookAtData looks at the data directory, and the disk under it.
func (g *gathering) lookAtData() {
	if g.Data == "" {
		return
	}
	d := &judge.Data{Dir: g.Data}
	g.facts.Data = d
	at := g.Data
	info, err := os.Stat(at)
	for errors.Is(err, fs.ErrNotExist) && at != filepath.Dir(at) { // what will hold it
		at = filepath.Dir(at)
		info, err = os.Stat(at)
	}
	d.Exists = at == g.Data
	switch {
	case err != nil:
		d.Owner = "another user"
		g.keptOut(d, err)
		return
	case !info.IsDir():
		d.Owner, d.Fault = owner(info), at+" is no directory"
		return
	}
	d.Owner = owner(info)
	err = unix.Access(at, unix.R_OK|unix.W_OK|unix.X_OK)
	if errors.Is(err, unix.EROFS) { // whoever owns it: nothing can be written there
		d.SyncFault = err.Error()
	} else if err != nil {
		g.keptOut(d, fmt.Errorf("%s: %w", at, err))
		return
	}
	if d.Exists {
		d.Open, d.Fault = inspect(at, info)
	}
	if u, err := space.Of(at); err == nil {
		d.Free, d.Inodes = uint64(u.Free.Bytes), uint64(u.Free.Inodes)
	}
	if d.SyncFault != "" {
		return
	}
	d.Sync, d.Worst, err = timeSync(at, syncTries)
	if err != nil {
		d.SyncFault = linux.Errno(err).Error()
	}
}

// keptOut says that this user may not use the directory: which is as it should be
// where the node is another user's.
func (g *gathering) keptOut(d *judge.Data, err error) {
	mine := g.Data == config.DefaultData(os.Getuid(), os.Getenv)
	if info, e := os.Stat(g.Path); e == nil && g.Path != "" {
		mine = mine || owner(info) == g.facts.User
	}
	if errors.Is(err, fs.ErrPermission) && !mine && !g.facts.Root {
		d.Closed = true
		return
	}
	d.Fault = err.Error()
}

func owner(info fs.FileInfo) string {
	if st, is := info.Sys().(*syscall.Stat_t); is {
		return UserName(int(st.Uid))
	}
	return "nobody"
}

// inspect looks for keys that others may read, and for files that are not those of
// the directory's owner: as after the node was run once by root. What tasks print and where
// they work belongs to their users.
func inspect(dir string, info fs.FileInfo) (open []string, fault string) {
	left := 1000
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || left == 0 {
			return fs.SkipDir
		}
		left--
		if entry.IsDir() && (path == filepath.Join(dir, "spool") || path == filepath.Join(dir, "work") || path == filepath.Join(dir, "scripts")) {
			return fs.SkipDir
		}
		i, err := entry.Info()
		if err != nil {
			return nil
		}
		if o := owner(i); o != owner(info) && fault == "" {
			fault = fmt.Sprintf("%s belongs to %s, and the directory to %s", path, o, owner(info))
		}
		if filepath.Base(filepath.Dir(path)) == "pki" && strings.HasSuffix(path, ".key") && i.Mode().Perm()&0o077 != 0 {
			open = append(open, path)
		}
		return nil
	})
	return open, fault
}

// timeSync writes and syncs a small file a few times, as a commit does.
func timeSync(dir string, tries int) (median, worst time.Duration, err error) {
	f, err := os.CreateTemp(dir, ".hb-doctor-*")
	if err != nil {
		return 0, 0, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	block := make([]byte, 512)
	var took []time.Duration
	for range tries {
		before := time.Now()
		if _, err = f.Write(block); err == nil {
			err = unix.Fdatasync(int(f.Fd()))
		}
		if err != nil {
			return 0, 0, err
		}
		took = append(took, time.Since(before))
		if took[len(took)-1] > 2*time.Second {
			break // slow enough
		}
	}
	slices.Sort(took)
	return took[len(took)/2], took[len(took)-1], nil
}

// lookAtCredentials reads the node's credentials.
func (g *gathering) lookAtCredentials() {
	if g.Data == "" || g.facts.Data != nil && g.facts.Data.Closed {
		return
	}
	own, err := pki.Load(g.Data)
	c := &judge.Credentials{}
	g.facts.Credentials = c
	var fault *core.Fault
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.None = true
		return
	case errors.As(err, &fault):
	case err != nil:
		fault = core.Faultf(core.CodeIO, "%v", err)
	default:
		g.own = own
		c.Name, c.Cluster, c.End = own.Identity.Name, own.Identity.Cluster.String(), own.Identity.Expiry
		fault = own.Valid(g.facts.Now)
	}
	if fault != nil {
		c.Fault, c.Hint = fault.Message, fault.Hint
	}
}

// lookAtTasks finds the tasks that no user is there for: the node says so, and where
// none runs, it will.
func (g *gathering) lookAtTasks() {
	if g.facts.Node != nil || !g.System { // a node lists these problems itself
		return
	}
	lacking := map[string]*api.Unable{} // by user
	lacks := func(user string) *api.Unable {
		if lacking[user] == nil {
			lacking[user] = &api.Unable{Why: "has no user " + user, Remedy: "useradd --system " + shellwords.Quote(user)}
		}
		return lacking[user]
	}
	if g.Config.Node.AllowExec && !isUser(config.TaskUser) {
		lacks(config.TaskUser).Free = true
	}
	for _, name := range slices.Sorted(maps.Keys(g.Config.Tasks)) {
		if user := cmp.Or(g.Config.Tasks[name].User, config.TaskUser); !isUser(user) {
			u := lacks(user)
			u.Tasks = append(u.Tasks, name)
		}
	}
	for _, user := range slices.Sorted(maps.Keys(lacking)) {
		g.facts.Unable = append(g.facts.Unable, *lacking[user])
	}
}

// isUser says whether a user may exist, by name or number.
func isUser(name string) bool {
	_, err := linux.FindUser(name)
	return !errors.Is(err, linux.ErrNoEntry)
}

// lookAtEnd finds why the node ended by itself. What systemd tries again has not ended.
func (g *gathering) lookAtEnd() {
	if g.facts.Node != nil {
		return
	}
	why, hint, again := "", "", false
	if g.System {
		why, hint, again = UnitFault()
	}
	if why == "" && !again && g.Data != "" {
		why, hint = KeptEnd(g.Data)
	}
	if !again {
		g.facts.Ended, g.facts.EndedHint = why, hint
	}
	g.facts.Orphans = tasksOf(g.Data)
}

// tasksOf returns how many tasks run that the node of a data directory began.
func tasksOf(data string) (n int) {
	runners := map[int]bool{}
	all, _ := procfs.AllProcs()
	for _, p := range all {
		words, err := p.CmdLine()
		runners[p.PID] = err == nil && len(words) > 3 && words[1] == runnerlink.Word && slices.Contains(words, data)
	}
	for _, p := range all {
		if s, err := p.Stat(); err == nil && runners[s.PPID] && s.State != "Z" && s.Comm != proc.Name {
			n++
		}
	}
	return n
}

// HasUnit reports whether systemd runs on this machine and knows hb.service.
func HasUnit() bool {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return false
	}
	return exec.Command("systemctl", "cat", "hb.service").Run() == nil
}

// UnitFault returns why the node of hb.service ended by itself, which that told systemd,
// and what to do about it; both are empty if it did not. again reports whether systemd
// goes on trying.
func UnitFault() (why, hint string, again bool) {
	said, err := unitState()
	if err != nil || !strings.Contains(said, "Result=exit-code\n") {
		return "", "", false
	}
	again = !strings.Contains(said, "ActiveState=failed\n")
	_, said, _ = strings.Cut(said, "StatusText=")
	said, _, _ = strings.Cut(said, "\n")
	why, hint, _ = strings.Cut(said, "; ") // so hb node puts it
	return why, hint, again
}

// restartWait is how long unitState waits for the outcome of a restart.
const restartWait = 3 * time.Second

// unitState returns properties of hb.service. A restart clears the result and the status of the
// previous start, so unitState waits for one that is in progress.
func unitState() (string, error) {
	for deadline := time.Now().Add(restartWait); ; time.Sleep(20 * time.Millisecond) {
		out, err := exec.Command("systemctl", "show", "--property=ActiveState,NRestarts,Result,StatusText", "hb.service").Output()
		has := func(line string) bool { return strings.Contains(string(out), line+"\n") }
		if err != nil || !has("ActiveState=activating") || has("NRestarts=0") || has("Result=exit-code") || time.Now().After(deadline) {
			return string(out), err
		}
	}
}

// lookAtProcess looks at the node's process, where this user may.
func lookAtProcess(pid int) *judge.Process {
	p := &judge.Process{PID: pid}
	dir := "/proc/" + strconv.Itoa(pid)
	if groups, err := os.ReadFile(dir + "/cgroup"); err == nil {
		p.Service = strings.Contains(string(groups), ".service")
	}
	limits, err := os.ReadFile(dir + "/limits")
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(limits)) {
		if rest, is := strings.CutPrefix(line, "Max open files"); is {
			if f := strings.Fields(rest); len(f) > 0 {
				p.MostFiles, _ = strconv.ParseUint(f[0], 10, 64)
			}
		}
	}
	if open, err := os.ReadDir(dir + "/fd"); err == nil {
		p.Files = uint64(len(open))
	}
	if status, err := os.ReadFile(dir + "/status"); err == nil {
		_, rest, _ := strings.Cut(string(status), "VmSwap:")
		if f := strings.Fields(rest); len(f) > 0 {
			kib, _ := strconv.ParseUint(f[0], 10, 54)
			p.Swapped = kib << 10
		}
	}
	return p
}
