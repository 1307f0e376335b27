package runnerd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"hb/core/linux/proc/program"
)

// A cleanThread runs functions on a thread that does not have no_new_privs. A thread cannot
// clear that flag, and passes it on to threads that it creates, so this one is set aside before
// the first attempt starts.
type cleanThread chan func()

// startCleanThread starts the thread. It runs as long as the process does, because the
// parent-death signal of a child comes when the thread that forked it ends.
func startCleanThread() cleanThread {
	calls, ready := make(cleanThread), make(chan struct{})
	go calls.serve(ready)
	<-ready
	return calls
}

func (calls cleanThread) serve(ready chan struct{}) {
	runtime.LockOSThread()
	if unix.Gettid() == os.Getpid() { // the first thread adopts orphans, and forks nothing
		go calls.serve(ready)
		<-ready
		runtime.UnlockOSThread()
		return
	}
	close(ready)
	for call := range calls {
		call()
	}
}

// do runs f on the thread and waits for it.
func (calls cleanThread) do(f func()) {
	done := make(chan struct{})
	calls <- func() {
		defer close(done)
		f()
	}
	<-done
}

// setuidNote returns a hint for an attempt that has failed, if it seems to have called a program
// that takes its rights from its file and did not get them. Otherwise it returns "".
func (a *attempt) setuidNote(stderr []byte) string {
	u := a.exec.User
	isRoot := u == nil && os.Geteuid() == 0 || u != nil && u.Uid == 0
	if isRoot && !strings.Contains(string(stderr), `"no new privileges" flag`) { // sudo says so after su
		return ""
	}
	remedy := "allow_setuid = true in this member's hb.toml, under [node] or [tasks.NAME], allows that"
	if a.exec.AllowSetuid {
		var inherited int
		var err error
		a.clean.do(func() { inherited, err = unix.PrctlRetInt(unix.PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) })
		if err != nil || inherited == 0 {
			return ""
		}
		remedy = "allow_setuid has no effect, because the node itself was started so: remove NoNewPrivileges=yes from its unit, then stop and start it"
	}
	argv := texts(a.exec.Argv)
	if isRoot {
		argv = []string{"sudo"}
	}
	path := privilegedProgram(argv, texts(a.exec.Env), a.exec.Cwd, string(stderr))
	if path == "" {
		return ""
	}
	return fmt.Sprintf("hb: %s takes its rights from its file, which no_new_privs forbids in this task\nhint: %s\n", path, remedy)
}

// privilegedProgram returns the path of a setuid, setgid or capability-bearing program that is
// the command itself, or a well-known one that its arguments or its error output name.
func privilegedProgram(argv, env []string, cwd, stderr string) string {
	names := []string{argv[0]}
	notInName := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-' && r != '_' }
	for word := range strings.FieldsFuncSeq(strings.Join(argv, " ")+" "+stderr, notInName) {
		if slices.Contains(names[1:], word) {
			continue
		}
		switch word {
		case "mail", "mailx", "sendmail", "exim", "exim4", "postdrop":
			names = append(names, word, "/usr/sbin/sendmail", "/usr/sbin/postdrop")
		case "sudo", "su", "doas", "pkexec", "ping", "ping6", "fping", "crontab", "fusermount", "fusermount3", "newuidmap":
			names = append(names, word)
		}
	}
	for _, name := range names {
		if p, fault := program.Find(name, cmp.Or(cwd, "/"), env); fault == nil && isPrivileged(p.File) {
			return filepath.Clean(p.File)
		}
	}
	return ""
}

// isPrivileged reports whether executing a file would change the rights of a process.
func isPrivileged(path string) bool {
	if info, err := os.Stat(path); err == nil && info.Mode()&(os.ModeSetuid|os.ModeSetgid) != 0 {
		return true
	}
	size, err := unix.Getxattr(path, "security.capability", nil)
	return err == nil && size > 0
}
