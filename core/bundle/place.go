package bundle

import (
	"archive/tar"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
)

// This file has the comments from which Select learns about paths that a bundle of results lacks.
// Walk ignores them, like every tar.

const placeComment = "hb place " // and the fields of a place, in a global header

// A place records a path in a task's directory. The packer writes one before each note about a
// skipped file, and one for each link that cannot be followed within the bundle.
type place struct {
	path   string
	isLink bool
	target string // of a link: the path without links that it stands for; empty if there is none
}

// parsePlace returns the place in a comment, and reports whether there is a valid one.
func parsePlace(comment string) (place, bool) {
	var p place
	_, err := fmt.Sscanf(comment, placeComment+"%q %t %q", &p.path, &p.isLink, &p.target)
	return p, err == nil && isCleanAndLocal(p.path) && (p.target == "" || isCleanAndLocal(p.target))
}

func isCleanAndLocal(name string) bool { return filepath.IsLocal(name) && path.Clean(name) == name }

// takesNotes reports whether the bundle may have notes and places.
func (p *packer) takesNotes() bool { return p.Results != nil && p.Results.Skip }

func (p *packer) writePlace(at place) error {
	comment := fmt.Sprintf(placeComment+"%q %t %q", path.Clean(at.path), at.isLink, at.target)
	return p.header(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{commentKey: comment}})
}

// skip is like refuse, but also records the path of the file.
func (p *packer) skip(shown string, why error) error {
	if !p.takesNotes() {
		return why
	}
	if err := p.writePlace(place{path: shown}); err != nil {
		return err
	}
	return p.refuse(why)
}

// skipUnreadable is skip for a file that the system does not let the packer read.
func (p *packer) skipUnreadable(shown string, err error) error {
	if p.takesNotes() && p.Results.Unreadable != nil && !errors.Is(err, fs.ErrNotExist) {
		p.Results.Unreadable(fmt.Errorf("cannot read %s: %w", shown, cause(err)))
	}
	return p.skip(shown, vanished("read", shown, err))
}

// placeLink records where a fetch that names a link would get to.
func (p *packer) placeLink(shown string) error {
	if !p.takesNotes() || p.In == nil {
		return nil
	}
	return p.writePlace(place{path: shown, isLink: true, target: p.resolve(shown)})
}

// resolve returns the path without links for a name in the task's directory. It returns "" if the
// name leads nowhere, or out of that directory.
func (p *packer) resolve(name string) string {
	if _, err := p.In.Stat(name); err != nil {
		return ""
	}
	top, err := filepath.EvalSymlinks(p.In.Name())
	if err != nil {
		return ""
	}
	resolved, err := filepath.EvalSymlinks(filepath.Join(top, name))
	if err != nil {
		return ""
	}
	target, err := filepath.Rel(top, resolved)
	if err != nil || !filepath.IsLocal(target) {
		return ""
	}
	return target
}

// leavesItem reports whether a link in the bundle may lead out of the item that is being packed.
func (p *packer) leavesItem(name, target string) bool {
	return LeadsOut(strings.TrimPrefix(name, p.Name+"/"), target)
}
