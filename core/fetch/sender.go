package fetch

import (
	"io/fs"
	"os"
	"path"
	"strings"

	"hb/core"
	"hb/core/files/planted"
	"hb/core/text/shellwords"
)

// A sender chooses the names and types of its entries, and a worker also chooses its own name. This
// file keeps those choices, and the files of other local users, from deciding where a fetch writes.

// A guard says what the sender of a target must not do.
type guard struct {
	// fileOnly marks the literal reading of a pattern. A directory of that name would bring files
	// that do not match.
	fileOnly bool
	// keepHidden protects the hidden entries of an existing destination, where the user may have
	// expected a file, and a worker sends a directory.
	keepHidden bool
	// workerDir is the beginning of the destination that ends in the name of a worker, or empty.
	workerDir string
}

// checkDestination returns an error if the destination of a target leads through a link that the user
// has not chosen.
func (s *Session) checkDestination(t Target) error {
	if t.Printed() {
		return nil
	}
	way := planted.Examine(t.To)
	if way.Link != nil {
		return core.Faultf(core.CodeDenied, "hb does not follow this link: %v", way.Link)
	}
	if way.Dir != nil {
		s.warnedOfDir.Do(func() { s.notify("another user can replace the fetched files: %v", way.Dir) })
	}
	if t.guard.workerDir == "" {
		return nil
	}
	for name := t.To; len(name) >= len(t.guard.workerDir); name = name[:max(0, strings.LastIndexByte(name, '/'))] {
		if info, err := os.Lstat(name); err == nil && info.Mode().Type() == fs.ModeSymlink {
			return core.Faultf(core.CodeBadInput, "%s is a link, which hb does not follow because a worker chooses its own name", name).
				WithHint("fetch into an empty directory: --to DIR")
		}
	}
	return nil
}

// skipsHidden reports whether an entry is left out because it is, or lies below, a hidden name in a
// directory that existed before. It tells the user about each such name once.
func (x *transfer) skipsHidden(name string) bool {
	if !x.target.guard.keepHidden || name == "." {
		return false
	}
	dir := "."
	for part := range strings.SplitSeq(name, "/") {
		if !x.makeDir(dir) || x.dirs[dir].created {
			return false
		}
		dir = path.Join(dir, part)
		if !strings.HasPrefix(part, ".") {
			continue
		}
		if !x.hidden[dir] {
			x.hidden[dir] = true
			x.notify("skipped %s, because it is hidden and comes from a worker; if you mean to merge all of %s, use --fetch %s",
				x.shown(dir), x.target.Path, shellwords.Quote(x.target.Path+"/.:"+x.target.To))
		}
		return true
	}
	return false
}

// linkTargets returns the targets within which the transfer's symbolic links must stay.
func (x *transfer) linkTargets() []Target {
	own := x.target
	own.guard.keepHidden = own.guard.keepHidden && !x.madeTop
	return append([]Target{own}, x.result.Targets...)
}
