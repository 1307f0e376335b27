package taskfiles

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/files/copies"
	"hb/core/node/tasks"
	"hb/core/wire"
)

const (
	// maxSearches is how many missing blobs a member looks for at a time.
	maxSearches = 4
	// askLimit is how long a member may take to say whether it has a blob, or to delete a part of one.
	askLimit = 5 * time.Second
)

// Share implements control.Files.
func (m *Manager) Share(ctx context.Context, spec *wire.Spec) (least control.Shared, err error) {
	m.holdEnvironment(ctx, spec)
	// A member with a nearly full disk deletes an unused blob after blobs.AtLeast, so the first
	// copies of a slow round may be gone by its end.
	for range 3 {
		began := time.Now()
		least = control.Shared{}
		for id := range ledger.BlobsOf(spec) {
			if len(id) != len(blobs.ID{}) {
				continue // the ledger refuses the task
			}
			s, err := m.share(ctx, blobs.ID(id), spec)
			if err != nil {
				return control.Shared{}, err
			}
			least.Copies = min(s.Copies, cmp.Or(least.Copies, s.Copies))
			least.AtRisk = cmp.Or(least.AtRisk, s.AtRisk)
			least.Deferred = least.Deferred || s.Deferred
		}
		if time.Since(began) < blobs.AtLeast/2 {
			break
		}
	}
	if least.AtRisk != "" {
		m.o.Warn("the files of a new task or schedule have too few copies: " + least.AtRisk)
	}
	return least, nil
}

// share replicates a blob that this or another member has, until its quota is met or no member
// is left to ask. For a task on all members, it also starts sending the blob to those.
func (m *Manager) share(ctx context.Context, id blobs.ID, spec *wire.Spec) (control.Shared, error) {
	defer m.store.Hold(id)()
	c, err := m.cluster(ctx, false)
	if err == nil && countVoters(c.up) < c.majority() {
		c, err = m.cluster(ctx, true) // the proposal would wait for these voters, too
	}
	if err != nil {
		return control.Shared{}, err
	}
	defer m.reportCopying(ctx, id, c.largeCopies()-1)()
	if !m.store.Intact(ctx, id) {
		err := m.search(c, id, func(sources []netip.AddrPort) error { return m.Fetcher.Fetch(ctx, id, sources) })
		if away, ok := errors.AsType[*Away](err); ok {
			return control.Shared{}, core.Faultf(core.CodeUnheard, "%v", away).WithCause(core.CauseDown).
				WithHint("try again when those members are back, or submit the task again with its files")
		}
		if err != nil {
			return control.Shared{}, core.Faultf(core.CodeUnheard, "this member does not have the files %v: %v", id, err).WithHint("send them first")
		}
	}
	size, _ := m.store.Size(id) // if it has just gone, no copy succeeds
	mayDefer := control.DefersCopies(ctx) && c.features >= core.FeaturesLateCopies
	if mayDefer && isDeferrable(spec, size) && m.store.Last(id) == nil {
		return control.Shared{Copies: 1, Deferred: true}, nil
	}
	defer m.deferred.hurry(id)()
	m.sendAhead(id, c.aheadOf(id, size, spec))
	m.copier.setCluster(c)
	placed, err := m.copier.Place(ctx, c.placeFor(id, size, spec))
	if err == nil && placed.Copies == 0 {
		err = core.Faultf(core.CodeIO, "the files %v were damaged on this member's disk: %s", id, placed.Why).WithHint("send them again")
	}
	return control.Shared{Copies: placed.Copies, AtRisk: placed.Why}, err
}

// placeFor returns the request for the first copies of a task's blob.
func (c cluster) placeFor(id blobs.ID, size int64, spec *wire.Spec) copies.Place {
	place := copies.Place{File: copies.File{Key: copies.Key(id), Size: size}}
	if i := slices.IndexFunc(c.up, func(p Peer) bool { return p.isCalled(spec.On) }); i >= 0 {
		place.Prefer = c.up[i].ID
	}
	if others := c.selectedBy(spec); len(others) > 0 && len(spec.Among)+len(spec.Where) > 0 {
		place.Prefer = others[0].ID
	}
	return place
}

// blobMover implements Mover for the blobs that open tasks and schedules need.
type blobMover struct {
	*Manager
	searches chan struct{} // a semaphore
}

// IsEmpty implements Mover.
func (m blobMover) IsEmpty() bool { return m.store.Empty() }

// Move implements Mover.
func (m blobMover) Move(ctx context.Context, e copies.Effect) copies.Event {
	switch e := e.(type) {
	case copies.List:
		return m.list(ctx)
	case copies.Ask:
		return m.ask(ctx, e)
	case copies.Send:
		return m.send(ctx, e)
	case copies.Search:
		return m.find(ctx, e)
	case copies.Missing:
		m.o.Lost(m.store.Path(blobs.ID(e.Key)))
	}
	return nil
}

// list lists the blobs that are needed, and verifies those here that may have changed.
func (m blobMover) list(ctx context.Context) (listed copies.Listed) {
	if m.IsEmpty() && !m.votes(ctx) {
		return listed // the question would go to the leader
	}
	open, err := ask[tasks.BlobsView](ctx, m.Manager, tasks.GetBlobs{})
	if err != nil {
		return copies.Listed{Why: err.Error()}
	}
	for key := range open.Wanted {
		var id blobs.ID
		copy(id[:], key)
		size, here := m.store.Size(id)
		intact := here && (m.store.Checked(id) || m.store.Verify(ctx, id))
		listed.Files = append(listed.Files, copies.File{Key: copies.Key(id), Size: size, Absent: !intact, Damaged: here && !intact})
	}
	for _, id := range *cmp.Or(m.passing.Load(), new([]blobs.ID)) {
		size, here := m.store.Size(id)
		if here && !open.Wanted[string(id[:])] {
			listed.Files = append(listed.Files, copies.File{Key: copies.Key(id), Size: size})
		}
	}
	return listed
}

// ask asks a member which of some blobs it has, or is fetching for an attempt.
func (m blobMover) ask(ctx context.Context, e copies.Ask) copies.Answered {
	p, err := m.copier.Peer(e.To)
	if err != nil {
		return copies.Answered{ID: e.ID, Why: err.Error()}
	}
	has := make([]bool, len(e.Keys))
	for i, key := range e.Keys {
		ctx, cancel := context.WithTimeout(ctx, askLimit)
		has[i], err = m.Fetcher.IsAt(m.contextFor(ctx, p), blobs.ID(key), p.Addr)
		cancel()
		if err != nil {
			return copies.Answered{ID: e.ID, Why: err.Error()}
		}
	}
	return copies.Answered{ID: e.ID, Has: has}
}

func (m blobMover) send(ctx context.Context, e copies.Send) copies.Sent {
	id := blobs.ID(e.Key)
	if e.Rival || m.deferred.pause(id) > 0 {
		ctx = blobs.Aside(ctx)
	}
	ctx = blobs.WithProgress(ctx, func(bytes int64, yielding bool) {
		m.copier.Tell(copies.Progress{ID: e.ID, Bytes: bytes, Yielding: yielding})
	})
	p, err := m.copier.Peer(e.To)
	if err != nil {
		return copies.Sent{ID: e.ID, Outcome: copies.Refused, Why: err.Error()}
	}
	err = m.keep(ctx, id, p)
	if err == nil {
		return copies.Sent{ID: e.ID}
	}
	if context.Cause(ctx) == errAborted {
		ctx, cancel := context.WithTimeout(m.o.Context, askLimit)
		defer cancel()
		_ = m.Fetcher.Abandon(ctx, id, p.Addr) // or else the member deletes the part after an hour
	}
	sent := copies.Sent{ID: e.ID, Outcome: copies.Refused, Why: err.Error()}
	if _, silent := errors.AsType[net.Error](err); silent && !p.self {
		sent.Outcome = copies.Failed
	}
	if !m.store.Has(id) { // sending it has shown that it is damaged
		sent.Outcome = copies.Gone
	}
	return sent
}

func (m blobMover) find(ctx context.Context, e copies.Search) copies.Searched {
	m.searches <- struct{}{}
	defer func() { <-m.searches }()
	id, get := blobs.ID(e.Key), m.Fetcher.Locate
	if e.Fetch {
		get = m.Fetcher.Fetch
	}
	c, err := m.cluster(ctx, false)
	if err == nil {
		err = m.search(c, id, func(sources []netip.AddrPort) error { return get(ctx, id, sources) })
	}
	absent, ok := errors.AsType[*blobs.Absent](err)
	return copies.Searched{Key: e.Key, Found: err == nil, Denied: ok && absent.Sure}
}

// keep returns when a peer has a blob of this member on disk.
func (m *Manager) keep(ctx context.Context, id blobs.ID, p Peer) error {
	switch {
	case !p.self:
		return m.Fetcher.Keep(m.contextFor(ctx, p), id, p.Addr)
	case m.store.Intact(ctx, id):
		return m.store.Last(id)
	}
	return fs.ErrNotExist
}

// HasBlobs reports whether any files that were sent with tasks are on this machine.
func (m *Manager) HasBlobs() bool { return !m.store.Empty() }

// PassOn copies the files of open tasks and schedules to other members before this one leaves. It also
// copies the blobs in ended, which are needed to fetch the results of ended tasks or to retry them. It
// fails if some are still only here. The caller calls stay if the member does not leave after all.
func (m *Manager) PassOn(ctx context.Context, ended ...blobs.ID) (stay func(), err error) {
	if m.store.Empty() || m.o.Worker {
		return func() {}, nil
	}
	defer m.deferred.hurryAll()()
	m.passing.Store(&ended)
	defer m.passing.CompareAndSwap(&ended, nil)
	released, stay, err := m.copier.Release(ctx, true)
	if err != nil {
		released.Why = "the hand-over has not finished"
	}
	if released.Why == "" {
		return stay, nil
	}
	return stay, core.Faultf(core.CodeNo, "files that were sent with tasks or schedules are only on this machine: %s", released.Why).
		WithHint("it stays in the cluster; try again later, or give the files up with hb leave --force")
}
