package runnerd

import (
	"os"
	"time"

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
	return workdir.Seal(a.dataDir, a.fence, int(a.exec.User.Uid))
}
