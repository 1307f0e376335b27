package runnerd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"hb/core/api"
	"hb/core/bundle/sparse"
	"hb/core/tasks/workdir"
)

// Clients submit a script as a shell command, the launcher, which any version of hb can run:
//
//	/bin/sh -c inlineLauncher NAME TEXT     INTERPRETER [ARG] /dev/fd/3 ARG...
//	/bin/sh -c fileLauncher   NAME FILE DIR INTERPRETER [ARG] /dev/fd/3 ARG...
//	/bin/sh -c firstLauncher  TEXT          INTERPRETER [ARG] /dev/fd/3 ARG...
//
// The runner does not run it. It would leave the interpreter with a deleted file in /tmp, from
// where Python imports modules, and which Node.js and process pools cannot open again.
// Stored tasks and schedules contain these texts, so they never change.
const (
	inlineLauncher = api.ScriptPrefix + ` && exec 3<"$f" && rm -f "$f" || exit 125; shift` + launcherEnd
	fileLauncher   = `exec 3<"$1" && rm -f "$1" && cd "$2" || exit 125; shift 2` + launcherEnd
	bareLauncher   = `exec 3<"$1" && command -p rm -f "$1" && cd "$2" || exit 125; shift 2` + launcherEnd
	firstLauncher  = `f=$(mktemp) && printf '%s' "$0" >"$f" && exec 3<"$f" && rm -f "$f" || exit 125; exec "$@"`
	launcherEnd    = `
command -v "$1" >/dev/null || { echo "$0: its interpreter $1 is not there" >&2; exit 127; }
exec "$@"`
)

// A script is the file that an attempt's interpreter reads.
type script struct {
	name  string
	text  string
	sent  string // unless empty, the path of a sent file that has the text
	index int    // of its path in the command's arguments

	dir  string   // private to the attempt
	file *os.File // becomes descriptor 3
}

// unwrapScript replaces a launcher by the interpreter's command. It leaves other commands alone.
func (c *command) unwrapScript() {
	argv := c.argv
	if len(argv) < 6 || argv[0] != "/bin/sh" || argv[1] != "-c" {
		return
	}
	s, dir := &script{name: filepath.Base(argv[3])}, c.dir
	switch argv[2] {
	case firstLauncher:
		s.name, s.text, argv = "", argv[3], argv[4:]
	case inlineLauncher:
		s.text, argv = argv[4], argv[5:]
	case fileLauncher, bareLauncher:
		if dir = argv[5]; !filepath.IsAbs(dir) && dir != homeMark {
			dir = filepath.Join(c.dir, dir)
		}
		s.sent, argv = filepath.Join(c.dir, argv[4]), argv[6:]
	default:
		return
	}
	if s.index = slices.Index(argv, api.ScriptPath); s.index < 1 {
		return
	}
	if strings.Trim(s.name, "./-") == "" || len(s.name) > syscall.NAME_MAX {
		s.name = "script"
	}
	c.script, c.argv, c.dir = s, argv, dir
	c.setPWD()
}

// writeScript puts the script into a new directory that only the attempt's user can read.
func (a *attempt) writeScript(c *command) error {
	s := c.script
	var sent *os.File
	var err error
	if s.sent != "" {
		sent, err = a.takeFile(s.sent)
		if err != nil {
			return err
		}
		defer func() { _ = sent.Close() }()
	}
	if s.dir, err = a.makeScriptDir(); err != nil {
		return err
	}
	path := filepath.Join(s.dir, s.name)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o500)
	if err != nil {
		return err
	}
	if sent != nil {
		err = sparse.Copy(f, sent) // only its data has been counted against the room for tasks
	} else {
		_, err = f.WriteString(s.text)
	}
	if err := errors.Join(err, f.Close(), os.Chmod(s.dir, 0o500)); err != nil {
		return err
	}
	if s.file, err = os.Open(path); err != nil {
		return err
	}
	c.argv[s.index] = path
	if u := a.exec.User; u != nil { // the directory is last, because its owner can replace the file
		return errors.Join(s.file.Chown(int(u.Uid), int(u.Gid)), os.Chown(s.dir, int(u.Uid), int(u.Gid)))
	}
	return nil
}

// takeFile opens a regular file and deletes its name, with the rights of the attempt's user. The
// submitter chooses the path, so it must be directly in the attempt's own directory.
func (a *attempt) takeFile(path string) (f *os.File, err error) {
	if filepath.Dir(path) != workdir.Path(a.dataDir, a.fence) {
		return nil, errors.New("it is not among the task's files")
	}
	if userErr := a.asUser(func() {
		if f, err = os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0); err != nil {
			return
		}
		if info, statErr := f.Stat(); statErr != nil || !info.Mode().IsRegular() {
			err = errors.New("it is not a regular file")
		} else {
			err = os.Remove(path)
		}
		if err != nil {
			_ = f.Close()
		}
	}); userErr != nil {
		return nil, userErr
	}
	return f, err
}

// remove deletes the script. What it cannot delete, the next runner process tries again.
func (s *script) remove() {
	if s.file != nil {
		_ = s.file.Close()
	}
	if s.dir != "" {
		_ = workdir.RemoveAll(s.dir)
	}
}
