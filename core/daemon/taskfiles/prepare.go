package taskfiles

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/files/blobs"
	"hb/core/files/space"
	"hb/core/files/spares"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

// An Attempt is one run of a task on this member.
type Attempt struct {
	Task  core.TaskID
	Fence core.Fence
	Spec  *wire.Spec
	Slots int // see runner.Fetch
	// User returns the owner of its files, or nil for this process's user. It may block.
	User func() *wire.RunnerUser
	// Evict deletes old results to end a lack of room. It is needed only with --from.
	Evict func(lack error)
}

// Prepare fetches the files, input and line of an attempt, and unpacks the files in its directory.
func (m *Manager) Prepare(ctx context.Context, a Attempt) error {
	err := m.prepare(ctx, a)
	if lacksRoom(err) && m.clearSpares() {
		err = m.prepare(ctx, a)
	}
	if lacksRoom(err) {
		m.Fetcher.DropRanges() // for the next try
	}
	if _, isShort := errors.AsType[*space.Shortage](err); isShort {
		m.refused.Store(new(time.Now()))
	}
	return err
}

func lacksRoom(err error) bool {
	_, isShort := errors.AsType[*space.Shortage](err)
	return isShort || errors.Is(err, core.CodeError(core.CodeBusy))
}

func (m *Manager) prepare(ctx context.Context, a Attempt) error {
	if err := m.prepareEnvironment(ctx, a); err != nil {
		return err
	}
	if a.Spec.GetItems() != nil {
		return m.prepareElement(ctx, a)
	}
	return m.prepareWhole(ctx, a)
}

func (m *Manager) prepareWhole(ctx context.Context, a Attempt) error {
	if id := a.Spec.GetInput().GetId(); len(id) > 0 {
		if err := m.fetch(ctx, blobs.ID(id)); err != nil {
			return err
		}
	}
	files := a.Spec.GetFiles()
	if files == nil {
		return nil
	}
	if len(files.Id) == 0 {
		return m.unpack(ctx, a, source{})
	}
	var shared uint64
	if elementOf(a.Spec) > 0 && !a.Spec.All {
		shared = files.Size
	}
	id := blobs.ID(files.Id)
	unpack := func(r io.ReadCloser) error {
		defer func() { _ = r.Close() }() // it was only read
		return m.unpack(ctx, a, source{r: r, size: files.Size, shared: shared})
	}
	if !m.store.Has(id) {
		return m.withSources(ctx, id, func(sources []netip.AddrPort) error { return unpack(m.Fetcher.Follow(ctx, id, sources)) })
	}
	r, err := m.store.Read(id)
	if err != nil {
		return err
	}
	return unpack(r)
}

// fetch returns when a blob is on this member's disk, and has been read back without damage.
func (m *Manager) fetch(ctx context.Context, id blobs.ID) error {
	if m.store.Verify(ctx, id) {
		return nil
	}
	err := m.withSources(ctx, id, func(sources []netip.AddrPort) error { return m.Fetcher.Fetch(ctx, id, sources) })
	if err == nil && !m.store.Verify(ctx, id) {
		return fmt.Errorf("the file %v has just arrived, but is damaged on this member's disk", id)
	}
	return err
}

// withSources calls get with the members that may have a blob.
func (m *Manager) withSources(ctx context.Context, id blobs.ID, get func(sources []netip.AddrPort) error) error {
	if err := m.makeRoom(0); err != nil {
		return err
	}
	c, err := m.cluster(ctx, false)
	if err != nil {
		return err
	}
	return m.search(c, id, get)
}

// A source is the bundle of one attempt. The zero value stands for no files.
type source struct {
	r    io.Reader
	size uint64
	// shared is how many of its first bytes the other elements of the task get, too.
	shared uint64
}

// unpack creates the directory of an attempt.
func (m *Manager) unpack(ctx context.Context, a Attempt, from source) error {
	var owner *bundle.Owner
	if user := a.User(); user != nil {
		owner = &bundle.Owner{UID: int(user.Uid), GID: int(user.Gid)}
	}
	loan, err := m.Spares.Begin(ctx, spares.Attempt{
		Fence:  a.Fence,
		Dir:    workdir.Path(m.o.DataDir, a.Fence),
		User:   fmt.Sprintf("%q %v", a.Spec.GetBy(), owner),
		Bundle: string(a.Spec.GetFiles().GetId()),
		Shared: int64(min(from.shared, blobs.MaxSize)),
		Slots:  a.Slots,
	})
	if err != nil {
		return err
	}
	err = m.fill(ctx, a, owner, from, loan)
	loan.Finish()
	if err == nil && owner != nil { // last, so that the user cannot interfere with the unpacking
		err = os.Lchown(workdir.Path(m.o.DataDir, a.Fence), owner.UID, owner.GID)
	}
	if err != nil {
		m.Spares.Recall(a.Fence)
		m.Vacate(a.Fence, false)
		return err
	}
	m.footprint.complete(a.Fence)
	return nil
}

// fill makes the directory of an attempt, with its files. It leaves the log's reserve of blocks and inodes free.
func (m *Manager) fill(ctx context.Context, a Attempt, owner *bundle.Owner, from source, loan *spares.Loan) error {
	fence := a.Fence
	if err := workdir.MakeDir(m.o.DataDir); err != nil {
		return err
	}
	room := m.budget.Begin(workdir.Dir(m.o.DataDir))
	defer room.Release()
	reserve := func(bytes int64) error { return room.Next(space.Amount{Bytes: bytes, Inodes: 1}) }
	if err := reserve(max(0, int64(min(from.size, blobs.MaxSize))-loan.SpareBytes())); err != nil {
		return err
	}
	m.footprint.add(fence, int64(min(from.size, blobs.MaxSize)))
	if m.Marker != nil {
		if err := m.Marker.Begin(fence); err != nil {
			return err
		}
	}
	root, err := workdir.Make(m.o.DataDir, fence, owner != nil)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // it is only a handle
	if from.r == nil && len(a.Spec.GetFrom()) == 0 {
		return nil
	}
	var sent bundle.Manifest
	merger := bundle.Unpacker{Owner: owner, Reserve: reserve, Sent: &sent, Spares: loan}.NewMerger(root)
	defer merger.Close()
	if from.r != nil {
		if err := merger.Unpack(contextReader{ctx, from.r}); err != nil {
			return err
		}
	}
	if len(a.Spec.GetFrom()) > 0 {
		taken, err := m.addInputs(ctx, a, merger, reserve)
		if err != nil {
			return err
		}
		m.footprint.add(fence, int64(min(from.size, blobs.MaxSize))+taken)
	}
	if err := merger.Finish(); err != nil {
		return err
	}
	return workdir.WriteManifest(m.o.DataDir, fence, &sent)
}

// A contextReader stops reading when its context ends.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

// Read implements io.Reader.
func (c contextReader) Read(b []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(b)
}

// Skip implements bundle.Skipper.
func (c contextReader) Skip(n int64) error {
	if err := c.ctx.Err(); err != nil {
		return err
	}
	return bundle.Skip(c.r, n)
}

// SetPaths sets the directory and the input file of a prepared attempt.
func (m *Manager) SetPaths(e *wire.RunnerExec, spec *wire.Spec) {
	if spec.GetFiles() != nil && e.Cwd == "" {
		e.Cwd = workdir.Path(m.o.DataDir, core.Fence(e.Fence))
	}
	if e.DirectoryOf != 0 {
		e.Cwd = workdir.Path(m.o.DataDir, core.Fence(e.DirectoryOf))
	}
	if id := spec.GetInput().GetId(); len(id) > 0 {
		e.Input = m.store.Path(blobs.ID(id))
	}
}
