package fetch

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"hb/core/bundle"
	"hb/core/text/glob"
)

// A scope is the part of the file system that the targets of a task cover. It decides which of
// the task's symbolic links are created.
//
// A later fetch follows a link that the user names, and cannot tell who made it. So a link is
// created only if all that can be reached through it is in the scope. This includes what lies
// behind the links in a directory that it points to: otherwise a -> b/data, followed by b -> .,
// would lead through the user's own link data.
type scope struct {
	cwd   string // without links; empty if unknown
	areas []area

	mu      sync.Mutex
	checked map[string]bool // directories from which no link leads out of the scope
}

// An area is the part of a scope that one target covers.
type area struct {
	root   string // the target's To, resolved
	source string // the target's Path
	filter bundle.Filter
}

// newScope returns the scope of some targets and their alternatives, without what the patterns exclude.
func newScope(targets []Target, exclude []string) *scope {
	s := &scope{checked: map[string]bool{}}
	s.cwd, _ = syscall.Getwd() // absolute targets do not need it
	s.add(targets, exclude)
	return s
}

func (s *scope) add(targets []Target, exclude []string) {
	for _, t := range targets {
		s.add(t.Else, exclude)
		if t.Printed() || t.guard.fileOnly {
			continue
		}
		root, err := s.resolve(t.To)
		if err != nil {
			continue // nothing can be written there
		}
		filter := bundle.Filter{Pattern: glob.Normalize(t.Pattern), Exclude: exclude}
		if t.guard.keepHidden {
			filter.Exclude = slices.Concat(exclude, []string{".*"})
		}
		s.areas = append(s.areas, area{root: root, source: t.Path, filter: filter})
	}
}

// contains reports whether a resolved path is in the scope.
func (s *scope) contains(resolved string) bool {
	info, err := os.Lstat(s.short(resolved))
	mayBeDir := err != nil || info.IsDir()
	for _, a := range s.areas {
		name, ok := below(a.root, resolved)
		if !ok {
			continue
		}
		if takes, _ := a.filter.TakesEntry(a.source, path.Join(a.source, name), mayBeDir); takes {
			return true
		}
	}
	return false
}

// checkLink returns an error if a link in dir to the relative path target would lead out of
// the scope, or if that cannot be determined.
func (s *scope) checkLink(dir, target string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	resolved, err := s.resolve(dir + "/" + target)
	if err != nil {
		return err
	}
	if !s.contains(resolved) {
		return errors.New("it leads out of the fetched paths")
	}
	visited := map[string]bool{}
	if err := s.checkTree(resolved, visited); err != nil {
		return err
	}
	maps.Copy(s.checked, visited)
	return nil
}

// checkTree returns an error if dir holds something that is excluded, or a link that can be reached
// from it leads out of the scope.
// Dir is resolved, and need not be a directory. It skips the visited directories, and adds to them.
func (s *scope) checkTree(dir string, visited map[string]bool) error {
	if s.checked[dir] || visited[dir] {
		return nil
	}
	entries, err := os.ReadDir(s.short(dir))
	if isMissing(err) {
		return nil
	}
	if err != nil {
		return err
	}
	visited[dir] = true
	for _, e := range entries {
		next := filepath.Join(dir, e.Name())
		if !s.contains(next) {
			return fmt.Errorf("it leads to %s, which is excluded", s.short(next))
		}
		if e.Type() == fs.ModeSymlink {
			link := s.short(next)
			next, err = s.resolve(link)
			if err != nil {
				return err
			}
			if !s.contains(next) {
				return fmt.Errorf("it leads to the link %s, and so out of the fetched paths", link)
			}
		} else if !e.IsDir() {
			continue
		}
		if err := s.checkTree(next, visited); err != nil {
			return err
		}
	}
	return nil
}

// resolve returns the absolute path without links that name stands for. Like realpath -m, it
// accepts components that do not exist.
func (s *scope) resolve(name string) (string, error) {
	resolved := s.cwd
	if filepath.IsAbs(name) {
		resolved = "/"
	}
	if resolved == "" {
		return "", errors.New("the current directory has no name")
	}
	links := 0
	for rest := name; rest != ""; {
		var first string
		first, rest, _ = strings.Cut(rest, "/")
		next := filepath.Join(resolved, first)
		if first == "" || first == "." || first == ".." {
			resolved = next
			continue
		}
		target, err := os.Readlink(s.short(next))
		if isMissing(err) || errors.Is(err, syscall.EINVAL) { // it is not a link
			resolved = next
			continue
		}
		if err != nil {
			return "", err
		}
		links++
		if links > maxLinks {
			return "", &fs.PathError{Op: "resolve", Path: name, Err: syscall.ELOOP}
		}
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		rest = target + "/" + rest
	}
	return resolved, nil
}

// short makes a resolved path relative if it is below the current directory, whose parents the
// user may have no permission to search.
func (s *scope) short(resolved string) string {
	if name, ok := below(s.cwd, resolved); ok {
		return name
	}
	return resolved
}

// below returns name relative to dir, and reports whether it is dir or lies below it.
func below(dir, name string) (string, bool) {
	rel, err := filepath.Rel(dir, name)
	return rel, err == nil && filepath.IsLocal(rel)
}

func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}
