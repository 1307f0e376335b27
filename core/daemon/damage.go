package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/consensus/store"
	"hb/core/node"
	"hb/core/trust/pki"
)

const (
	// The files are audited auditAfter a write, and every auditEvery without one.
	auditAfter = 100 * time.Millisecond
	auditEvery = 5 * time.Second
	// rewriteTries is how many snapshots, auditAfter apart, may be too old for a repair.
	rewriteTries = 300
	// damageFile, in the data directory, describes the last damage. It outlasts restarts.
	damageFile = "damage"
	// damageShown is how long a node that has a leader reports it.
	damageShown = 24 * time.Hour
)

// audit and rewrite are orders of the daemon to its writer. They queue behind the node's effects.
type (
	audit   struct{ node.Effect }
	rewrite struct {
		node.Effect
		node.SnapshotView
	}
)

// repair is the writer's state for files that another program has deleted or changed. The writer
// then confirms nothing until it has written all files anew from memory.
type repair struct {
	fetch  func()            // has a rewrite put into the writer's box
	record func(text string) // reports a repair

	armed     bool   // an audit is scheduled
	rewritten uint64 // index of the snapshot of the last repair
	tries     int

	mu      sync.Mutex // log and journal are synced side by side
	altered error
	held    []node.Event
}

func (w *diskWriter) auditSoon() {
	if !w.armed {
		w.armed = true
		time.AfterFunc(auditAfter, func() { w.box.put(audit{}) })
	}
}

// notice begins a repair if err is a store.Altered, and returns any other error.
func (w *diskWriter) notice(err error) error {
	if _, is := err.(store.Altered); !is {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.altered == nil {
		w.altered, w.tries = err, 0
		w.fetch()
	}
	return nil
}

// confirm tells the node that something is on disk, at once or after the repair.
func (w *diskWriter) confirm(done node.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.altered != nil {
		w.held = append(w.held, done)
	} else {
		w.tell(done)
	}
}

func (w *diskWriter) rewrite(v node.SnapshotView) error {
	if w.aside {
		return nil
	}
	err := store.ErrStale
	if v.Ledger != nil {
		err = w.patiently(func() error { return w.disk.Rewrite(v.Meta, v.Ledger) })
	}
	if w.tries++; err == store.ErrStale && w.tries < rewriteTries {
		w.fetch()
		return nil
	} else if err != nil {
		return fmt.Errorf("%v, and cannot be written anew: %w", w.altered, err)
	}
	text := fmt.Sprintf("%v while the node ran. The node has written its files anew, and lost nothing", w.altered)
	w.log(true, text)
	w.record(text)
	w.snapped, w.rewritten = v.Meta.GetIndex(), v.Meta.GetIndex()
	for _, done := range w.held {
		w.tell(done)
	}
	w.altered, w.held = nil, nil
	return w.notice(w.disk.Audit())
}

// fetchSnapshot gives the writer what the node has applied. It first lets a program that deletes
// many files come to its end.
func (d *daemon) fetchSnapshot() {
	d.group.Go(func() {
		select {
		case <-time.After(auditAfter):
		case <-d.ctx.Done():
			return
		}
		v, _ := (<-d.Ask(d.ctx, node.GetSnapshot{Stale: true})).Body.(node.SnapshotView)
		if d.syncHistory() {
			d.writer.box.put(rewrite{SnapshotView: v})
		}
	})
}

// damage is what the status says about the data directory. Reading it does not wait for the disk.
type damage struct {
	last        atomic.Pointer[finding]
	credentials atomic.Pointer[core.Fault] // why the next start could not load them
}

type finding struct {
	at   time.Time
	text string
}

func (d *daemon) damagePath() string { return filepath.Join(d.options.Config.Node.Data, damageFile) }

// recordDamage has hb status, check and doctor show text, which names the file and what became of it.
func (d *daemon) recordDamage(text string) {
	_ = os.WriteFile(d.damagePath(), []byte(text+"\n"), 0o600) // the log has it, too
	d.damage.last.Store(&finding{time.Now(), text})
}

// watchFiles has the store's files audited, and looks at the others, until the node ends.
func (d *daemon) watchFiles() {
	data := d.options.Config.Node.Data
	for seen := modified(filepath.Join(data, "pki")); ; {
		if last := d.damage.last.Load(); last != nil && time.Since(last.at) > damageShown {
			if s, _ := d.status(d.ctx); s.Leader.ID != 0 {
				_ = os.Remove(d.damagePath()) // or else in the next round
			}
		}
		if info, err := os.Stat(d.damagePath()); errors.Is(err, os.ErrNotExist) {
			d.damage.last.Store(nil)
		} else if text, _ := os.ReadFile(d.damagePath()); err == nil && len(text) > 0 {
			d.damage.last.CompareAndSwap(nil, &finding{info.ModTime(), strings.TrimSpace(string(text))})
		}
		if is := modified(filepath.Join(data, "pki")); d.credentials != nil && is != seen {
			seen = is
			_, err := pki.Load(data)
			d.damage.credentials.Store(credentialsFault(err))
		}
		select {
		case <-time.After(auditEvery):
			d.writer.box.put(audit{})
		case <-d.ctx.Done():
			return
		}
	}
}

// modified returns a text that changes whenever a file in dir does.
func modified(dir string) (text string) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			text += fmt.Sprint(f.Name(), info.Size(), info.ModTime().UnixNano())
		}
	}
	return text
}

// credentialsFault turns an error of pki.Load into the fault of a member.
func credentialsFault(err error) *core.Fault {
	var missing *os.PathError
	if err == nil {
		return nil
	} else if errors.As(err, &missing) {
		return core.Faultf(core.CodeConfig, "%s is missing", missing.Path).WithHint(pki.Remedy)
	}
	return faultOf(err)
}

// Damage implements control.Keeper.
func (d *daemon) Damage(hasLeader bool) string {
	if f := d.damage.credentials.Load(); f != nil {
		return fmt.Sprintf("this node will not start again: %s; save the cluster's state now (hb snapshot save), then %s", f.Message, cmp.Or(f.Hint, "restore the file from a backup"))
	}
	last := d.damage.last.Load()
	if last == nil {
		return ""
	}
	todo := "To dismiss this, delete " + d.damagePath()
	if !hasLeader {
		todo = "If it finds no leader, stop it. If other members have a leader, run hb recover --rejoin; only if none has, hb recover --dry-run"
	}
	return fmt.Sprintf("this node found its data damaged at %s: %s. %s", core.Stamp(last.at.UnixNano()), last.text, todo)
}
