package runnerd

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/wire"
	"hb/netutil"
)

// placeWord is the first argument, behind Word, by which the program puts the files of its
// working directory where they belong: BELOW TO OWNER MODE BACKUP.
const placeWord = "place"

// PlaceCommand is the command that does so for a task. Nothing is written but below a
// directory, whatever links others make in it.
func PlaceCommand(p *wire.Place, below string) []string {
	return []string{self, Word, placeWord, below, p.To, p.Owner, strconv.FormatUint(uint64(p.Mode), 8), strconv.FormatBool(p.Backup)}
}

// placing is where files belong, and as what.
type placing struct {
	below  *os.Root
	dir    string // the name of below, the directory that the files go into
	uid    int    // -1: whose the file there is, or this process's own user's
	gid    int
	mode   fs.FileMode // 0: as it was sent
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
	to, err := p.open(args[0], args[1])
	if err != nil {
		return err
	}
	defer p.below.Close()
	files, err := os.ReadDir(".")
	if err != nil {
		return err
	}
	info, err := p.below.Stat(to)
	into := err == nil && info.IsDir()
	if !into && (len(files) > 1 || strings.HasSuffix(args[1], "/")) {
		return core.Faultf(core.CodeIO, "%s is not a directory", args[1])
	}
	for _, file := range files {
		to := to
		if into {
			to = filepath.Join(to, file.Name())
		}
		written, err := p.file(file.Name(), to)
		if err != nil {
			return err
		}
		word := "kept"
		if written {
			word = "wrote"
		}
		fmt.Fprintln(out, word, p.shown(to))
		_ = os.Remove(file.Name()) // else it would be kept here for days, as what the task has left
	}
	return nil
}

// open opens the directory that the files go into, which must be below another, and returns
// the name of the file in it: "." if the path is itself a directory, or a link to one.
func (p *placing) open(below, to string) (name string, err error) {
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
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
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

// shown is the whole path of a file.
func (p *placing) shown(at string) string { return filepath.Join(p.dir, at) }

// findOwner reads USER or USER:GROUP.
func (p *placing) findOwner(word string) error {
	user, group, grouped := strings.Cut(word, ":")
	if user != "" {
		u, err := netutil.FindUser(user)
		if err != nil {
			return core.Faultf(core.CodeIO, "there is no user %s", user)
		}
		p.uid, _ = strconv.Atoi(u.Uid)
		p.gid, _ = strconv.Atoi(u.Gid)
	}
	if grouped {
		g, err := netutil.FindGroup(group)
		if err != nil {
			return core.Faultf(core.CodeIO, "there is no group %s", group)
		}
		p.gid, _ = strconv.Atoi(g.Gid)
	}
	return nil
}

// file puts one into its place: written beside it, synced, and renamed, so that nobody ever
// sees a part. Written is false where the same was there already.
func (p *placing) file(from, to string) (written bool, err error) {
	in, err := os.OpenFile(from, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if errors.Is(err, syscall.ELOOP) {
		return false, core.Faultf(core.CodeBadInput, "%s was sent as a link, and only files are copied", from)
	}
	if err != nil {
		return false, err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return false, err
	}
	if !info.Mode().IsRegular() {
		return false, core.Faultf(core.CodeBadInput, "%s is not a file", from).WithHint("use hb run --send for directories")
	}
	p.clear(to)
	mode, uid, gid := info.Mode().Perm(), p.uid, p.gid
	if p.mode != 0 {
		mode = p.mode
	}
	there, err := p.below.Lstat(to)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return false, err
	case there.Mode()&fs.ModeSymlink != 0:
		target, _ := p.below.Readlink(to)
		return false, core.Faultf(core.CodeBadInput, "%s is a link to %s", p.shown(to), target).WithHint("to replace the file that it points to, name that one")
	case !there.Mode().IsRegular():
		return false, core.Faultf(core.CodeBadInput, "%s exists, but is not a file", p.shown(to))
	default:
		had := there.Sys().(*syscall.Stat_t)
		if uid < 0 {
			uid = int(had.Uid)
		}
		if gid < 0 {
			gid = int(had.Gid)
		}
		if mode == there.Mode().Perm() && uid == int(had.Uid) && gid == int(had.Gid) && p.equal(in, info.Size(), to, there.Size()) {
			return false, nil
		}
	}
	return true, p.replace(in, to, there != nil, mode, uid, gid)
}

// equal reports whether an open file has the contents of another.
func (p *placing) equal(in *os.File, size int64, to string, there int64) bool {
	if size != there {
		return false
	}
	other, err := p.below.OpenFile(to, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a pipe
	if err != nil {
		return false
	}
	defer other.Close()
	a, b := sha256.New(), sha256.New()
	_, err = io.Copy(a, io.NewSectionReader(in, 0, size))
	_, bad := io.Copy(b, other)
	return err == nil && bad == nil && bytes.Equal(a.Sum(nil), b.Sum(nil))
}

// besides is how the name of a file begins that is being written beside another.
func besides(to string) string { return "." + filepath.Base(to) + ".hb-" }

// clear removes what others have left beside a file that were killed while they wrote it: whoever
// still writes has a lock.
func (p *placing) clear(to string) {
	dir := filepath.Dir(to)
	files, err := fs.ReadDir(p.below.FS(), dir)
	if err != nil {
		return // whoever writes there says why not
	}
	for _, file := range files {
		number, is := strings.CutPrefix(file.Name(), besides(to))
		if _, err := strconv.Atoi(number); !is || err != nil || !file.Type().IsRegular() {
			continue
		}
		path := filepath.Join(dir, file.Name())
		if left, err := p.below.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil {
			if unix.Flock(int(left.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
				_ = p.below.Remove(path)
			}
			left.Close()
		}
	}
}

// beside makes the file that gets a name later, and locks it.
func (p *placing) beside(to string) (path string, file *os.File, err error) {
	path = filepath.Join(filepath.Dir(to), besides(to)+strconv.Itoa(os.Getpid()))
	for {
		if file, err = p.below.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
			return "", nil, err
		}
		if err = unix.Flock(int(file.Fd()), unix.LOCK_EX); err != nil {
			break
		}
		// Somebody may have taken it for left behind before it was locked.
		mine, err := file.Stat()
		if there, gone := p.below.Lstat(path); err == nil && gone == nil && os.SameFile(mine, there) {
			return path, file, nil
		}
		file.Close()
	}
	file.Close()
	_ = p.below.Remove(path)
	return "", nil, err
}

func (p *placing) replace(in *os.File, to string, there bool, mode fs.FileMode, uid, gid int) error {
	beside, next, err := p.beside(to)
	if err != nil {
		return err
	}
	defer p.below.Remove(beside) // unless it has its name by then
	defer next.Close()
	if _, err = io.Copy(next, in); err == nil {
		err = next.Chown(uid, gid)
	}
	if err == nil {
		err = next.Chmod(mode)
	}
	if err == nil {
		err = next.Sync()
	}
	if err == nil && there && p.backup {
		_ = p.below.Remove(to + "~")
		err = p.below.Link(to, to+"~")
	}
	if err == nil {
		err = p.below.Rename(beside, to)
	}
	if err != nil {
		return err
	}
	parent, err := p.below.Open(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer parent.Close()
	return parent.Sync()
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
