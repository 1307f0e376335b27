package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/files/blobs"
	"hb/core/files/space"
	"hb/core/node"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

// giveBackAfter is how long an attempt whose files did not come stays here. Given back at once,
// it would leave this member free, and so the best one for the next, which fares no better.
const giveBackAfter = 3 * time.Second

// bring brings the files of an attempt to this machine, for whom it runs as.
func (f *files) bring(g *wire.Grant, as account) {
	f.bringBy(g, func(ctx context.Context) error { return f.prepare(ctx, core.Fence(g.Fence), g.Spec, as) })
}

// bringBy has a function get what an attempt needs, and tells the node what came of it. It is
// ended when the attempt is given back.
func (f *files) bringBy(g *wire.Grant, prepare func(context.Context) error) {
	fence := core.Fence(g.Fence)
	ctx, cancel := context.WithCancel(f.ctx)
	f.mu.Lock()
	f.under[fence] = cancel
	f.mu.Unlock()
	f.spawn(func() {
		began := time.Now()
		got, pause := f.withRoom(ctx, g, prepare)
		if got.Why != "" { // half of them are of no use, and the disk may be full
			_ = runnerd.RemoveWorkDir(f.dataDir, fence)
		}
		if got.Why != "" && !got.Lost {
			select {
			case <-time.After(pause - time.Since(began)):
			case <-ctx.Done():
			}
		}
		f.mu.Lock()
		delete(f.under, fence)
		f.mu.Unlock()
		if ctx.Err() != nil { // nobody wants them any more
			_ = runnerd.RemoveWorkDir(f.dataDir, fence)
			return
		}
		cancel()
		f.tell(got)
	})
}

// outcome is what the node is told of the files of an attempt.
func outcome(fence core.Fence, err error) node.FilesFetched {
	got := node.FilesFetched{Fence: fence}
	var absent *blobs.Absent
	var fault *core.Fault
	switch {
	case err == nil:
	case errors.As(err, &absent) && absent.Sure:
		got.Why, got.Lost = "its files are lost: no member has them any more", true
	case errors.As(err, &fault) && fault.Code == core.CodeBadInput:
		got.Why, got.Lost = "its files cannot be unpacked on this member: "+fault.Message, true
	default:
		got.Why = "its files could not be copied to this member: " + err.Error()
	}
	return got
}

// forget ends the way of the files of an attempt that was given back.
func (f *files) forget(fence core.Fence) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if cancel := f.under[fence]; cancel != nil {
		cancel()
	}
}

// prepare fetches what an attempt brings along, and unpacks it in the attempt's directory.
func (f *files) prepare(ctx context.Context, fence core.Fence, spec *wire.Spec, as account) error {
	// Unpacking checks the files, but the input is given to the task as it is.
	for _, id := range brought(&wire.Spec{Input: spec.GetInput(), Items: spec.GetItems()}) {
		if f.store.Has(id) && f.whole(ctx, id) {
			continue
		}
		if err := f.fromOthers(ctx, id, func(sources []netip.AddrPort) error { return f.fetcher.Fetch(ctx, id, sources) }); err != nil {
			return err
		}
		if !f.whole(ctx, id) {
			return fmt.Errorf("the file %v has just arrived, but is damaged on this member's disk", id)
		}
	}
	if spec.GetFiles() == nil {
		return nil
	}
	if len(spec.Files.Id) == 0 {
		return f.unpack(nil, 0, fence, as)
	}
	id := blobs.ID(spec.Files.Id)
	unpack := func(r io.ReadCloser) error {
		defer r.Close()
		return f.unpack(whileNeeded{ctx, r}, spec.Files.Size, fence, as)
	}
	if !f.store.Has(id) {
		return f.fromOthers(ctx, id, func(sources []netip.AddrPort) error { return unpack(f.fetcher.Follow(ctx, id, sources)) })
	}
	r, err := f.store.Read(id)
	if err != nil {
		return err
	}
	return unpack(r)
}

// fromOthers calls get with the members that may have a blob.
func (f *files) fromOthers(ctx context.Context, id blobs.ID, get func(sources []netip.AddrPort) error) error {
	if err := f.makeRoom(0); err != nil {
		return err
	}
	others, all, _, err := f.others(ctx, id)
	if err != nil {
		return err
	}
	err = get(callable(others))
	if absent, is := errors.AsType[*blobs.Absent](err); is && (!all || len(others) > mostAsked) {
		absent.Sure = false // somebody who is down may have it
	}
	return err
}

// unpack makes the directory of an attempt, with what is in a bundle of that size; nil: nothing.
// It takes no blocks or inodes of the log's reserve.
func (f *files) unpack(r io.Reader, size uint64, fence core.Fence, as account) error {
	if as.pending != nil {
		as = as.pending()
	}
	room := f.budget.Begin(f.dataDir)
	defer room.Release()
	reserve := func(bytes int64) error { return room.Next(space.Amount{Bytes: bytes, Inodes: 1}) }
	if err := reserve(int64(min(size, blobs.MaxSize))); err != nil {
		return err
	}
	root, err := runnerd.MakeWorkDir(f.dataDir, fence, as.credential != nil)
	if err != nil {
		return err
	}
	defer root.Close()
	var owner *bundle.Owner
	if as.credential != nil {
		owner = &bundle.Owner{UID: int(as.credential.Uid), GID: int(as.credential.Gid)}
	}
	if r != nil {
		var sent bundle.Manifest
		if err := (bundle.Unpacker{Owner: owner, Reserve: reserve, Sent: &sent}).Unpack(r, root); err != nil {
			return err
		}
		if err := runnerd.WriteManifest(f.dataDir, fence, &sent); err != nil {
			return err
		}
	}
	if owner != nil { // only now: nobody else changes anything while it is unpacked
		return root.Chown(".", owner.UID, owner.GID)
	}
	return nil
}

// whole reports whether the disk gives a blob back as it was. One that is damaged is dropped.
func (f *files) whole(ctx context.Context, id blobs.ID) bool {
	r, err := f.store.Read(id)
	if err != nil {
		return false
	}
	defer r.Close()
	_, err = io.Copy(io.Discard, whileNeeded{ctx, r})
	return err == nil
}

// whileNeeded reads on until a context ends: what is long is not read for nobody, and does not
// keep the node from ending.
type whileNeeded struct {
	ctx context.Context
	io.Reader
}

// Read passes on.
func (w whileNeeded) Read(b []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.Reader.Read(b)
}

// place says in an order where an attempt finds what it brings along, and what becomes of what
// it leaves.
func (f *files) place(e *wire.RunnerExec, spec *wire.Spec) {
	e.NoTruncate = spec.GetNoTruncate()
	if spec.GetFiles() != nil && e.Cwd == "" {
		e.Cwd = runnerd.WorkDir(f.dataDir, core.Fence(e.Fence))
	}
	if id := spec.GetInput().GetId(); len(id) > 0 {
		e.Input = f.store.Path(blobs.ID(id))
	}
}
