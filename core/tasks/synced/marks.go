package synced

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/tasks/workdir"
)

// These are appended to the name of an attempt's directory to form those of its marks, which are empty files.
const (
	syncedMark   = ".synced"
	unsyncedMark = ".unsynced"
)

// IsMark reports whether a name in the directory work is that of a mark.
func IsMark(name string) bool {
	return strings.HasSuffix(name, syncedMark) || strings.HasSuffix(name, unsyncedMark)
}

// IsDoubtful reports whether a power cut, or the loss of a mount, may have damaged the directory of an attempt.
func IsDoubtful(dataDir string, f core.Fence) bool {
	// The mount comes first, because settle updates it last.
	_, state := compareMount(dataDir)
	dir := workdir.Path(dataDir, f)
	if state == otherMount {
		return exists(dir) && !exists(dir+syncedMark)
	}
	return exists(dir + unsyncedMark)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func mountPath(dataDir string) string { return filepath.Join(workdir.Dir(dataDir), ".mount") }

// A mountState says how the recorded mount relates to the current one.
type mountState int

const (
	noMount mountState = iota // none is recorded
	sameMount
	otherMount
)

// compareMount returns the current mount of the directory work, or "" if that is unknown, and
// compares it with the recorded one. A record that cannot be read counts as another mount.
func compareMount(dataDir string) (current string, state mountState) {
	current, _ = linux.MountID(workdir.Dir(dataDir))
	recorded, err := os.ReadFile(mountPath(dataDir))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return current, noMount
	case err == nil && current != "" && string(recorded) == current:
		return current, sameMount
	}
	return current, otherMount
}

// settle marks the directories from before the current mount, and then records that mount. It does
// nothing if the directory work is missing. The attempts that are live may still be writing.
func settle(dataDir string, isLive func(core.Fence) bool) error {
	current, state := compareMount(dataDir)
	if state == sameMount || !exists(workdir.Dir(dataDir)) {
		return nil
	}
	if current == "" {
		return errors.New("the mount of " + workdir.Dir(dataDir) + " cannot be identified")
	}
	fences, err := listUnmarked(dataDir)
	if err != nil {
		return err
	}
	mark := unsyncedMark
	if state == noMount {
		// An earlier release has written these. They are marked now, so that an early power cut
		// does not cast doubt on all of them.
		mark = syncedMark
		fences = slices.DeleteFunc(fences, isLive)
		if err := syncDirs(dataDir, fences); err != nil {
			return err
		}
	}
	for _, f := range fences {
		if err := createMark(dataDir, f, mark); err != nil {
			return err
		}
	}
	if err := syncPath(workdir.Dir(dataDir)); err != nil {
		return err
	}
	return recordMount(dataDir, current)
}

// recordMount replaces the recorded mount, durably.
func recordMount(dataDir, mount string) error {
	draft := mountPath(dataDir) + ".part"
	if err := os.WriteFile(draft, []byte(mount), 0o600); err != nil {
		return err
	}
	if err := syncPath(draft); err != nil {
		return err
	}
	if err := os.Rename(draft, mountPath(dataDir)); err != nil {
		return err
	}
	return syncPath(workdir.Dir(dataDir))
}

// listUnmarked returns the attempts that have a directory and no mark.
func listUnmarked(dataDir string) (fences []core.Fence, err error) {
	entries, err := os.ReadDir(workdir.Dir(dataDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	marks := map[string]bool{}
	for _, entry := range entries {
		if IsMark(entry.Name()) {
			marks[entry.Name()] = true
		}
	}
	for _, entry := range entries {
		name := entry.Name()
		number, err := strconv.ParseUint(name, 10, 64)
		if err == nil && !marks[name+syncedMark] && !marks[name+unsyncedMark] {
			fences = append(fences, core.Fence(number))
		}
	}
	return fences, err
}

// needsMark reports whether an attempt has a directory and no mark.
func needsMark(dataDir string, f core.Fence) bool {
	dir := workdir.Path(dataDir, f)
	return exists(dir) && !exists(dir+syncedMark) && !exists(dir+unsyncedMark)
}

func createMark(dataDir string, f core.Fence, mark string) error {
	file, err := os.OpenFile(workdir.Path(dataDir, f)+mark, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return file.Close()
}

// removeMark deletes a mark durably, if it exists.
func removeMark(dataDir string, f core.Fence, mark string) error {
	path := workdir.Path(dataDir, f) + mark
	switch err := unix.Unlink(path); err {
	case nil:
		return syncPath(workdir.Dir(dataDir))
	case unix.ENOENT:
		return nil
	default:
		return &os.PathError{Op: "remove", Path: path, Err: err}
	}
}

// MarkEnded syncs and marks the directories of some attempts that have ended. It is for a runner
// process that exits while it has no daemon. It ignores the attempts that have no directory, or a mark.
func MarkEnded(dataDir string, fences []core.Fence) error {
	return syncAndMark(dataDir, fences, func(f core.Fence) error { return createMark(dataDir, f, syncedMark) })
}

// syncAndMark syncs the directories that need a mark, and calls mark for each. Those with large files
// come last, one by one, so that the others do not wait for them.
func syncAndMark(dataDir string, fences []core.Fence, mark func(core.Fence) error) error {
	fences = slices.DeleteFunc(slices.Clone(fences), func(f core.Fence) bool { return !needsMark(dataDir, f) })
	var errs []error
	for _, b := range planBatches(dataDir, fences) {
		errs = append(errs, b.syncAndMark(mark))
	}
	return errors.Join(errs...)
}

// errLost says that the disk has refused data of an attempt. A failure to write a mark is another error.
var errLost = errors.New("the disk has refused data")

// syncAndMark syncs a batch, calls mark for each of its attempts, and syncs the marks.
func (b *batch) syncAndMark(mark func(core.Fence) error) error {
	err := b.sync()
	if isLoss(err) {
		return fmt.Errorf("%w: %w", errLost, err)
	}
	if err != nil {
		return err
	}
	if _, state := compareMount(b.dataDir); state != sameMount {
		return nil // what has been synced may be only what an earlier mount has left
	}
	for _, f := range b.fences {
		if err := mark(f); err != nil {
			return err
		}
	}
	return syncPath(workdir.Dir(b.dataDir))
}
