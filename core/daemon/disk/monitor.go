package disk

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/daemon/service"
	"hb/core/node/status"
)

const (
	// damageFile, in the data directory, describes the last damage. It outlasts restarts.
	damageFile = "damage"
	// damageShown is how long a node that has a leader reports it.
	damageShown = 24 * time.Hour
)

// Monitor records and reports damage to the data directory.
type Monitor struct {
	env         service.Env
	dir         string
	last        atomic.Pointer[finding]
	credentials atomic.Pointer[core.Fault] // why the next start could not load them
}

// NewMonitor returns the Monitor of a data directory.
func NewMonitor(env service.Env, dir string) *Monitor { return &Monitor{env: env, dir: dir} }

type finding struct {
	at   time.Time
	text string
}

func (m *Monitor) path() string { return filepath.Join(m.dir, damageFile) }

// Record has hb status, check and doctor show text, which names the file and what became of it.
func (m *Monitor) Record(text string) {
	_ = os.WriteFile(m.path(), []byte(text+"\n"), 0o600) // the log has it, too
	m.last.Store(&finding{time.Now(), text})
}

// RecordHistory is like Record for damage to the history. Recent damage to another file matters
// more, and stays on record.
func (m *Monitor) RecordHistory(text string) {
	if last := m.last.Load(); last == nil || strings.Contains(last.text, history.FileName) || time.Since(last.at) > damageShown {
		m.Record(text)
	}
}

// Watch has w audit its files, expires the record of damage, and checks the credentials when their
// files change, until the node ends.
func (m *Monitor) Watch(w *Writer, checkCredentials func() *core.Fault) {
	for seen := fingerprint(filepath.Join(m.dir, "pki")); ; {
		if last := m.last.Load(); last != nil && time.Since(last.at) > damageShown {
			if s, _ := (<-m.env.Ask(m.env.Context, status.Get{})).Body.(status.View); s.Leader.ID != 0 {
				_ = os.Remove(m.path()) // or else in the next round
			}
		}
		if info, err := os.Stat(m.path()); errors.Is(err, os.ErrNotExist) {
			m.last.Store(nil)
		} else if text, _ := os.ReadFile(m.path()); err == nil && len(text) > 0 {
			m.last.CompareAndSwap(nil, &finding{info.ModTime(), strings.TrimSpace(string(text))})
		}
		if is := fingerprint(filepath.Join(m.dir, "pki")); is != seen {
			seen = is
			m.credentials.Store(checkCredentials())
		}
		select {
		case <-time.After(auditEvery):
			w.queue.Put(audit{})
		case <-m.env.Context.Done():
			return
		}
	}
}

// fingerprint returns a text that changes whenever a file in dir does.
func fingerprint(dir string) (text string) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			text += fmt.Sprint(f.Name(), info.Size(), info.ModTime().UnixNano())
		}
	}
	return text
}

// Status describes the damage and its remedy, or returns "". It does not wait for the disk.
func (m *Monitor) Status(hasLeader bool) string {
	if f := m.credentials.Load(); f != nil {
		return fmt.Sprintf("this node will not start again: %s; save the cluster's state now (hb snapshot save), then %s", f.Message, cmp.Or(f.Hint, "restore the file from a backup"))
	}
	last := m.last.Load()
	if last == nil {
		return ""
	}
	todo := "To dismiss this, delete " + m.path()
	if !hasLeader {
		todo = "If it finds no leader, stop it. If other members have a leader, run hb recover --rejoin; only if none has, hb recover --dry-run"
	}
	return fmt.Sprintf("this node found its data damaged at %s: %s. %s", core.Stamp(last.at.UnixNano()), last.text, todo)
}
