package runnerd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"hb/core/files/planted"
	"hb/core/tasks/confine"
	"hb/core/tasks/workdir"
)

// A script must not lie below a directory like /tmp, because Node.js and other interpreters also load
// modules from the directories above it.

// scriptParents returns the directories that can hold those of scripts, best first.
func scriptParents(dataDir string) []string {
	name, _ := confine.NodeName(dataDir) // without the directory, no task runs
	inData := filepath.Join(dataDir, "scripts")
	inRun := "/run/hb-scripts-" + name // for users who cannot reach the data directory
	if planted.SharedParent(dataDir) == "" {
		return []string{inData, inRun}
	}
	bases := []string{"/var/cache"}
	if os.Geteuid() != 0 {
		cache, _ := os.UserCacheDir() // it is empty without a home directory
		bases = []string{cache, os.Getenv("XDG_RUNTIME_DIR")}
	}
	host, _ := os.Hostname() // several machines may share a home directory
	unique := sha256.Sum256([]byte(host + "\x00" + dataDir))
	var parents []string
	for _, base := range bases {
		dir := filepath.Join(base, fmt.Sprintf("hb-scripts-%s-%x", name, unique[:4]))
		if filepath.IsAbs(dir) && planted.SharedParent(dir) == "" {
			parents = append(parents, dir)
		}
	}
	return append(parents, inRun, inData)
}

// makeScriptDir creates the directory for an attempt's script, in the first of scriptParents that
// has room and that the attempt's user can reach.
func (a *attempt) makeScriptDir() (dir string, err error) {
	var first error
	for _, parent := range scriptParents(a.dataDir) {
		err = a.openScriptParent(parent)
		if err == nil {
			dir, err = os.MkdirTemp(parent, a.fence.String()+"-")
		}
		if err == nil {
			return dir, nil
		}
		if first == nil {
			first = err
		}
	}
	return "", first
}

// openScriptParent creates a directory, and lets the attempt's user pass through it.
func (a *attempt) openScriptParent(dir string) error {
	err := os.MkdirAll(dir, 0o711)
	if err != nil || a.exec.User == nil {
		return err
	}
	var unreachable error
	err = errors.Join(workdir.MakePassable(a.dataDir), workdir.MakePassable(dir), a.asUser(func() { unreachable = enter(dir) }))
	return errors.Join(err, unreachable)
}

// removeScripts deletes the scripts that an earlier runner process has left.
func removeScripts(dataDir string) {
	for _, dir := range scriptParents(dataDir) {
		_ = workdir.RemoveAll(dir)
	}
}
