package daemon

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"sync"
	"time"

	"hb/core"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/taskfiles"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
	"hb/netutil/stream"
)

// giveBackAfter is how long an attempt whose files did not arrive stays here. If it were given back
// at once, this member would be free, and so draw the next attempt, which would fare no better.
const giveBackAfter = 3 * time.Second

// files prepares attempts in the background, and reports the outcome to the node.
type files struct {
	*taskfiles.Manager
	dataDir string
	fetcher *blobs.Fetcher
	relay   http.Handler // serves the calls that are tunnels
	tell    func(node.Event) bool
	log     func(warn bool, text string)
	ctx     context.Context
	spawn   func(func())
	stalls  stalls
	sweep   func(bytes, inodes int64) error // evicts old results

	preparing sync.Map // the context.CancelFunc of each attempt that is being prepared, by core.Fence
}

func newFiles(dataDir string, d *daemon) *files {
	store := blobs.Open(filepath.Join(dataDir, "blobs"))
	store.Damaged = func(path string) {
		d.logger.line(true, path+" is damaged and was deleted; if a task needs it, it is fetched from another member")
	}
	d.Manager = taskfiles.New(taskfiles.Options{
		DataDir: dataDir, Store: store, Addr: d.place.now, Dial: d.network.routes.call,
		Ask: d.Ask, Ended: d.keptBlobs, Warn: func(text string) { d.logger.line(true, text) }, Spawn: d.group.Go, Context: d.ctx,
		Lost: func(path string) {
			text := path + " is damaged or missing, and no member has a copy. hb snapshot save names the schedule or task that needs it: add or submit that again"
			d.logger.line(true, text)
			d.recordDamage(text)
		},
	})
	return &files{
		Manager: d.Manager, dataDir: dataDir, fetcher: d.Fetcher, tell: d.queue.tell, log: d.logger.line, ctx: d.ctx, spawn: d.group.Go,
		relay: &stream.Relay{Guard: d.network.guard, Member: d.memberAt, Ends: d.network.tunnels, Context: d.ctx},
		sweep: func(bytes, inodes int64) error { return d.sweeper.MakeRoom(bytes, inodes) },
	}
}

// serve answers other members until the node ends. Mux has the calls that are not about files.
func (f *files) serve(calls net.Listener, mux *http.ServeMux) {
	f.Routes(mux)
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodConnect {
				f.relay.ServeHTTP(w, r)
				return
			}
			mux.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute,
		ErrorLog: log.New(io.Discard, "", 0), // the caller reports errors
	}
	f.spawn(func() { _ = server.Serve(calls) })
	f.spawn(func() {
		<-f.ctx.Done()
		_ = server.Close()
	})
	f.spawn(f.Run)
}

// bring prepares an attempt for the account that it runs as, unless forget cancels that.
func (f *files) bring(g *wire.Grant, as account) {
	fence := core.Fence(g.Fence)
	attempt := taskfiles.Attempt{Fence: fence, Spec: g.Spec, User: func() *wire.RunnerUser {
		if as.pending != nil {
			return as.pending().credential
		}
		return as.credential
	}}
	ctx, cancel := context.WithCancel(f.ctx)
	f.preparing.Store(fence, cancel)
	f.spawn(func() {
		defer cancel()
		began := time.Now()
		got, pause := f.withRoom(ctx, g, func(ctx context.Context) error { return f.Prepare(ctx, attempt) })
		if got.Why != "" { // some of the files are of no use, and the disk may be full
			_ = runnerd.RemoveWorkDir(f.dataDir, fence)
		}
		if got.Why != "" && !got.Lost {
			select {
			case <-time.After(pause - time.Since(began)):
			case <-ctx.Done():
			}
		}
		if _, wanted := f.preparing.LoadAndDelete(fence); !wanted || ctx.Err() != nil {
			_ = runnerd.RemoveWorkDir(f.dataDir, fence)
			f.ReleaseLine(fence)
			return
		}
		f.tell(got)
	})
}

// outcome returns the event for the result of Prepare.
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

// forget cancels the preparation of an attempt that was given back.
func (f *files) forget(fence core.Fence) {
	if cancel, ok := f.preparing.LoadAndDelete(fence); ok {
		cancel.(context.CancelFunc)()
	}
	f.ReleaseLine(fence)
}

// A member is another member that the history can call.
type member struct {
	id core.NodeID
	at netip.AddrPort
}

// others returns the other members that are up.
func (f *files) others(ctx context.Context, _ blobs.ID) (up []member, _, _ bool, err error) {
	peers, err := f.Peers(ctx)
	for _, p := range peers {
		up = append(up, member{p.ID, p.Addr})
	}
	return up, false, false, err
}

// give calls do with a context that ends when the member is no longer up.
func (f *files) give(m member, do func(context.Context) error) error {
	return f.Call(taskfiles.Peer{ID: m.id, Addr: m.at}, do)
}

// moved returns the bytes that were transferred, by direction.
func (f *files) moved() map[string]uint64 {
	in, out := f.fetcher.Moved()
	return map[string]uint64{"in": uint64(in), "out": uint64(out)}
}
