package runnerd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hb/core/tasks/runnerlink"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

const otherUser = 4321

func needRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: not root, so tasks and files of other users are NOT tested")
	}
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// runAsOther runs a shell script as otherUser and returns how it ended.
func (w *workshop) runAsOther(script string, e *wire.RunnerExec) *wire.Result {
	w.fence += 1 << 20
	e.Fence, e.User = uint64(w.fence), &wire.RunnerUser{Uid: otherUser, Gid: otherUser + 1}
	e.Argv, e.Env = [][]byte{[]byte("sh"), []byte("-ec"), []byte(script)}, [][]byte{[]byte("PATH=/usr/bin:/bin")}
	w.send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: e}})
	return w.result()
}

func TestATaskOpensItsStreamsByName(t *testing.T) {
	needRoot(t)
	w := newWorkshop(t)
	file := filepath.Join(w.dir, "input")
	must(t, os.WriteFile(file, []byte("file\n"), 0o600))
	for input, e := range map[string]*wire.RunnerExec{"": {}, "pipe\n": {Stdin: []byte("pipe\n")}, "file\n": {Input: file}} {
		r := w.runAsOther("cat /dev/stdin >/dev/stdout; echo 1 >/dev/fd/1; echo 2 >/dev/stderr; echo 3 >/dev/fd/2", e)
		if !r.Good() || string(r.StdoutTail) != input+"1\n" || string(r.StderrTail) != "2\n3\n" {
			t.Errorf("with input %q: %v", input, r)
		}
	}
	if r := w.runAsOther("echo changed >/dev/stdin", &wire.RunnerExec{Input: file}); r.Good() {
		t.Error("a task changed an input file, which other tasks share")
	}
}

func TestALaterTaskCannotEnterAnEarlierTasksDirectory(t *testing.T) {
	needRoot(t)
	w := newWorkshop(t)
	root, err := workdir.Make(w.dir, 1<<20, true)
	must(t, err)
	dir := workdir.Path(w.dir, 1<<20)
	must(t, root.Close(), os.Chown(dir, otherUser, otherUser+1), os.Chmod(filepath.Dir(w.dir), 0o711))
	if r := w.runAsOther("echo private >result; chmod 777 .; cat $PWD/result", &wire.RunnerExec{Cwd: dir}); !r.Good() {
		t.Fatal(r)
	}
	if r := w.runAsOther("chmod 700 "+dir+" || cat "+dir+"/result", &wire.RunnerExec{}); r.Good() {
		t.Errorf("the next task got in: %v", r)
	}
	info, err := os.Stat(dir)
	if must(t, err); workdir.User(info) != otherUser {
		t.Errorf("the directory is of user %d, want %d", workdir.User(info), otherUser)
	}
}

func TestACopyReadsNoLinkThatWasSent(t *testing.T) {
	to, secret := t.TempDir(), filepath.Join(t.TempDir(), "secret")
	t.Chdir(t.TempDir())
	must(t, os.WriteFile(secret, []byte("secret"), 0o600), os.Symlink(secret, "a"))
	err := place(runnerlink.PlaceCommand(&wire.Place{To: to}, to)[3:], &strings.Builder{})
	if _, absent := os.Lstat(to + "/a"); absent == nil || err == nil || !strings.Contains(err.Error(), "sent as a link") {
		t.Errorf("place returned %v, Lstat %v", err, absent)
	}
}

func TestACopyFollowsAUsersLinkOnlyToThatUsersDirectory(t *testing.T) {
	needRoot(t)
	dir := t.TempDir()
	must(t, os.MkdirAll(dir+"/etc/sub", 0o755), os.Mkdir(dir+"/own", 0o755), os.Chown(dir+"/own", otherUser, 0), os.Symlink("loop", dir+"/loop"))
	for name, target := range map[string]string{"good": "own", "bad": dir + "/etc", "climbs": "own/../etc"} {
		must(t, os.Symlink(target, dir+"/"+name), os.Lchown(dir+"/"+name, otherUser, 0))
	}
	must(t, os.Symlink("bad", dir+"/roots"))
	for to, want := range map[string]string{
		"good": "", "good/a": "", "bad": "does not own", "bad/a": "does not own", "bad/sub/": "does not own",
		"climbs": "does not own", "roots": "does not own", "loop/a": "too many levels",
	} {
		_, err := placed(t, map[string]string{"a": "a"}, "/", &wire.Place{To: dir + "/" + to})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("to %s: %v, want %q", to, err, want)
		}
	}
	if _, err := openResolved(dir + "/good"); err == nil {
		t.Error("a path that has become a link was opened")
	}
}
