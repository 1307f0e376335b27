package runnerd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"hb/core"
	"hb/core/files/replace"
	"hb/core/linux"
	"hb/core/text/shellwords"
)

// placing is where files belong, and as what.
type placing struct {
	below  *os.Root
	dir    string // the name of below, the directory that the files go into
	uid    int    // -1: whose the file there is, or this process's own user's
	gid    int
	mode   fs.FileMode // 0 lets modeFor choose
	backup bool
}

// place puts all files of the working directory into their places, and tells of each.
func place(args []string, out io.Writer) error {
	if len(args) != 5 {
		return core.Faultf(core.CodeUsage, "expected BELOW TO OWNER MODE BACKUP")
	}
	p := placing{uid: -1, gid: -1, backup: args[4] == "true"}
	if err := p.findOwner(args[2]); err != nil {
		return err
	}
	mode, err := strconv.ParseUint(args[3], 8, 12)
	if err != nil {
		return core.Faultf(core.CodeUsage, "the mode %q is not an octal number", args[3])
	}
	p.mode = fs.FileMode(mode)
	files, err := os.ReadDir(".")
	if err != nil {
		return err
	}
	needsDir := len(files) > 1 || strings.HasSuffix(args[1], "/")
	to, err := p.open(args[0], args[1], needsDir)
	if err != nil {
		return err
	}
	defer p.below.Close()
	info, err := p.below.Stat(to)
	into := err == nil && info.IsDir()
	if needsDir && !into {
		if _, err := p.below.Lstat(to); errors.Is(err, fs.ErrNotExist) {
			return missingDir(args[1])
		}
		return core.Faultf(core.CodeIO, "%s is not a directory", args[1])
	}
	for _, file := range files {
		to := to
		if into {
			to = filepath.Join(to, file.Name())
		}
		written, notes, err := p.file(file.Name(), to)
		if err != nil {
			return err
		}
		word := "kept"
		if written {
			word = "wrote"
		}
		line := word + " " + p.shown(to)
		if len(notes) > 0 {
			line += " (" + strings.Join(notes, "; ") + ")"
		}
		fmt.Fprintln(out, line)
		_ = os.Remove(file.Name()) // else it would be kept here for days, as what the task has left
	}
	return nil
}

// open opens the directory that the files go into, which must be below another, and returns
// the name of the file in it: "." if the path is itself a directory, or a link to one. needsDir
// says that the whole path must be a directory.
func (p *placing) open(below, to string, needsDir bool) (name string, err error) {
	top, err := filepath.EvalSymlinks(below)
	if err != nil {
		return "", err
	}
	dir, name := filepath.Dir(filepath.Clean(to)), filepath.Base(filepath.Clean(to))
	if info, err := os.Stat(to); err == nil && info.IsDir() {
		dir, name = filepath.Clean(to), "."
	}
	p.dir, err = resolve("/", dir, maxLinks)
	switch {
	case errors.Is(err, fs.ErrNotExist) && needsDir:
		return "", missingDir(to)
	case errors.Is(err, fs.ErrNotExist):
		return "", missingDir(dir)
	case errors.Is(err, syscall.ENOTDIR):
		return "", core.Faultf(core.CodeIO, "there is no directory %s", dir)
	case err != nil:
		return "", err
	}
	if at, err := filepath.Rel(top, p.dir); err != nil || !filepath.IsLocal(at) {
		return "", core.Faultf(core.CodeDenied, "%s is not below %s", to, below)
	}
	p.below, err = openResolved(p.dir)
	return name, err
}

// missingDir returns the error for a destination whose directory does not exist.
func missingDir(dir string) error {
	dir = filepath.Clean(dir)
	return core.Faultf(core.CodeIO, "the directory %s does not exist", dir).
		WithHint("create it first, for example with hb exec -- mkdir -p %s", shellwords.Quote(dir))
}

// shown is the whole path of a file.
func (p *placing) shown(at string) string { return filepath.Join(p.dir, at) }

// findOwner reads USER or USER:GROUP.
func (p *placing) findOwner(word string) error {
	user, group, grouped := strings.Cut(word, ":")
	if user != "" {
		u, err := linux.FindUser(user)
		if err != nil {
			return core.Faultf(core.CodeIO, "%v", linux.LookupError("user", user, err))
		}
		p.uid, _ = strconv.Atoi(u.Uid)
		p.gid, _ = strconv.Atoi(u.Gid)
	}
	if grouped {
		g, err := linux.FindGroup(group)
		if err != nil {
			return core.Faultf(core.CodeIO, "%v", linux.LookupError("group", group, err))
		}
		p.gid, _ = strconv.Atoi(g.Gid)
	}
	return nil
}

// file replaces the file to by the file from, unless it is the same already. The notes say what
// has changed besides its contents.
func (p *placing) file(from, to string) (written bool, notes []string, err error) {
	in, err := os.OpenFile(from, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if errors.Is(err, syscall.ELOOP) {
		return false, nil, core.Faultf(core.CodeBadInput, "%s was sent as a link, and only files are copied", from)
	}
	if err != nil {
		return false, nil, err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return false, nil, err
	}
	if !info.Mode().IsRegular() {
		return false, nil, core.Faultf(core.CodeBadInput, "%s is not a file", from).WithHint("use hb run --send for directories")
	}
	old, err := p.below.Lstat(to)
	if err != nil || !old.Mode().IsRegular() {
		old = nil // write reports what cannot be replaced
	}
	sent := info.Mode().Perm()
	mode := p.modeFor(sent, to, old)
	if old != nil {
		was := old.Sys().(*syscall.Stat_t)
		sameOwner := (p.uid < 0 || p.uid == int(was.Uid)) && (p.gid < 0 || p.gid == int(was.Gid))
		if p.uid < 0 && replace.IsPlanted(p.below, old) {
			sameOwner = false
		}
		if mode == old.Mode().Perm() && sameOwner && replace.Equal(in, p.below, to) {
			return false, nil, nil
		}
		if oldMode := was.Mode & 0o7777; oldMode != uint32(mode) {
			notes = append(notes, fmt.Sprintf("mode %03o, was %03o", uint32(mode), oldMode))
		}
	}
	if p.mode == 0 && sent&^mode&0o444 != 0 {
		notes = append(notes, fmt.Sprintf("less readable than your file; for mode %03o, give --mode", uint32(sent)))
	}
	lost, err := p.write(in, to, mode)
	if len(lost) > 0 {
		notes = append(notes, "without "+strings.Join(lost, ", "))
	}
	return true, notes, err
}

// write replaces the file to, and returns what the new file could not take over from the old.
func (p *placing) write(in io.Reader, to string, mode fs.FileMode) (lost []string, err error) {
	next, err := replace.Create(p.below, to, p.shown(to), 0o600)
	if err != nil {
		return nil, err
	}
	defer next.Discard()
	if _, err := io.Copy(next.File, in); err != nil {
		return nil, core.Faultf(core.CodeIO, "cannot write %s: %v", p.shown(to), linux.Errno(err))
	}
	options := replace.Options{Mode: &mode, Owner: &replace.Owner{UID: p.uid, GID: p.gid}}
	if p.backup {
		options.Backup = replace.SimpleBackup
	}
	result, err := next.Commit(options)
	if err != nil {
		return nil, err
	}
	return result.Lost, replace.SyncDir(p.below)
}

// placeMain is the program as PlaceCommand begins it.
func placeMain(args []string) int {
	err := place(args, os.Stdout)
	if err == nil {
		return 0
	}
	var f *core.Fault
	if !errors.As(err, &f) {
		f = core.Faultf(core.CodeIO, "%v", err)
	}
	fmt.Fprintln(os.Stderr, "hb:", f.Message)
	if f.Hint != "" {
		fmt.Fprintln(os.Stderr, "hint:", f.Hint)
	}
	return int(f.Code)
}
