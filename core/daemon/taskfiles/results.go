package taskfiles

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"
	"unicode"

	"hb/core"
	"hb/core/bundle"
	"hb/core/control"
	"hb/core/fetch"
	"hb/core/files/transfer"
	"hb/core/linux"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
	"hb/core/tasks/synced"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

// Left implements control.Files.
func (m *Manager) Left(ctx context.Context, t *wire.Task, q control.FileQuery) (io.ReadCloser, error) {
	attempts := t.GetAttempts()
	switch {
	case t.GetSpec().GetFiles() == nil:
		return nil, fetch.NoDirectory(core.TaskID(t.Id).String())
	case len(attempts) == 0:
		return nil, core.Faultf(core.CodeUnheard, "task %s has left no files: it has not started", core.TaskID(t.Id)).WithCause(core.CauseNoSuchFile)
	}
	if q.Path != "" && !filepath.IsLocal(q.Path) {
		return nil, notBelow(q.Path)
	}
	last := attempts[len(attempts)-1]
	q.Digest = 0
	if !q.Damaged {
		q.Digest = last.Result.GetFilesDigest()
	}
	return m.openResults(ctx, core.NodeID(last.Node), core.Fence(last.Fence), q)
}

func notBelow(path string) error {
	return core.Faultf(core.CodeUsage, "%q is not a path inside the task's directory", path)
}

var (
	// ErrGone means that the directory of an attempt was deleted.
	ErrGone = core.Faultf(core.CodeUnheard, "the files of the task are no longer kept").WithHint("members keep them until the task expires, if their disks have room; hb status there says what was deleted early").WithCause(core.CauseOther)
	// ErrDamaged means that the directory of an attempt had not been synced when its machine went down.
	ErrDamaged = core.Faultf(core.CodeUnheard, "the files of the task may be damaged, because their machine went down before hb had synced them; hb fetch --force copies what is left").WithCause(core.CauseOther)
	// ErrLeft means that its machine is no longer in the cluster.
	ErrLeft = core.Faultf(core.CodeUnheard, "the files were on a member that has left the cluster").WithCause(core.CauseOther)
	// ErrAbsent means that it lacks the file.
	ErrAbsent = core.Faultf(core.CodeUnheard, "the task has left no such file").WithHint("hb fetch ID . copies all that it has left").WithCause(core.CauseNoSuchFile)
)

// absentAnswer stands for ErrAbsent between machines. It is a constant of the protocol, which all versions
// of hb compare, and no user sees it.
const absentAnswer = "the task has left no such file"

// damagedAnswer likewise stands for ErrDamaged.
const damagedAnswer = "the files of the task are damaged"

// openResults opens the files that an attempt has left on a member.
func (m *Manager) openResults(ctx context.Context, at core.NodeID, fence core.Fence, q control.FileQuery) (io.ReadCloser, error) {
	view, err := ask[status.MembersView](ctx, m, status.GetMembers{Of: []core.NodeID{at}})
	switch {
	case err != nil:
		return nil, err
	case len(view.Members) > 0 && view.Members[0].Self:
		return m.packResults(fence, q)
	case len(view.Members) == 0 || view.Members[0].Status == core.Left:
		return nil, ErrLeft
	}
	holder := view.Members[0]
	if holder.Status != core.Alive && holder.Status != core.Suspect {
		return nil, core.Faultf(core.CodeBusy, "the files are on %s, which is down", holder.Name).WithHint("try again when that member is up")
	}
	path := fmt.Sprintf("/left/%v?%s", fence, q.Encode())
	patience := DiskPatience
	if holder.Pool != "" {
		patience = workerPatience
	}
	answer, err := m.Call(ctx, PeerOf(holder), Request{Path: path, Options: transfer.Options{Patience: patience}})
	switch {
	case err != nil && holder.Pool != "":
		return nil, core.Faultf(core.CodeBusy, "the files are on the worker %s: %v", holder.Name, linux.Errno(errors.Unwrap(err))).
			WithHint("the worker's log says why; try on the leader").WithCause(core.CauseNoConnection)
	case err != nil:
		return nil, core.Faultf(core.CodeBusy, "the member that ran the task does not answer: %v", linux.Errno(err))
	case answer.StatusCode == http.StatusOK:
		return answer.Body, nil
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	why, _ := io.ReadAll(io.LimitReader(answer.Body, 500))
	switch {
	case answer.StatusCode != http.StatusNotFound:
	case string(bytes.TrimSpace(why)) == absentAnswer:
		return nil, ErrAbsent
	case string(bytes.TrimSpace(why)) == damagedAnswer:
		return nil, ErrDamaged
	default:
		return nil, ErrGone
	}
	return nil, core.Faultf(core.CodeIO, "the member that ran the task cannot send the files: %s", bytes.Map(printable, bytes.TrimSpace(why)))
}

// printable replaces a character that a terminal would interpret.
func printable(r rune) rune {
	if !unicode.IsGraphic(r) {
		return ' '
	}
	return r
}

// WriteResults writes the bundle of the files that an attempt has left on this machine.
// It skips the files that it cannot read, and calls unreadable for each. Unless tally is nil, it adds the
// other files to tally.
func (m *Manager) WriteResults(w io.Writer, fence core.Fence, q control.FileQuery, tally *bundle.Tally, unreadable func(error)) error {
	items, err := m.findResults(fence, q)
	if err != nil {
		return err
	}
	defer func() { _ = items[0].In.Close() }() // it is only a handle
	items[0].Results.Unreadable = unreadable
	return tally.Pack(w, items)
}

// ResultsSize returns how many bytes WriteResults would write, and adds the files to tally. It reads no contents.
func (m *Manager) ResultsSize(fence core.Fence, q control.FileQuery, tally *bundle.Tally) (int64, error) {
	items, err := m.findResults(fence, q)
	if err != nil {
		return 0, err
	}
	defer func() { _ = items[0].In.Close() }()   // it is only a handle
	items[0].Results.Unreadable = func(error) {} // WriteResults reports those
	return tally.Size(items)
}

// findResults returns the one item that a query selects of an attempt's directory. The caller must
// close its root.
func (m *Manager) findResults(fence core.Fence, q control.FileQuery) (_ []bundle.Item, err error) {
	path := cmp.Or(q.Path, ".")
	if !filepath.IsLocal(path) {
		return nil, notBelow(path)
	}
	m.Spares.Wait(fence)
	root, err := openWorkDir(workdir.Path(m.o.DataDir, fence))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrGone
	}
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "%v", err)
	}
	defer func() {
		if err != nil {
			_ = root.Close()
		}
	}()
	if !q.Damaged && synced.IsDoubtful(m.o.DataDir, fence) {
		return nil, ErrDamaged
	}
	if _, err := root.Stat(path); err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, ErrAbsent
	}
	dir, err := root.Stat(".")
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "%v", err)
	}
	results := &bundle.Results{Skip: q.Skip, Sent: workdir.ReadManifest(m.o.DataDir, fence)}
	results.Dir, _ = filepath.EvalSymlinks(root.Name()) // as the task saw it; if unknown, no link is rewritten
	items := []bundle.Item{{Path: path, In: root, Name: filepath.Base(path), User: workdir.User(dir), Filter: &q.Filter, Results: results}}
	// An error that the bundle cannot carry as a note must be found before anything is sent.
	if !q.Skip || !filepath.IsLocal(items[0].Name) {
		if _, err := bundle.Size(items); err != nil {
			return nil, err
		}
	}
	return items, nil
}

// openWorkDir opens the directory of an attempt. A task that runs as the node's user may have closed
// it to that user, as chmod -R 644 . does, so the permission is restored first.
func openWorkDir(dir string) (*os.Root, error) {
	const readable = 0o500
	info, err := os.Lstat(dir)
	if err == nil && os.Geteuid() != 0 && info.IsDir() && info.Mode()&readable != readable {
		_ = os.Chmod(dir, info.Mode()|readable) // or else opening it fails
	}
	return os.OpenRoot(dir)
}

// packResults packs the files that an attempt has left on this member, in the background.
func (m *Manager) packResults(fence core.Fence, q control.FileQuery) (io.ReadCloser, error) {
	items, err := m.findResults(fence, q)
	if err != nil {
		return nil, err
	}
	r, w := io.Pipe()
	ctx, done := context.WithCancel(m.o.Context)
	m.o.Spawn(func() { m.delayLeave(ctx) })
	m.o.Spawn(func() {
		defer done()
		out := bufio.NewWriterSize(w, bundle.BufferSize)
		_ = w.CloseWithError(cmp.Or(bundle.Pack(out, items), out.Flush())) // the files before an error still arrive
		_ = items[0].In.Close()
	})
	return r, nil
}

// delayLeave keeps the node from leaving its cluster until ctx is done.
func (m *Manager) delayLeave(ctx context.Context) {
	for tick := time.Tick(time.Second); ; {
		m.lastFetch.Store(new(time.Now()))
		<-m.o.Ask(m.o.Context, lifecycle.ResultsRead{})
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

// serveResults answers openResults of another member.
func (m *Manager) serveResults(w http.ResponseWriter, r *http.Request) {
	fence, err := strconv.ParseUint(r.PathValue("fence"), 10, 64)
	if err != nil {
		http.Error(w, "expected a fence", http.StatusBadRequest)
		return
	}
	body, err := m.packResults(core.Fence(fence), control.ParseFileQuery(r.URL.Query()))
	if err != nil {
		switch err {
		case ErrAbsent:
			http.Error(w, absentAnswer, http.StatusNotFound)
		case ErrDamaged:
			http.Error(w, damagedAnswer, http.StatusNotFound)
		case ErrGone:
			http.Error(w, err.Error(), http.StatusNotFound)
		default:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
		return
	}
	defer func() { _ = body.Close() }() // it was only read
	if _, err := io.Copy(w, body); err != nil {
		panic(http.ErrAbortHandler)
	}
}
