package handover

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/service/servicetest"
	"hb/core/daemon/taskfiles"
	"hb/core/files/blobs"
	"hb/core/files/space"
	"hb/core/files/transfer"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/tasks/workdir"
	"hb/core/wire"
	"hb/netutil/nettest"
)

// A fixture is a cluster of three voters and a worker, whose services talk plain HTTP in memory.
// Tests must use it within synctest.Test.
type fixture struct {
	testing.TB
	members   []*machine
	worker    *machine
	records   atomic.Pointer[[]*wire.Task]
	schedules []*wire.Schedule
	report    atomic.Pointer[wire.CopyReport] // the last
	workerRow atomic.Pointer[wire.Agreed]
	sent      atomic.Int64 // the bytes of all requests to members
}

type machine struct {
	*Service
	id       core.NodeID
	addr     netip.AddrPort
	events   <-chan node.Event
	listener *nettest.MemoryListener

	down      atomic.Bool
	left      atomic.Bool
	row       atomic.Pointer[wire.Agreed] // of a member
	free      atomic.Int64                // bytes on its disk
	intercept atomic.Pointer[func(w http.ResponseWriter, r *http.Request, next http.Handler)]
}

// diskSize is the size of each disk. The log's reserve is then 50 MiB.
const diskSize = 1000 << 20

func newFixture(t testing.TB) *fixture {
	f := newIdleFixture(t)
	for _, m := range append(f.members[:3:3], f.worker) {
		m.env.Go(m.files.Run)
	}
	return f
}

// newIdleFixture returns a fixture whose machines answer, but repair nothing.
func newIdleFixture(t testing.TB) *fixture {
	f := &fixture{TB: t}
	for id := range core.NodeID(3) {
		f.members = append(f.members, f.newMachine(id+1, false))
	}
	f.worker = f.newMachine(9, true)
	f.worker.down.Store(true) // members cannot call it
	f.records.Store(new([]*wire.Task))
	return f
}

func (f *fixture) newMachine(id core.NodeID, worker bool) *machine {
	m, dir := &machine{id: id, listener: nettest.ListenInMemory()}, f.TempDir()
	m.addr = nettest.Loopback(uint16(id))
	env, events := servicetest.NewEnv(f.TB, func(q node.Request) any { return f.answer(m, q) })
	files := taskfiles.New(taskfiles.Options{
		DataDir: dir, Store: blobs.Open(filepath.Join(dir, "blobs")), Worker: worker, Ask: env.Ask, Spawn: env.Go, Context: env.Context,
		DialWorker: func(context.Context, core.NodeID) (net.Conn, error) { return f.worker.listener.Dial() },
		Dial:       f.dial,
	})
	f.Cleanup(files.Fetcher.Close)
	m.free.Store(diskSize)
	store := OpenStore(dir)
	store.usage = func(string) (space.Usage, error) {
		store.mu.Lock()
		defer store.mu.Unlock()
		free := m.free.Load()
		for _, held := range store.held {
			free -= held.Bytes
		}
		return space.Usage{Total: space.Amount{Bytes: diskSize}, Free: space.Amount{Bytes: free, Inodes: space.Unlimited}}, nil
	}
	m.Service, m.events = New(env, Options{DataDir: dir, Worker: worker, Store: store, Files: files}), events

	mux := http.NewServeMux()
	m.Routes(mux)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("task") {
			r.URL.RawQuery = "pool=spot" // as the hub does
		}
		if intercept := m.intercept.Load(); intercept != nil {
			(*intercept)(w, r, mux)
			return
		}
		mux.ServeHTTP(w, r)
	})}
	transfer.Compress(server)
	go func() { _ = server.Serve(m.listener) }() // until Close
	f.Cleanup(func() {
		_ = server.Close()
		<-time.After(time.Second) // net/http lingers after a body that it has not read
	})
	return m
}

// dial connects to the machine at an address.
func (f *fixture) dial(_ context.Context, to netip.AddrPort) (net.Conn, error) {
	for _, m := range append(f.members[:3:3], f.worker) {
		if m.addr == to {
			conn, err := m.listener.Dial()
			if err != nil {
				return nil, err
			}
			return countingConn{conn, &f.sent}, nil
		}
	}
	return nil, syscall.ECONNREFUSED
}

// answer stands in for the node of a machine.
func (f *fixture) answer(self *machine, q node.Request) any {
	switch q := q.(type) {
	case tasks.List:
		return f.page(q.Query)
	case tasks.GetRetention:
		return tasks.RetentionView{Schedules: f.schedules}
	case status.Get:
		var view status.View
		view.Features.Cluster = core.FeaturesNow
		return view
	case tasks.GetCopyNotes:
		return tasks.CopyNotes{}
	case tasks.ReportCopies:
		f.report.Store(q.Report)
	case status.GetMembers:
		var view status.MembersView
		for _, m := range append(f.members[:3:3], f.worker) {
			v := status.MemberView{ID: m.id, Name: fmt.Sprint("m", uint64(m.id)), Addr: m.addr, Self: m == self, Role: "voter", Status: core.Alive}
			v.Record = m.row.Load()
			if m == f.worker {
				v.Role, v.Pool = "worker", "spot"
				v.Record = f.workerRow.Load()
			}
			if m.down.Load() && m != self {
				v.Status = core.Dead
			}
			if m.left.Load() {
				v.Status = core.Left
			}
			if len(q.Of) == 0 && (m != f.worker || m == self) || len(q.Of) > 0 && q.Of[0] == m.id {
				view.Members = append(view.Members, v)
			}
		}
		return view
	}
	return nil
}

// page returns a page of the records.
func (f *fixture) page(q ledger.Query) tasks.ListView {
	rest := (*f.records.Load())[q.After.Order:]
	n := min(len(rest), q.Limit)
	return tasks.ListView{Tasks: slices.Clone(rest[:n]), More: n < len(rest), Next: ledger.Cursor{Order: q.After.Order + uint64(n)}}
}

// setDown marks members as down or up, and makes all machines see that at once.
func (f *fixture) setDown(down bool, members ...*machine) {
	for _, m := range members {
		m.down.Store(down)
	}
	for _, m := range append(f.members[:3:3], f.worker) {
		m.mu.Lock()
		m.rosterAt = time.Time{}
		m.mu.Unlock()
	}
}

// onRequest puts a function in front of the handlers of all members.
func (f *fixture) onRequest(intercept func(w http.ResponseWriter, r *http.Request, next http.Handler)) {
	for _, m := range f.members {
		m.intercept.Store(&intercept)
	}
}

func (f *fixture) writeFile(path string, data []byte) {
	f.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)); err != nil {
		f.Fatal(err)
	}
}

// record returns a record of a spool.
func record(stream uint32, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, stream<<24|uint32(len(data))), data...)
}

func (f *fixture) spoolPath(fence core.Fence) string {
	return filepath.Join(f.worker.dataDir, "spool", fence.String())
}

// leave puts files into the directory of an attempt on the worker, and returns its grant.
func (f *fixture) leave(fence core.Fence, files map[string][]byte, fetch ...string) *wire.Grant {
	f.Helper()
	for name, data := range files {
		f.writeFile(filepath.Join(workdir.Path(f.worker.dataDir, fence), name), data)
	}
	spec := &wire.Spec{Files: &wire.Blob{}, Fetch: &wire.FetchPlan{Paths: fetch}}
	return &wire.Grant{Task: bytes.Repeat([]byte{byte(fence)}, 16), Fence: uint64(fence), Spec: spec}
}

// handOver has the worker send an attempt's results, and returns the task as the log would have it.
func (f *fixture) handOver(g *wire.Grant) *wire.Task {
	f.Helper()
	f.worker.Send(g)
	return f.awaitSent(g)
}

func (f *fixture) awaitSent(g *wire.Grant) *wire.Task {
	f.Helper()
	sent := servicetest.AwaitEvent[node.ResultsSent](f.TB.(*testing.T), f.worker.events)
	result := &wire.Result{Copies: sent.Copies, NotCopied: sent.Why}
	task := &wire.Task{
		Id: g.Task, Spec: g.Spec, Result: result, Status: ledger.Succeeded, EndedNanos: time.Now().UnixNano(),
		Attempts: []*wire.Attempt{{Fence: g.Fence, Node: uint64(f.worker.id), Pool: "spot", Result: result}},
	}
	f.records.Store(new(append(slices.Clone(*f.records.Load()), task)))
	return task
}

// holders returns the members that have a copy, and those that have none.
func (f *fixture) holders(fence core.Fence) (with, without []*machine) {
	for _, m := range f.members {
		if _, err := m.store.find(fence); err == nil {
			with = append(with, m)
		} else {
			without = append(without, m)
		}
	}
	return with, without
}

// fetch returns the regular files and the warning that a member gives for a query.
func (f *fixture) fetch(m *machine, t *wire.Task, q control.FileQuery) (files map[string]string, warning string, err error) {
	q.Skip = true
	body, err := m.Left(f.Context(), t, q)
	if err != nil {
		return nil, "", err
	}
	defer func() { _ = body.Close() }()
	files = map[string]string{}
	err = bundle.Walk(body, func(e *bundle.Entry) error {
		warning += e.Warning
		if e.Name == "" || !e.Mode.IsRegular() {
			return nil
		}
		var data bytes.Buffer
		err := e.Print(&data)
		files[e.Name] = data.String()
		return err
	})
	return files, warning, err
}

// swallow reads a request, and never answers it.
func swallow(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

// drain has a member release a machine, and returns the results that are still only there.
func (f *fixture) drain(by, m *machine) api.ResultSet {
	f.Helper()
	sole, stay, err := by.Release(f.Context(), control.Release{Machine: m.id})
	if err != nil {
		f.Fatal(err)
	}
	stay()
	return sole
}

// setFree sets the free bytes of all members.
func (f *fixture) setFree(bytes int64) {
	for _, m := range f.members {
		m.free.Store(bytes)
	}
}

// restarted returns a Service on the worker's data directory that does not run.
func (f *fixture) restarted(id core.NodeID) *Service {
	files := taskfiles.New(taskfiles.Options{Worker: true})
	return New(f.worker.env, Options{DataDir: f.worker.dataDir, ID: id, Worker: true, Files: files})
}

// A countingConn counts the bytes that are written to it.
type countingConn struct {
	net.Conn
	written *atomic.Int64
}

func (c countingConn) Write(b []byte) (int, error) {
	c.written.Add(int64(len(b)))
	return c.Conn.Write(b)
}

// put stores an archive as a request would.
func (s *Store) put(a arrival, r io.Reader) error {
	w, err := s.create(a)
	if err != nil {
		return err
	}
	defer w.close()
	return w.fill(r)
}
