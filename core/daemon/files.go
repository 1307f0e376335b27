package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/files/space"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
	"hb/netutil"
)

const (
	// tendEvery is how often blobs are looked after.
	tendEvery = time.Minute
	// askAgain is after how many times it is made sure that others still have what they kept.
	askAgain = 60
	// upEvery is how often it is looked whether a member is up that is sent something.
	upEvery = 2 * time.Second
	// mostAsked is how many members are asked for a blob, those first to which it belongs.
	mostAsked = 16
	// mostAhead is how many members of a task for all get its files before it is submitted.
	mostAhead = 256
)

// files brings the files of tasks to where they run, and gives others what tasks have left.
type files struct {
	dataDir string
	store   *blobs.Store
	fetcher *blobs.Fetcher
	relay   http.Handler // serves the calls that are tunnels
	ask     func(context.Context, node.Request) <-chan node.Reply
	tell    func(node.Event) bool
	log     func(warn bool, text string)
	ctx     context.Context
	spawn   func(func())
	self    atomic.Pointer[netip.AddrPort] // where other members call this one
	bytes   atomic.Int64                   // that the store takes
	budget  space.Budget
	stalls  stalls
	sweep   func(bytes, inodes int64) error // has old results give way
	// kept returns the blobs of the tasks that have ended and not expired.
	kept func() (map[string]bool, error)

	mu    sync.Mutex
	under map[core.Fence]context.CancelFunc // attempts whose files are on their way
}

func newFiles(dataDir string, d *daemon) *files {
	f := &files{
		dataDir: dataDir, store: blobs.Open(filepath.Join(dataDir, "blobs")), ask: d.Ask, tell: d.queue.tell, log: d.logger.line,
		ctx: d.ctx, spawn: d.group.Go, under: map[core.Fence]context.CancelFunc{},
	}
	f.sweep, f.kept = func(bytes, inodes int64) error { return d.sweeper.makeRoom(bytes, inodes) }, d.keptBlobs
	at := d.place.now
	f.self.Store(&at)
	f.fetcher = blobs.NewFetcher(f.store, func() netip.AddrPort { return *f.self.Load() }, d.network.routes.call)
	f.relay = &netutil.Relay{Guard: d.network.guard, Member: d.memberAt, Ends: d.network.tunnels, Context: d.ctx}
	return f
}

// serve answers other members, until the node ends. Mux has the calls that are not about files.
func (f *files) serve(calls net.Listener, mux *http.ServeMux) {
	mux.Handle("/blobs/", f.fetcher.Handler())
	mux.HandleFunc("GET /left/{fence}", f.giveLeft)
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodConnect {
				f.relay.ServeHTTP(w, r)
				return
			}
			mux.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute,
		ErrorLog: log.New(io.Discard, "", 0), // whoever called says what went wrong
	}
	f.spawn(func() { _ = server.Serve(calls) })
	f.spawn(func() {
		<-f.ctx.Done()
		server.Close()
		f.fetcher.Close()
	})
	f.spawn(f.tend)
}

// member is another member that can be called.
type member struct {
	id core.NodeID
	at netip.AddrPort
}

// others are the members that are up, without this one, those first to which a blob belongs.
// All is false where one that may have it is not up. Holder says whether this one is of
// those that keep it.
func (f *files) others(ctx context.Context, id blobs.ID) (up []member, all, holder bool, err error) {
	reply, ok := <-f.ask(ctx, status.GetMembers{})
	view, is := reply.Body.(status.MembersView)
	if !ok || !is {
		return nil, false, false, core.Faultf(core.CodeBusy, "the node is stopping")
	}
	all = !view.Isolated
	at, ids, self := map[core.NodeID]netip.AddrPort{}, []core.NodeID{}, core.NodeID(0)
	for _, m := range view.Members {
		switch {
		case m.Self:
			f.self.Store(&m.Addr)
			self = m.ID
			ids = append(ids, m.ID)
		case m.Status == core.Alive || m.Status == core.Suspect:
			at[m.ID] = m.Addr
			ids = append(ids, m.ID)
		case m.Status != core.Left:
			all = false
		}
	}
	for place, one := range blobs.Rank(id, ids) {
		if one == self {
			holder = place < blobs.Copies
		} else {
			up = append(up, member{one, at[one]})
		}
	}
	return up, all, holder, nil
}

// brought are the blobs that a task brings along.
func brought(spec *wire.Spec) (ids []blobs.ID) {
	for _, b := range []*wire.Blob{spec.GetFiles(), spec.GetInput(), spec.GetItems()} {
		if len(b.GetId()) == len(blobs.ID{}) {
			ids = append(ids, blobs.ID(b.Id))
		}
	}
	return ids
}

// Keep is control.Files'.
func (d *daemon) Keep(r io.Reader, size int64) (*wire.Blob, error) {
	if err := d.luggage.makeRoom(max(0, size)); err != nil {
		return nil, err
	}
	id, size, err := d.luggage.store.Put(r, size)
	if err != nil {
		return nil, err
	}
	d.luggage.bytes.Add(size) // until tend counts anew
	return &wire.Blob{Id: id[:], Size: uint64(size)}, nil
}

// makeRoom drops what nothing refers to, if the disk has no room for so many more bytes.
func (f *files) makeRoom(bytes int64) error {
	if f.store.Room(bytes) == nil {
		return nil
	}
	if _, err := f.clear(); err != nil {
		return err
	}
	return f.store.Room(bytes)
}

// Share is control.Files'.
func (d *daemon) Share(ctx context.Context, spec *wire.Spec) (copies int, err error) {
	ids := brought(spec)
	for {
		copies = blobs.Copies
		began := time.Now()
		for _, id := range ids {
			n, err := d.luggage.share(ctx, id, spec.All)
			if err != nil {
				return 0, err
			}
			copies = min(copies, n)
		}
		// While the last one was sent, others may have dropped the first as unused.
		if len(ids) < 2 || time.Since(began) < blobs.AtLeast/2 {
			return copies, nil
		}
	}
}

// share has a blob that is here, or at another member, kept by one more member, and returns
// how many have it then. The other that it belongs to gets it meanwhile; and for a task for
// all members, so do they.
func (f *files) share(ctx context.Context, id blobs.ID, all bool) (copies int, err error) {
	defer f.store.Hold(id)()
	others, _, _, err := f.others(ctx, id)
	if err != nil {
		return 0, err
	}
	if !f.store.Has(id) {
		if err := f.fetcher.Fetch(ctx, id, callable(others)); err != nil {
			return 0, core.Faultf(core.CodeUnheard, "this member does not have the files %v: %v", id, err).WithHint("send them first")
		}
	}
	synced := make(chan error, 1)
	f.spawn(func() { synced <- f.store.Last(id) })
	copies, err = f.spread(ctx, id, others, all)
	if failed := <-synced; err == nil && failed != nil && !errors.Is(failed, fs.ErrNotExist) { // else spread has counted without it
		return 0, failed
	}
	return copies, err
}

// spread sends a blob to other members, and returns when enough of them have it on disk.
func (f *files) spread(ctx context.Context, id blobs.ID, others []member, all bool) (copies int, err error) {
	if len(others) == 0 {
		return 1, nil
	}
	first := min(blobs.Copies, len(others))
	if all {
		for _, m := range others[first:min(max(first, mostAhead), len(others))] {
			f.spawn(func() { _ = f.give(m, func(ctx context.Context) error { return f.fetcher.Send(ctx, id, m.at) }) })
		}
	}
	kept := make(chan error, len(others))
	keep := func(m member) {
		f.spawn(func() { kept <- f.keep(id, m) })
	}
	for _, m := range others[:first] {
		keep(m)
	}
	there := 0
	for next, under := first, first; under > 0; {
		select {
		case err := <-kept:
			under--
			if err == nil {
				there++
			}
			// What is here may have turned out damaged on the way.
			if there == blobs.Copies || there > 0 && f.store.Has(id) {
				return blobs.Copies, nil
			}
			if next < min(mostAsked, len(others)) {
				keep(others[next])
				next, under = next+1, under+1
			}
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	if there == 0 && !f.store.Has(id) {
		return 0, core.Faultf(core.CodeIO, "the files %v were damaged on this member's disk", id).WithHint("send them again")
	}
	return 1, nil
}

// keep has another member keep a blob that is here, as long as that is up.
func (f *files) keep(id blobs.ID, m member) error {
	return f.give(m, func(ctx context.Context) error { return f.fetcher.Keep(ctx, id, m.at) })
}

// give does something with a member as long as that is up.
func (f *files) give(m member, do func(context.Context) error) error {
	ctx, cancel := f.whileUp(f.ctx, m)
	defer cancel()
	if err := do(ctx); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// whileUp gives a context that ends when a member is not up any more: one that hangs answers
// nothing, and its kernel keeps the stream open.
func (f *files) whileUp(ctx context.Context, m member) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	f.spawn(func() {
		look := time.NewTicker(upEvery)
		defer look.Stop()
		for {
			select {
			case <-look.C:
				if others, _, _, err := f.others(ctx, blobs.ID{}); err != nil || !slices.Contains(others, m) {
					cancel(fmt.Errorf("%v is no longer up", m.id))
					return
				}
			case <-ctx.Done():
				return
			}
		}
	})
	return ctx, func() { cancel(nil) }
}

func callable(members []member) (at []netip.AddrPort) {
	for _, m := range members[:min(mostAsked, len(members))] {
		at = append(at, m.at)
	}
	return at
}

// tend drops the blobs that nothing refers to, and sees to it that those of this member have
// as many copies as they should.
func (f *files) tend() {
	said := ""
	kept := map[blobs.ID][]core.NodeID{} // by others
	for round := 1; ; round++ {
		if round%askAgain == 0 {
			clear(kept)
		}
		err := f.tendOnce(kept)
		var fault *core.Fault
		if errors.As(err, &fault) && fault.Code == core.CodeNoQuorum {
			err = nil // the node says so itself
		}
		if err != nil && f.ctx.Err() == nil && err.Error() != said {
			said = err.Error()
			f.log(true, "this node cannot delete old files of tasks: "+said)
		}
		select {
		case <-time.After(tendEvery):
		case <-f.ctx.Done():
			return
		}
	}
}

func (f *files) tendOnce(kept map[blobs.ID][]core.NodeID) error {
	if f.store.Empty() {
		return nil
	}
	wanted, err := f.clear()
	if err != nil {
		return err
	}
	maps.DeleteFunc(kept, func(id blobs.ID, _ []core.NodeID) bool { return !slices.Contains(wanted, id) })
	for _, id := range wanted {
		others, _, holder, err := f.others(f.ctx, id)
		if err != nil {
			return err
		}
		need := blobs.Copies
		if holder && f.store.Last(id) == nil {
			need--
		}
		for _, m := range others[:min(need, len(others))] {
			if !slices.Contains(kept[id], m.id) && f.keep(id, m) == nil {
				kept[id] = append(kept[id], m.id)
			}
		}
	}
	return nil
}

// clear drops the blobs that nothing refers to, and returns those here that something does.
func (f *files) clear() ([]blobs.ID, error) {
	reply, ok := <-f.ask(f.ctx, tasks.GetBlobs{})
	if fault, is := reply.Body.(*core.Fault); is {
		return nil, fault
	}
	view, is := reply.Body.(tasks.BlobsView)
	if !ok || !is {
		return nil, errors.New("the node is stopping")
	}
	wanted := func(id blobs.ID) bool { return view.Wanted[string(id[:])] }
	kept, err := f.kept()
	if err != nil {
		return nil, err
	}
	here, bytes, err := f.store.ClearKeeping(wanted, func(id blobs.ID) bool { return kept[string(id[:])] }, time.Now())
	f.bytes.Store(bytes)
	return slices.DeleteFunc(here, func(id blobs.ID) bool { return !wanted(id) }), err
}

// Stored is control.Files'.
func (d *daemon) Stored() control.Stored {
	return control.Stored{Bytes: d.luggage.bytes.Load(), Arriving: d.luggage.store.Arriving()}
}

// moved are the bytes that went each way.
func (f *files) moved() map[string]uint64 {
	in, out := f.fetcher.Moved()
	return map[string]uint64{"in": uint64(in), "out": uint64(out)}
}
