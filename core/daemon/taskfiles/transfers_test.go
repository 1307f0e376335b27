package taskfiles

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/files/blobs"
	"hb/core/files/copies"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// sites are a cluster's machines, as far as they keep files of tasks: the real thing, on
// links in virtual time and directories of their own.
type sites struct {
	*links
	t      *testing.T
	all    []*site
	wanted map[string]bool // by open tasks
	voters int             // how many of the first machines vote

	ended    map[string]bool // the blobs of ended tasks that have a record
	noQuorum bool
	features core.Features
	taskEnd  chan struct{} // closed when the task ends for which a node waits
}

// site is a machine.
type site struct {
	of     *sites
	id     core.NodeID
	at     netip.AddrPort
	dir    string
	disk   *platter
	starts core.Instance
	lost   atomic.Int32 // how often it has reported a blob as lost
	// isForgotten takes it out of the cluster. The lock of the sites guards it.
	isForgotten bool
	// withholdsPieces is a blob for whose pieces it never answers, although it stays up.
	withholdsPieces atomic.Pointer[blobs.ID]

	plug   *plug    // nil: it has no power
	node   *Manager // what runs there
	cancel context.CancelFunc
	group  *sync.WaitGroup
}

func newSites(t *testing.T, seed uint64, n int) *sites {
	s := &sites{links: newLinks(seed), t: t, wanted: map[string]bool{}, voters: min(n, 3), features: core.FeaturesNow, taskEnd: make(chan struct{})}
	for i := range n {
		at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 7117)
		s.all = append(s.all, &site{of: s, id: core.NodeID(i + 1), at: at, dir: t.TempDir()})
		s.all[i].disk = newPlatter(s.all[i].dir+"/blobs", seed+uint64(i)<<32)
	}
	return s
}

// start gives a machine power, and starts its node.
func (s *site) start() {
	ctx, cancel := context.WithCancel(context.Background())
	s.group = new(sync.WaitGroup)
	plug := s.of.plugIn(s.at)
	m := New(Options{
		DataDir: s.dir, Store: blobs.OpenOn(s.disk.disk(), s.dir+"/blobs"), Addr: s.at, Dial: plug.dial, Ask: s.ask,
		Ended: s.of.endedBlobs, Warn: func(string) {}, Spawn: s.group.Go, Context: ctx,
		Lost: func(string) { s.lost.Add(1) },
	})
	s.of.mu.Lock()
	s.plug, s.node, s.cancel = plug, m, cancel
	s.starts++
	s.of.mu.Unlock()
	mux := http.NewServeMux()
	m.Routes(mux)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isPiece, _ := path.Match(fmt.Sprintf("/blobs/%v/[0-9]*", s.withholdsPieces.Load()), r.URL.Path); isPiece {
			<-r.Context().Done()
			return
		}
		mux.ServeHTTP(w, r)
	})}
	s.group.Go(func() { _ = server.Serve(plug) })
	s.group.Go(func() {
		m.Run()
		_ = server.Close()
	})
}

// stop takes the power away, and returns when nothing runs there any more.
func (s *site) stop() {
	s.of.mu.Lock()
	plug := s.plug
	s.plug = nil
	s.of.mu.Unlock()
	plug.powerOff()
	s.disk.powerOff()
	s.cancel()
	s.group.Wait()
}

// ask answers what a node would.
func (s *site) ask(ctx context.Context, q node.Request) <-chan node.Reply {
	out := make(chan node.Reply, 1)
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	switch q := q.(type) {
	case status.GetMembers:
		view := status.MembersView{Features: s.of.features}
		for _, one := range s.of.all {
			if one.isForgotten || q.Of != nil && !slices.Contains(q.Of, one.id) {
				continue
			}
			believed, role := core.Alive, "member"
			if int(one.id) <= s.of.voters {
				role = "voter"
			}
			if one.plug == nil {
				believed = core.Dead
			}
			view.Members = append(view.Members, status.MemberView{ID: one.id, Name: one.id.String(), Addr: one.at, Status: believed, Self: one == s, Role: role, Instance: one.starts})
		}
		out <- node.Reply{Body: view, Last: true}
	case tasks.Wait:
		go func() {
			select {
			case <-s.of.taskEnd:
				out <- node.Reply{Body: &wire.Task{}, Last: true}
			case <-ctx.Done():
				close(out)
			}
		}()
	case tasks.GetBlobs:
		if s.of.noQuorum {
			out <- node.Reply{Body: core.Faultf(core.CodeNoQuorum, "no quorum"), Last: true}
			break
		}
		wanted := map[string]bool{}
		for id := range s.of.wanted {
			wanted[id] = true
		}
		out <- node.Reply{Body: tasks.BlobsView{Wanted: wanted}, Last: true}
	}
	return out
}

func (s *sites) endedBlobs() (map[string]bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended, nil
}

// want says whether an open task brings a blob.
func (s *sites) want(id blobs.ID, wanted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if wanted {
		s.wanted[string(id[:])] = true
	} else {
		delete(s.wanted, string(id[:]))
	}
}

func noise(seed uint64, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(b)
	return b
}

// The same file on many machines costs little more than one link needs for it once. Links
// are slow here, for the file to be small; only how many pieces it has counts.
func TestAFileIsOnAllMachinesSoonAfterItsSenderHasSentItOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const machines, size = 13, 16 << 20
		s := newSites(t, 1, machines)
		s.rate = 25e6 / 8
		for _, one := range s.all {
			one.start()
			defer one.stop()
		}
		sender := s.all[0].node
		id, _, err := sender.store.Put(bytes.NewReader(noise(1, size)), size)
		if err != nil {
			t.Fatal(err)
		}
		s.want(id, true)
		began := time.Now()
		if shared, err := sender.share(t.Context(), id, &wire.Spec{All: true}); err != nil || shared.Copies != copies.MinCopies {
			t.Fatalf("%d members have it, %v", shared.Copies, err)
		}
		var group sync.WaitGroup
		for i, one := range s.all[1:] {
			group.Go(func() {
				if err := one.node.Prepare(t.Context(), Attempt{Fence: core.Fence(i), Spec: &wire.Spec{Input: &wire.Blob{Id: id[:], Size: size}}}); err != nil {
					t.Error(err)
				}
			})
		}
		group.Wait()
		once := size / s.rate
		if took := time.Since(began).Seconds(); took > 1.6*once {
			t.Errorf("it takes %.1f s, and one link needs %.1f s", took, once)
		}
		if _, sent := sender.Fetcher.Moved(); sent > size*5/4 {
			t.Errorf("its sender has sent %.2f times as much", float64(sent)/size)
		}
	})
}
