package daemon

import (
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
	"slices"
	"strconv"

	"hb/core"
	"hb/core/bundle"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/node/status"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
	"hb/netutil"
)

// Left is control.Files'.
func (d *daemon) Left(ctx context.Context, t *wire.Task, q control.FileQuery) (io.ReadCloser, error) {
	attempts := t.GetAttempts()
	switch {
	case t.GetSpec().GetFiles() == nil:
		return nil, core.Faultf(core.CodeUnheard, "task %s has no directory of its own, so it leaves no files", core.TaskID(t.Id)).WithHint("--send and --fetch give a task such a directory").WithCause(core.CauseOther)
	case len(attempts) == 0:
		return nil, core.Faultf(core.CodeUnheard, "task %s has left no files: it has not started", core.TaskID(t.Id)).WithCause(core.CauseNoSuchFile)
	}
	if q.Path != "" && !filepath.IsLocal(q.Path) {
		return nil, notBelow(q.Path)
	}
	last := attempts[len(attempts)-1]
	return d.luggage.left(ctx, core.NodeID(last.Node), core.Fence(last.Fence), q)
}

func notBelow(path string) error {
	return core.Faultf(core.CodeUsage, "%q is not a path inside the task's directory", path)
}

var (
	// errGone is of a directory that is not kept any more, and errAbsent of one without that
	// file.
	errGone   = core.Faultf(core.CodeUnheard, "the files of the task are no longer kept").WithHint("members keep them until the task expires, if their disks have room; hb status there says what was deleted early").WithCause(core.CauseOther)
	errAbsent = core.Faultf(core.CodeUnheard, "the task has left no such file").WithHint("hb fetch ID . copies all that it has left").WithCause(core.CauseNoSuchFile)
)

// left opens what an attempt of a member has left.
func (f *files) left(ctx context.Context, at core.NodeID, fence core.Fence, q control.FileQuery) (io.ReadCloser, error) {
	others, _, _, err := f.others(ctx, blobs.ID{})
	if err != nil {
		return nil, err
	}
	there := slices.IndexFunc(others, func(m member) bool { return m.id == at })
	if there < 0 {
		reply := <-f.ask(ctx, status.Get{})
		if status, is := reply.Body.(status.View); !is || status.ID != at {
			return nil, f.missing(ctx, at)
		}
		return f.openLeft(fence, q)
	}
	ctx, cancel := f.whileUp(ctx, others[there])
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%v/left/%v", others[there].at, fence), nil)
	if err != nil {
		cancel()
		return nil, err
	}
	r.URL.RawQuery = q.Encode()
	answer, err := f.fetcher.Client().Do(r)
	switch {
	case err != nil:
		cancel()
		return nil, core.Faultf(core.CodeBusy, "the member that ran the task does not answer: %v", netutil.Reason(err))
	case answer.StatusCode == http.StatusOK:
		return &leftBody{answer.Body, cancel}, nil
	}
	defer cancel()
	defer answer.Body.Close()
	why, _ := io.ReadAll(io.LimitReader(answer.Body, 500))
	switch {
	case answer.StatusCode != http.StatusNotFound:
	case string(bytes.TrimSpace(why)) == errAbsent.Message:
		return nil, errAbsent
	default:
		return nil, errGone
	}
	return nil, core.Faultf(core.CodeIO, "the member that ran the task cannot send the files: %s", bytes.TrimSpace(why))
}

// missing says why a member does not give what it has left: it is down, or will not come back.
func (f *files) missing(ctx context.Context, at core.NodeID) *core.Fault {
	reply := <-f.ask(ctx, status.GetMembers{})
	view, _ := reply.Body.(status.MembersView)
	for _, m := range view.Members {
		if m.ID == at && m.Status != core.Left {
			return core.Faultf(core.CodeBusy, "the files are on %s, which is down", m.Name).WithHint("try again when that member is up")
		}
	}
	return core.Faultf(core.CodeUnheard, "the files were on a member that has left the cluster").WithCause(core.CauseOther)
}

// leftBody is what another member gives.
type leftBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

// Close ends the watch over that member, too.
func (b *leftBody) Close() error {
	b.cancel()
	return b.ReadCloser.Close()
}

// openLeft packs what an attempt has left on this machine.
func (f *files) openLeft(fence core.Fence, q control.FileQuery) (io.ReadCloser, error) {
	path := cmp.Or(q.Path, ".")
	if !filepath.IsLocal(path) {
		return nil, notBelow(path)
	}
	root, err := os.OpenRoot(runnerd.WorkDir(f.dataDir, fence))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errGone
	}
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "%v", err)
	}
	if _, err := root.Stat(path); err != nil {
		root.Close()
		return nil, errAbsent
	}
	dir, err := root.Stat(".")
	if err != nil {
		root.Close()
		return nil, core.Faultf(core.CodeIO, "%v", err)
	}
	results := &bundle.Results{Skip: q.Skip, Sent: runnerd.ReadManifest(f.dataDir, fence)}
	results.Dir, _ = filepath.EvalSymlinks(root.Name()) // as the task saw it; if unknown, no link is rewritten
	items := []bundle.Item{{Path: path, In: root, Name: filepath.Base(path), User: runnerd.WorkDirUser(dir), Filter: &q.Filter, Results: results}}
	if _, err := bundle.Size(items); err != nil { // what cannot be packed is named before anything is sent
		root.Close()
		return nil, err
	}
	r, w := io.Pipe()
	f.spawn(func() {
		defer root.Close()
		w.CloseWithError(bundle.Pack(w, items))
	})
	return r, nil
}

// giveLeft answers another member.
func (f *files) giveLeft(w http.ResponseWriter, r *http.Request) {
	fence, err := strconv.ParseUint(r.PathValue("fence"), 10, 64)
	if err != nil {
		http.Error(w, "expected a fence", http.StatusBadRequest)
		return
	}
	body, err := f.openLeft(core.Fence(fence), control.ParseFileQuery(r.URL.Query()))
	if err != nil {
		status := http.StatusInternalServerError
		if err == errGone || err == errAbsent {
			status = http.StatusNotFound
		}
		http.Error(w, err.Error(), status)
		return
	}
	defer body.Close()
	if _, err := io.Copy(w, body); err != nil {
		panic(http.ErrAbortHandler)
	}
}
