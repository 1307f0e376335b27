package runnerd

import (
	"cmp"
	"os"
	"time"

	"hb/core"
	"hb/core/linux"
	"hb/core/tasks/synced"
	"hb/core/tasks/workdir"
)

// touchResults makes the results of an attempt count as written now, at its end, so that they are kept
// for the whole time however long ago it wrote them.
func (a *attempt) touchResults(printed bool) {
	now := time.Now()
	if printed {
		a.spool.Touch(now)
	}
	if a.exec.Cwd != "" {
		_ = os.Chtimes(workdir.Path(a.dataDir, a.fence), now, now) // few have one
	}
}

// sealWorkDir closes the directory of an attempt that has ended to the attempt's user.
func (a *attempt) sealWorkDir() error {
	if a.exec.User == nil || a.exec.Cwd == "" || a.exec.KeepChildren {
		return nil
	}
	return workdir.Seal(a.dataDir, cmp.Or(core.Fence(a.exec.DirectoryOf), a.fence), int(a.exec.User.Uid))
}

// unsealWorkDir opens the directory of an earlier attempt again, if this attempt is a check that runs there.
func (a *attempt) unsealWorkDir() *core.Fault {
	if a.exec.User == nil || a.exec.DirectoryOf == 0 {
		return nil
	}
	err := workdir.Unseal(a.dataDir, core.Fence(a.exec.DirectoryOf), int(a.exec.User.Uid), int(a.exec.User.Gid))
	if err != nil {
		return startFault("cannot open the directory of the command: %v", linux.Errno(err))
	}
	return nil
}

// hasDir reports whether the attempt runs in a directory of its own.
func (a *attempt) hasDir() bool { return a.exec.Cwd == workdir.Path(a.dataDir, a.fence) }

// maxWithDirs is how many ended attempts the runner remembers for markDirectories. Fewer than that end
// between two of the daemon's own syncs.
const maxWithDirs = 1 << 14

// noteDirectory remembers an attempt that has ended for markDirectories. The attempt may be nil.
func (r *runner) noteDirectory(a *attempt) {
	if a != nil && a.hasDir() && !a.late {
		r.withDirs = append(r.withDirs[max(0, len(r.withDirs)+1-maxWithDirs):], a.fence)
	}
}

// markDirectories syncs and marks the directories that a daemon may never get to, because it is gone or the
// machine stops. They would count as damaged after the reboot, however orderly that was.
func (r *runner) markDirectories() {
	if r.daemon == nil || r.stopping {
		_ = synced.MarkEnded(r.options.DataDir, r.withDirs) // nobody is left to hear of an error
	}
}
