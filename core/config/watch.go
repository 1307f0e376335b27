package config

import (
	"fmt"
	"path/filepath"
	"sync"
	"syscall"
)

// A Watch compares a configuration's files with what a running node has read from them. It is safe
// for concurrent use. A nil Watch finds no difference.
type Watch struct {
	mu      sync.Mutex
	path    string
	inUse   Config
	version string // of the files from which drift was computed
	drift   Drift
}

// A Drift says how the files differ from what a node uses.
type Drift struct {
	Path string
	// Fault is the place of the first fault, or "". It quotes no value, since the file may be private.
	Fault string
	// Reload and Restart are the changed keys, by what would apply them.
	Reload, Restart []string
}

// NewWatch returns a Watch for a node that has just read the configuration at path, which need not exist.
func NewWatch(path string) *Watch {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	c, _ := Load(path)
	return &Watch{path: path, inUse: *c}
}

// Reloaded records that the node has just reloaded the files.
func (w *Watch) Reloaded() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c, _ := Load(w.path)
	w.inUse, w.version = w.inUse.TakeOver(c), ""
}

// Drift returns the present difference. It parses the files only if they have changed.
func (w *Watch) Drift() Drift {
	if w == nil {
		return Drift{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	files, err := DropIns(w.path)
	version := fmt.Append(nil, err)
	for _, file := range append(files, w.path) {
		var st syscall.Stat_t
		err := syscall.Stat(file, &st)
		version = fmt.Appendln(version, err, st.Ino, st.Size, st.Ctim)
	}
	if string(version) != w.version {
		w.version, w.drift = string(version), w.compare()
	}
	return w.drift
}

func (w *Watch) compare() Drift {
	c, findings := Load(w.path)
	d, changes := Drift{Path: w.path}, Changes(&w.inUse, c)
	for _, f := range findings {
		if !f.Tolerated && (len(changes) > 0 || Exists(w.path)) {
			d.Fault = Finding{File: f.File, Line: f.Line, Col: f.Col, Key: f.Key}.String()
			return d
		}
	}
	for _, change := range changes {
		if change.Live {
			d.Reload = append(d.Reload, change.Key)
		} else {
			d.Restart = append(d.Restart, change.Key)
		}
	}
	return d
}
