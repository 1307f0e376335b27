package runnerd

import (
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/api"
	"hb/core/tasks/spool"
)

// diskPatience is how long a command of hb exec waits for a write that it can do without.
const diskPatience = core.ExecPermit / 3

// useDisk calls f, which writes to the disk. For hb exec, f continues in the background if it is slow.
func (a *attempt) useDisk(f func()) {
	if !a.exec.Detached {
		f()
		return
	}
	a.lookups.do(a.dataDir, diskPatience, f)
}

// provideScript makes the command's script readable for its interpreter. For hb exec, it falls back on
// memory if the disk is full or hangs.
func (a *attempt) provideScript(c *command) error {
	switch {
	case !a.exec.Detached:
		return a.writeScript(c)
	case c.script.sent != "": // only the disk has its text
		return a.writeScriptWithin(c, core.ExecStartWithin)
	case a.writeScriptWithin(c, diskPatience) != nil:
		return c.keepScriptInMemory()
	}
	return nil
}

// writeScriptWithin is writeScript with a time limit. After an error, c is unchanged.
func (a *attempt) writeScriptWithin(c *command, limit time.Duration) error {
	draft := &command{argv: slices.Clone(c.argv), script: new(*c.script)}
	done := make(chan struct{})
	var writeErr error
	go func() {
		defer close(done)
		writeErr = a.writeScript(draft)
	}()
	err := spool.ErrDiskHangs
	select {
	case <-done:
		err = writeErr
	case <-time.After(limit):
	}
	if err != nil {
		go func() {
			<-done
			draft.script.remove()
		}()
		return err
	}
	c.argv = draft.argv
	c.script = draft.script
	return nil
}

// keepScriptInMemory gives the interpreter its script as a file without a name, which needs no disk.
func (c *command) keepScriptInMemory() error {
	s := c.script
	fd, err := unix.MemfdCreate("script", unix.MFD_CLOEXEC)
	if err != nil {
		return err
	}
	s.file = os.NewFile(uintptr(fd), s.name)
	c.argv[s.index] = api.ScriptPath
	_, err = s.file.WriteAt([]byte(s.text), 0)
	return err
}
