package taskfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/node/tasks"
	"hb/core/wire"
)

const (
	// minCopies is the least number of copies of any blob, unless the cluster has only one member.
	minCopies = 2
	// maxAhead is how many members get the files of a task for all members before it is submitted.
	maxAhead = 256
	// handOverLimit is how long HandOver delays a member that leaves.
	handOverLimit = 3 * time.Second
)

// A quota is how many members must have a blob, and how many of them must be voters.
type quota struct{ copies, voters int }

func (c cluster) majority() int { return c.voters/2 + 1 }

// largeCopies returns one more than the number of voters that may fail.
func (c cluster) largeCopies() int { return max(minCopies, c.voters-c.majority()+1) }

// quota returns the quota for a blob of the given size.
func (c cluster) quota(size int64) quota {
	if size <= blobs.MaxSmall {
		return quota{min(minCopies, c.members), c.majority()}
	}
	return quota{min(c.largeCopies(), c.members), 0}
}

// check returns an error unless the holders of a blob meet the quota.
func (q quota) check(holders []Peer) error {
	if n := countVoters(holders); n < q.voters {
		return fmt.Errorf("they are on %d of the voters, and a majority is %d", n, q.voters)
	}
	if len(holders) < q.copies {
		return fmt.Errorf("they are on %d of the members instead of %d", len(holders), q.copies)
	}
	return nil
}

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
			least = control.Shared{Copies: min(s.Copies, cmp.Or(least.Copies, s.Copies)), AtRisk: cmp.Or(least.AtRisk, s.AtRisk)}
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
// is left to ask. For a task on all members, it also starts sending the blob to each of them.
func (m *Manager) share(ctx context.Context, id blobs.ID, spec *wire.Spec) (control.Shared, error) {
	defer m.store.Hold(id)()
	c, err := m.cluster(ctx, false)
	if err == nil && countVoters(c.up) < c.majority() {
		c, err = m.cluster(ctx, true) // the proposal would wait for these voters, too
	}
	if err != nil {
		return control.Shared{}, err
	}
	sources, _ := c.sources(id)
	if !m.store.Intact(ctx, id) {
		if err := m.Fetcher.Fetch(ctx, id, sources); err != nil {
			return control.Shared{}, core.Faultf(core.CodeUnheard, "this member does not have the files %v: %v", id, err).WithHint("send them first")
		}
	}
	size, _ := m.store.Size(id) // if it has just gone, no copy succeeds
	q := c.quota(size)
	// At least two are asked, so that one slow member does not hold up the task.
	targets, spares := rank(id, withoutSelf(c.up), max(minCopies, q.copies-1), q.voters > 0)
	// The member that will run the task needs the blob anyway, so it takes one of the copies.
	if i := slices.IndexFunc(spares, func(p Peer) bool { return p.isCalled(spec.On) }); i >= 0 && q.voters == 0 {
		last, runner := len(targets)-1, spares[i]
		spares = slices.Concat(targets[last:], spares[:i], spares[i+1:])
		targets[last] = runner
	}
	if spec.All {
		for _, p := range spares[:min(maxAhead, len(spares))] {
			m.o.Spawn(func() { _ = m.Call(p, func(ctx context.Context) error { return m.Fetcher.Send(ctx, id, p.Addr) }) })
		}
	}
	targets = append(targets, c.up[slices.IndexFunc(c.up, func(p Peer) bool { return p.self })])
	holders, failed := m.copyTo(ctx, id, targets, spares, nil, func(holders []Peer) bool { return q.check(holders) == nil })
	switch short := q.check(holders); {
	case short == nil:
		return control.Shared{Copies: len(holders)}, nil
	case ctx.Err() != nil:
		return control.Shared{}, ctx.Err()
	case len(holders) == 0:
		return control.Shared{}, core.Faultf(core.CodeIO, "the files %v were damaged on this member's disk: %v", id, failed).WithHint("send them again")
	default:
		return control.Shared{Copies: len(holders), AtRisk: explain(short, failed).Error()}, nil
	}
}

// explain adds to a missed quota the error of a copy that failed.
func explain(short, failed error) error {
	if failed == nil {
		return fmt.Errorf("%w; the others are down", short)
	}
	return fmt.Errorf("%w; %v", short, failed)
}

// copyTo copies a blob to all targets at once, and to the next spare for each that fails. It
// trusts the confirmed peers to have it. It returns the peers that have it on disk, and the first
// error, as soon as enough reports true; the other copies then go on in the background.
func (m *Manager) copyTo(ctx context.Context, id blobs.ID, targets, spares, confirmed []Peer, enough func([]Peer) bool) (holders []Peer, failed error) {
	type result struct {
		peer Peer
		err  error
	}
	spares = spares[:min(maxAsked, len(spares))]
	results := make(chan result, len(targets)+len(spares))
	start := func(p Peer) {
		if slices.Contains(confirmed, p) {
			results <- result{p, nil}
			return
		}
		m.o.Spawn(func() { results <- result{p, m.keep(id, p)} })
	}
	for _, p := range targets {
		start(p)
	}
	for pending := len(targets); pending > 0 && !enough(holders); pending-- {
		select {
		case r := <-results:
			failed = cmp.Or(failed, r.err)
			if r.err == nil {
				holders = append(holders, r.peer)
			} else if len(spares) > 0 {
				start(spares[0])
				spares, pending = spares[1:], pending+1
			}
		case <-ctx.Done():
			return holders, ctx.Err()
		}
		if !m.store.Has(id) { // sending it has shown that it is damaged
			holders = withoutSelf(holders)
		}
	}
	return holders, failed
}

// keep returns when a peer has a blob of this member on disk.
func (m *Manager) keep(id blobs.ID, p Peer) error {
	switch {
	case !p.self:
		return m.Call(p, func(ctx context.Context) error { return m.Fetcher.Keep(ctx, id, p.Addr) })
	case m.store.Intact(m.o.Context, id):
		return m.store.Last(id)
	}
	return fs.ErrNotExist
}

// repair copies the local blobs that open tasks and schedules need to the members that should
// have them, the smallest first. It skips the copies in confirmed, and updates that map.
func (m *Manager) repair(ctx context.Context, c cluster, confirmed map[blobs.ID][]Peer) (err error) {
	open, err := ask[tasks.BlobsView](ctx, m, tasks.GetBlobs{})
	if err != nil {
		return err
	}
	maps.DeleteFunc(confirmed, func(id blobs.ID, _ []Peer) bool { return !open.Wanted[string(id[:])] })
	sizes := map[blobs.ID]int64{}
	for key := range open.Wanted {
		var id blobs.ID
		copy(id[:], key)
		m.audit(ctx, c, id, confirmed)
		if size, ok := m.store.Size(id); ok {
			sizes[id] = size
		}
	}
	for _, id := range bySize(sizes) {
		q := c.quota(sizes[id])
		targets, spares := rank(id, c.up, q.copies, q.voters > 0)
		holders, failed := m.copyTo(ctx, id, targets, spares, confirmed[id], func([]Peer) bool { return false })
		if ctx.Err() != nil {
			return ctx.Err()
		}
		confirmed[id] = holders
		if m.store.Has(id) { // a peer that has failed must not cost a timeout for each further blob
			c.up = slices.DeleteFunc(slices.Clone(c.up), func(p Peer) bool { return slices.Contains(targets, p) && !slices.Contains(holders, p) })
		}
		if short := q.check(holders); short != nil && failed != nil && err == nil {
			err = fmt.Errorf("the files %v have too few copies: %w", id, explain(short, failed))
		}
	}
	return err
}

// audit verifies this member's copy of a blob if it may have changed, and fetches it again if it
// is damaged or deleted. A blob that no member has is reported by one that had it, or else by one
// of the voters, which looks for it whenever confirmed does not have it.
func (m *Manager) audit(ctx context.Context, c cluster, id blobs.ID, confirmed map[blobs.ID][]Peer) {
	_, here := m.store.Size(id)
	if here && (m.store.Checked(id) || m.store.Verify(ctx, id)) {
		return
	}
	holders, seen := confirmed[id]
	find := m.Fetcher.Fetch
	if !here && !slices.ContainsFunc(holders, func(p Peer) bool { return p.self }) {
		if seen || !c.answersFor(id) {
			return
		}
		find = m.Fetcher.Locate
	}
	err := m.search(ctx, c, id, func(sources []netip.AddrPort) error { return find(ctx, id, sources) })
	if absent, ok := errors.AsType[*blobs.Absent](err); ok {
		if !absent.Sure {
			return // a member that could not be asked may have it; look again next time
		}
		m.o.Lost(m.store.Path(id))
	}
	confirmed[id] = nil
}

// answersFor reports whether this member is the first voter for a blob.
func (c cluster) answersFor(id blobs.ID) bool {
	first, _ := rank(id, slices.DeleteFunc(slices.Clone(c.up), func(p Peer) bool { return !p.voter }), 1, false)
	return len(first) > 0 && first[0].self
}

// bySize returns the IDs of some blobs, the smallest first.
func bySize(sizes map[blobs.ID]int64) []blobs.ID {
	return slices.SortedFunc(maps.Keys(sizes), func(a, b blobs.ID) int {
		return cmp.Or(cmp.Compare(sizes[a], sizes[b]), slices.Compare(a[:], b[:]))
	})
}

// HandOver implements control.Replicas.
func (m *Manager) HandOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverLimit)
	defer cancel()
	c, err := m.cluster(ctx, false)
	if err != nil || m.store.Empty() || m.o.Worker {
		return
	}
	others := withoutSelf(c.up)
	c = cluster{up: others, members: c.members - 1, voters: c.voters - countVoters(c.up) + countVoters(others)}
	if err := m.repair(ctx, c, map[blobs.ID][]Peer{}); err != nil {
		m.o.Warn("this node could not copy all files of tasks to other members before it leaves: " + err.Error())
	}
}
