package ledger

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file keeps the workers of one pool from using up a limit that the whole cluster has.
//
// A limit is first come, first served, so a pool that is alone can have all of it. Once it is
// reached, every other pool may still fill its own share, and the members may fill half of the
// queue. The total can thus exceed the limit, but only by the shares of the pools that an
// administrator has created. What workers add to the records of tasks is in trim.go.

const (
	// freeOfferBytes is how much of each worker's offer does not count against its pool.
	freeOfferBytes = 1 << 10
	// maxPoolOfferBytes limits the rest of a pool's offers while there is another pool.
	maxPoolOfferBytes = 64 << 20
)

// The resources of which a pool can use up its share.
const (
	ShareQueue   = "queue"
	ShareRecords = "records"
	ShareOffers  = "offers"
	ShareWorkers = "workers"

	// Each member has these of its own, and the ledger knows nothing of their use.
	ShareConnections = "connections"
	ShareFrames      = "frames"
	ShareJoins       = "joins"
	ShareJournal     = "journal"
)

// Pools is a ledger's view of what each pool holds.
type Pools struct{ Of *State }

// poolUsage is what the pools hold. It is derived from the records and rows, so it is no part of a
// snapshot. No map has an entry for a pool that holds nothing.
type poolUsage struct {
	queue  map[string]account // by QueueOf; the members have the key ""
	offers map[string]int     // bytes beyond freeOfferBytes
	excess map[string]int     // see addition.excess
	large  map[*entry]bool    // the records that have an excess
}

func newPoolUsage() poolUsage {
	return poolUsage{queue: map[string]account{}, offers: map[string]int{}, excess: map[string]int{}, large: map[*entry]bool{}}
}

// addTo changes the sum of a pool, and removes a sum of zero.
func addTo(sums map[string]int, pool string, n int) {
	sums[pool] += n
	if sums[pool] == 0 {
		delete(sums, pool)
	}
}

// QueueOf returns the pool against whose share of the queue a task counts, or "" for the members.
func QueueOf(t *wire.Task) string { return cmp.Or(t.Origin, t.Spec.GetPool()) }

// countOpen adds tasks to those that a pool has open.
func (u *poolUsage) countOpen(pool string, a account) {
	sum := u.queue[pool].plus(a)
	if sum == (account{}) {
		delete(u.queue, pool)
		return
	}
	u.queue[pool] = sum
}

// countOffer replaces the offer of the row old, which may be nil, with that of m.
func (u *poolUsage) countOffer(old, m *wire.Agreed) {
	if directory.IsWorker(m) && old.GetOffer() != m.Offer {
		addTo(u.offers, m.Row.Pool, countedBytes(m.Offer)-countedBytes(old.GetOffer()))
	}
}

func countedBytes(o *wire.Offer) int { return max(0, proto.Size(o)-freeOfferBytes) }

// divisor returns which part of a limit is the share of a pool: one for each pool that uses the
// resource, and one for the members. The members' own part is half, however many pools there are.
func divisor[V any](users map[string]V, pool string) int {
	if pool == "" {
		return 2
	}
	parts := len(users)
	for _, name := range []string{"", pool} {
		if _, counted := users[name]; !counted {
			parts++
		}
	}
	return parts
}

func (p Pools) enforced() bool { return p.Of.features >= core.FeaturesPoolShares }

// hasRoom reports whether a pool's share of the queue takes so many more tasks, of a user who
// already has own.
func (p Pools) hasRoom(pool string, t tier, own account, tasks int) bool {
	s := p.Of
	held, parts := s.tasks.pools.queue[pool], divisor(s.tasks.pools.queue, pool)
	return p.enforced() &&
		t.admits(s.bounds.open/parts, held.open+tasks, own.open+tasks) &&
		t.admits(s.bounds.openBytes/parts, s.queueBytes(held)+1, s.queueBytes(own)+1)
}

// origins returns, by name, the pools of the workers that a command is about.
func (p Pools) origins(o *Outcome) map[string]string {
	if !p.enforced() || len(p.Of.schedules) == 0 || len(p.Of.directory.WorkerIDs()) == 0 {
		return nil
	}
	rows := slices.Clone(o.Members)
	for _, id := range o.Command.GetMemberDown().GetIds() { // a deferred loss changes no row of o.Members
		rows = append(rows, p.Of.directory.Find(core.NodeID(id)))
	}
	pools := map[string]string{}
	for _, m := range rows {
		if directory.IsWorker(m) {
			pools[m.Row.Name] = m.Row.Pool
		}
	}
	return pools
}

// workerCounts returns how many workers each pool has, and their sum. It returns nothing while the
// cluster is far from its limit, so that a join need not count them.
func (p Pools) workerCounts() (counts map[string]int, total int) {
	if p.Of.authority.CountAdmitted() < p.Of.bounds.workers {
		return nil, 0
	}
	counts = p.Of.authority.WorkersByPool()
	for _, n := range counts { // sums are the same in any order
		total += n
	}
	return counts, total
}

// admitsWorker reports whether a pool may have another worker.
func (p Pools) admitsWorker(pool string) bool {
	counts, total := p.workerCounts()
	limit := p.Of.bounds.workers
	return total < limit || p.enforced() && counts[pool] < limit/divisor(counts, pool)
}

// checkOffer refuses a worker's new offer if it is larger than the last one, its pool's offers would
// exceed their share, and the cluster has another pool.
func (p Pools) checkOffer(m *wire.Agreed, o *wire.Offer) *wire.Verdict {
	pool, growth := m.Row.Pool, countedBytes(o)-countedBytes(m.Offer)
	fits := growth <= 0 || p.Of.tasks.pools.offers[pool]+growth <= p.Of.bounds.offerBytes
	if !p.enforced() || pool == "" || fits || p.isAlone(pool) {
		return nil
	}
	return refuse(core.CodeBusy, "the workers of the pool %s already define %d bytes of tasks, and the limit is %d", pool, p.Of.tasks.pools.offers[pool], p.Of.bounds.offerBytes)
}

// isAlone reports whether all workers are in one pool.
func (p Pools) isAlone(pool string) bool {
	return !slices.ContainsFunc(p.Of.directory.WorkerIDs(), func(id core.NodeID) bool {
		m := p.Of.directory.Find(id)
		return m.State != directory.Left && m.Row.Pool != pool
	})
}

// A FullShare says that a pool has used up its share of a resource.
type FullShare struct {
	Pool     string
	Resource string // one of the Share constants
	Text     string // a sentence for people
}

// Full returns the shares that are used up, sorted by resource and pool.
func (p Pools) Full() (list []FullShare) {
	s, u := p.Of, &p.Of.tasks.pools
	add := func(pool, resource, format string, args ...any) {
		list = append(list, FullShare{pool, resource, "the pool " + pool + " has used up its share of " + fmt.Sprintf(format, args...)})
	}
	for _, pool := range slices.Sorted(maps.Keys(u.offers)) {
		if p.enforced() && u.offers[pool]+MaxOfferBytes > s.bounds.offerBytes && !p.isAlone(pool) {
			add(pool, ShareOffers, "task definitions, with %d bytes", u.offers[pool])
		}
	}
	for _, pool := range slices.Sorted(maps.Keys(u.queue)) {
		held, parts := u.queue[pool], divisor(u.queue, pool)
		overShare := held.open >= s.bounds.open/parts || s.queueBytes(held) >= s.bounds.openBytes/parts
		if pool != "" && overShare && s.QueueFull() {
			add(pool, ShareQueue, "the queue, with %d open tasks", held.open)
		}
	}
	for _, pool := range slices.Sorted(maps.Keys(u.excess)) {
		if u.excess[pool] >= p.budget()/10*9 { // trimming holds it just below the budget
			add(pool, ShareRecords, "the records of tasks, with %d bytes of attempts", u.excess[pool])
		}
	}
	counts, total := p.workerCounts()
	for _, pool := range slices.Sorted(maps.Keys(counts)) {
		if total >= s.bounds.workers && counts[pool] >= s.bounds.workers/divisor(counts, pool) {
			add(pool, ShareWorkers, "workers, with %d", counts[pool])
		}
	}
	return list
}

// check returns an error unless the usage agrees with the records and rows.
func (p Pools) check() error {
	want, got := newPoolUsage(), &p.Of.tasks.pools
	for _, m := range p.Of.directory.Workers() {
		want.countOffer(nil, m)
	}
	for e := range p.Of.tasks.all.each() {
		if e.past != nil && !e.isElement() {
			continue
		}
		fresh := &entry{task: e.task, size: e.size}
		want.countAddition(fresh, e.record())
		if e.task != nil {
			want.countOpen(QueueOf(e.task), fresh.held(1))
		}
	}
	sameSums := maps.Equal(got.queue, want.queue) && maps.Equal(got.offers, want.offers) && maps.Equal(got.excess, want.excess)
	if !sameSums || len(got.large) != len(want.large) {
		return fmt.Errorf("the index says that the pools hold %v, the records and rows say %v", *got, want)
	}
	return nil
}
