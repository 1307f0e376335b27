package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"

	"hb/core/text/textfile"
	"hb/core/wire"
)

// maxDropIns bounds the files of hb.d: one for each task that a member may define.
const maxDropIns = wire.MaxDefinitions

// DropInDir returns the directory whose files add to the configuration at path.
func DropInDir(path string) string { return filepath.Join(filepath.Dir(path), "hb.d") }

// DropIns returns the files hb.d/*.toml beside path, sorted by name. It leaves out hidden
// files, such as those of editors.
func DropIns(path string) ([]string, error) {
	dir := DropInDir(path)
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err == nil {
		if err := checkOwner(dir); err != nil {
			return nil, err
		}
	}
	var files []string
	for _, e := range entries {
		if isDropIn(e.Name()) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	if len(files) > maxDropIns {
		return nil, fmt.Errorf("it has %d files, and the limit is %d", len(files), maxDropIns)
	}
	return files, nil
}

// isDropIn reports whether the node reads the file of that name in hb.d.
func isDropIn(name string) bool { return strings.HasSuffix(name, ".toml") && name[0] != '.' }

// checkOwner refuses a directory that any user may have made, as beside /tmp/hb.toml.
func checkOwner(dir string) error {
	var parent, own syscall.Stat_t
	if err := errors.Join(syscall.Stat(filepath.Dir(dir), &parent), syscall.Lstat(dir, &own)); err != nil {
		return err
	}
	if parent.Mode&0o002 != 0 && own.Uid != 0 && int(own.Uid) != os.Geteuid() {
		return fmt.Errorf("it belongs to user %d, and everybody may write to %s", own.Uid, filepath.Dir(dir))
	}
	return nil
}

// Load reads and checks the file at path and its drop-ins. The Config is never nil: what is
// faulty keeps its default. A file that cannot be read is a finding, except that hb.toml
// may be missing if there are drop-ins.
func Load(path string) (*Config, []Finding) {
	c, findings := LoadFile(path)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) && Exists(path) {
		findings = nil
	}
	return c, append(findings, c.AddDropIns(path)...)
}

// AddDropIns reads the drop-ins of the file at path into c. A key overrides the same key of an
// earlier file. A task may be defined only once.
func (c *Config) AddDropIns(path string) (findings []Finding) {
	files, err := DropIns(path)
	if err != nil {
		return []Finding{{File: DropInDir(path), Problem: "cannot be read: " + err.Error(), Want: "expected a directory with files NAME.toml"}}
	}
	definedIn := map[string]string{}
	for name := range c.Tasks { // each on its own
		definedIn[name] = path
	}
	for _, file := range files {
		data, err := textfile.Read(file, maxFile)
		if err != nil {
			findings = append(findings, Finding{File: file, Problem: "cannot be read: " + err.Error(), Want: wantFile, Private: errors.Is(err, fs.ErrPermission)})
			continue
		}
		r := &reader{file: file, config: c, definedIn: definedIn}
		r.read(data)
		if findings = append(findings, r.findings...); len(findings) >= maxFindings {
			break
		}
	}
	return findings
}

// Exists reports whether there is a configuration at path: the file, or a drop-in.
func Exists(path string) bool {
	if _, err := os.Stat(path); err == nil {
		return true
	}
	files, _ := DropIns(path) // who may not look there has none
	return filepath.Base(path) == "hb.toml" && len(files) > 0
}

// Own returns c without the keys that the drop-ins of the file at path set, which is what that
// file must hold. Overridden are the keys in which the drop-ins would undo c.
func (c *Config) Own(path string) (own *Config, overridden []string) {
	copied, added, none := *c, New(), New()
	added.AddDropIns(path) // Load reports the findings
	for _, k := range keys() {
		if k.toml(added) == k.toml(none) {
			continue
		}
		if k.toml(added) != k.toml(c) {
			overridden = append(overridden, k.path())
		}
		reflect.ValueOf(k.field(&copied)).Elem().Set(reflect.ValueOf(k.field(none)).Elem())
	}
	return &copied, overridden
}
