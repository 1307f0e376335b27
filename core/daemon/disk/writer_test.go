package disk

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/store"
	"hb/core/daemon/service/servicetest"
	"hb/core/node"
	"hb/core/wire"
	"hb/netutil/nettest"
)

// fakeDisk notes what it is asked; its gate holds up a sync.
type fakeDisk struct {
	mu   sync.Mutex
	did  []string
	gate chan struct{} // each sync takes one; nil: syncs pass
	in   chan struct{} // told at the start of a sync
	fail map[string]error
}

func (f *fakeDisk) note(what string, n int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.did = append(f.did, fmt.Sprintf("%s %d", what, n))
	err := f.fail[what]
	if errors.Is(err, store.ErrFull) {
		delete(f.fail, what) // there is room the next time
	}
	return err
}

func (f *fakeDisk) Write(r []*wire.Record) error { return f.note("write", len(r)) }
func (f *fakeDisk) Sync() error {
	if f.gate != nil {
		f.in <- struct{}{}
		<-f.gate
	}
	return f.note("sync", 0)
}
func (f *fakeDisk) WriteJournal(r []*wire.Record) error { return f.note("journal", len(r)) }
func (f *fakeDisk) SyncJournal() error                  { return f.note("sync journal", 0) }
func (f *fakeDisk) SaveSnapshot(s *raftpb.Snapshot, keep uint64, replace bool) error {
	return f.note("snapshot", int(s.GetMetadata().GetIndex()))
}
func (f *fakeDisk) SaveDraft(*store.Draft, uint64) error {
	return f.note("draft", 0)
}
func (f *fakeDisk) SaveIdentity(*wire.Identity) error                 { return f.note("identity", 0) }
func (f *fakeDisk) SetAside() error                                   { return f.note("aside", 0) }
func (f *fakeDisk) Prepare() error                                    { return store.ErrFull }
func (f *fakeDisk) Audit() error                                      { return nil }
func (f *fakeDisk) Rewrite(*raftpb.SnapshotMetadata, wire.Body) error { return f.note("rewrite", 0) }
func (f *fakeDisk) Close() error                                      { return nil }

// startWriter runs a Writer whose first batch is queued.
func startWriter(t *testing.T, f Store, queued ...node.Effect) (*Writer, <-chan node.Event, func()) {
	env, told := servicetest.NewEnv(t, nil)
	w := NewWriter(env, Options{Store: f, Written: env.Tell})
	w.retry = time.Nanosecond
	for _, effect := range queued {
		w.Put(effect)
	}
	ended := make(chan struct{})
	go func() { defer close(ended); w.Run() }()
	return w, told, func() {
		w.queue.Close()
		select {
		case <-ended:
		case <-time.After(nettest.Timeout):
			t.Fatal("the writer did not end")
		}
	}
}

func entries(n int) []*wire.Record {
	out := make([]*wire.Record, n)
	for i := range out {
		out[i] = &wire.Record{Body: &wire.Record_Entry{Entry: []byte("x")}}
	}
	return out
}

func TestQueuedWritesShareOneSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeDisk{gate: make(chan struct{}), in: make(chan struct{})}
		w, told, end := startWriter(t, f)
		w.queue.Put(node.Append{Seq: 1, Records: entries(1)})
		nettest.Await(t, f.in, "the first sync")
		for seq := uint64(2); seq <= 101; seq++ {
			w.queue.Put(node.Append{Seq: seq, Records: entries(2)})
		}
		f.gate <- struct{}{}
		if ev := servicetest.AwaitEvent[node.Synced](t, told); ev.Seq != 1 {
			t.Fatalf("first came %+v", ev)
		}
		nettest.Await(t, f.in, "the second sync")
		f.gate <- struct{}{}
		if ev := servicetest.AwaitEvent[node.Synced](t, told); ev.Seq != 101 {
			t.Fatalf("then came %+v", ev)
		}
		end()
		if want := []string{"write 1", "sync 0", "write 200", "sync 0"}; !reflect.DeepEqual(f.did, want) {
			t.Fatalf("the disk was asked for %q, want %q", f.did, want)
		}
	})
}

// rendezvousDisk is a disk whose log is synced only while its journal is, too.
type rendezvousDisk struct {
	fakeDisk
	journal chan struct{}
}

func (m *rendezvousDisk) Sync() error { <-m.journal; return m.fakeDisk.Sync() }
func (m *rendezvousDisk) SyncJournal() error {
	m.journal <- struct{}{}
	return m.fakeDisk.SyncJournal()
}

func TestTheLogAndTheJournalAreSyncedAtTheSameTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &rendezvousDisk{journal: make(chan struct{})}
		_, told, end := startWriter(t, m, node.Journal{Seq: 1, Records: entries(1)}, node.Append{Seq: 1, Records: entries(1)})
		synced, journaled := false, false
		for !synced || !journaled {
			switch ev := nettest.Await(t, told, "both").(type) {
			case node.Synced:
				synced = true
			case node.Journaled:
				journaled = true
			default:
				t.Fatalf("there came %+v", ev)
			}
		}
		end()
	})
}

func TestAFrameIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeDisk{}
		big := []*wire.Record{{Body: &wire.Record_Entry{Entry: make([]byte, 3<<20)}}}
		var queued []node.Effect
		for seq := uint64(1); seq <= 9; seq++ {
			queued = append(queued, node.Append{Seq: seq, Records: big})
		}
		_, told, end := startWriter(t, f, queued...)
		for servicetest.AwaitEvent[node.Synced](t, told).Seq != 9 {
		}
		end()
		if want := []string{"write 3", "sync 0", "write 3", "sync 0", "write 3", "sync 0"}; !reflect.DeepEqual(f.did, want) {
			t.Fatalf("the disk was asked for %q, want %q", f.did, want)
		}
	})
}

// A snapshot of the node's own comes to the writer when it is encoded; meanwhile
// one from a peer, or the end, may have come.
func TestAnOwnSnapshotThatWasOvertakenIsNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeDisk{}
		w, told, end := startWriter(t, f)
		own := ledger.New(core.ClusterID{1}, "test").Version()
		files, err := store.OS(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if err := files.MkdirAll("snap"); err != nil {
			t.Fatal(err)
		}
		draft := func(index uint64) draftedSnapshot {
			d, err := store.NewDraft(files, &raftpb.SnapshotMetadata{Index: &index, Term: &index}, own)
			if err != nil {
				t.Fatal(err)
			}
			return draftedSnapshot{node.SaveSnapshot{Index: index, Ledger: own}, d}
		}
		w.queue.Put(draft(5))
		w.queue.Put(node.SaveSnapshot{Index: 9, Body: []byte("of a peer"), Replace: true})
		w.queue.Put(draft(7))
		w.queue.Put(node.SaveSnapshot{Index: 11, Ledger: own}) // the draft did not fit
		w.queue.Put(node.SetAside{})
		w.queue.Put(draft(13))
		for _, want := range []node.SnapshotSaved{{Index: 5}, {Index: 9}, {Index: 11}} {
			if ev := nettest.Await(t, told, "an event"); !reflect.DeepEqual(ev, node.Event(want)) {
				t.Fatalf("got %+v, want %+v", ev, want)
			}
		}
		end()
		if len(told) > 0 {
			t.Fatalf("then came %+v", <-told)
		}
		if left, err := files.List("snap"); err != nil || len(left) != 1 {
			t.Fatalf("of the drafts are left %q (%v), not that of 5 alone", left, err)
		}
	})
}

func TestSnapshotsAndIdentityKeepTheirPlaceAmongAppends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeDisk{}
		_, told, end := startWriter(t, f,
			node.Append{Seq: 1, Records: entries(1)},
			node.Journal{Seq: 1, Records: entries(3)},
			node.Append{Seq: 2, Records: entries(1)},
			node.SaveSnapshot{Index: 7},
			node.SaveIdentity{Identity: &wire.Identity{}},
			node.Append{Seq: 3, Records: entries(5)},
			node.SetAside{},
		)
		want := []node.Event{
			node.Synced{Seq: 2}, node.Journaled{Seq: 1}, node.SnapshotSaved{Index: 7}, node.IdentitySaved{}, node.Synced{Seq: 3},
		}
		var got []node.Event
		for range want {
			got = append(got, nettest.Await(t, told, "an event"))
		}
		if _, is := got[0].(node.Journaled); is { // the first two are synced side by side
			got[0], got[1] = got[1], got[0]
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("told %+v, want %+v", got, want)
		}
		end()
		slices.Sort(f.did[2:4])
		did := []string{"write 2", "journal 3", "sync 0", "sync journal 0", "snapshot 0", "identity 0", "write 5", "sync 0", "aside 0"}
		if !reflect.DeepEqual(f.did, did) {
			t.Fatalf("the disk was asked for %q, want %q", f.did, did)
		}
	})
}

func TestADiskThatFailsIsReportedAndNotUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("input/output error")
		for _, what := range []string{"write", "sync", "journal", "sync journal", "snapshot", "identity", "aside"} {
			f := &fakeDisk{fail: map[string]error{what: broken}}
			_, told, end := startWriter(t, f,
				node.Append{Seq: 1, Records: entries(1)}, node.Journal{Seq: 1, Records: entries(1)},
				node.SaveSnapshot{Index: 7}, node.SaveIdentity{Identity: &wire.Identity{}}, node.SetAside{}, node.Append{Seq: 2, Records: entries(1)},
			)
			if ev := servicetest.AwaitEvent[node.DiskFailed](t, told); ev.Err != broken {
				t.Fatalf("%s: %+v", what, ev)
			}
			end()
			failed := slices.IndexFunc(f.did, func(did string) bool { return strings.TrimRight(did, " 0123456789") == what })
			if after := f.did[failed+1:]; len(after) > 1 || len(after) == 1 && after[0][:4] != "sync" { // that of the other file was under way
				t.Fatalf("after %s failed the disk was asked for %q", what, after)
			}
		}
	})
}

func TestAFullDiskIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeDisk{fail: map[string]error{"write": fmt.Errorf("segment 3: %w", store.ErrFull)}}
		w, told, end := startWriter(t, f)
		w.queue.Put(node.Append{Seq: 1, Records: entries(1)})
		if ev := servicetest.AwaitEvent[node.Synced](t, told); ev.Seq != 1 {
			t.Fatalf("got %+v", ev)
		}
		end()
		if want := []string{"write 1", "write 1", "sync 0"}; !reflect.DeepEqual(f.did, want) {
			t.Fatalf("the disk was asked for %q, want %q", f.did, want)
		}
	})
}

func TestNothingIsConfirmedDuringARepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, told, end := startWriter(t, &fakeDisk{fail: map[string]error{"sync": store.Altered("the log was deleted")}})
		defer end()
		w.fetch, w.record = func() {}, func(string) {}
		w.queue.Put(node.Append{Seq: 1, Records: entries(1)})
		w.queue.Put(node.SaveIdentity{Identity: &wire.Identity{}})
		if synctest.Wait(); len(told) > 0 {
			t.Fatalf("confirmed %+v before the repair", <-told)
		}
		w.queue.Put(rewrite{SnapshotView: node.SnapshotView{Ledger: ledger.New(core.ClusterID{1}, "test").Version()}})
		servicetest.AwaitEvent[node.Synced](t, told)
		servicetest.AwaitEvent[node.IdentitySaved](t, told)
	})
}
