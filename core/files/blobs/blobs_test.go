package blobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/files/transfer"
	"hb/netutil/nettest"
)

func someBytes(seed uint64, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(b)
	return b
}

func mustPut(t *testing.T, s *Store, b []byte) ID {
	t.Helper()
	id, size, err := s.Put(bytes.NewReader(b), -1)
	if err != nil || size != int64(len(b)) {
		t.Fatalf("%d of %d bytes: %v", size, len(b), err)
	}
	return id
}

// holds reports whether a store gives back just these bytes.
func holds(s *Store, id ID, want []byte) error {
	r, err := s.Read(id)
	if err != nil {
		return err
	}
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("%d bytes instead of %d: %v", len(got), len(want), err)
	}
	return nil
}

func TestWhatIsPutIsReadAgainAndNamedByItsContents(t *testing.T) {
	s, names := Open(t.TempDir()+"/blobs"), map[ID]bool{}
	for _, size := range []int{0, 1, PieceSize - 1, PieceSize, PieceSize + 1, 3*PieceSize + 7} {
		b := someBytes(1, size)
		id := mustPut(t, s, b)
		if names[id] || mustPut(t, s, b) != id {
			t.Errorf("%d bytes have the name of others, or two", size)
		}
		names[id] = true
		if err := holds(s, id, b); err != nil {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
	if _, err := s.Read(ID{1}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a blob that nobody put: %v", err)
	}
	broken := errors.New("the client is gone")
	if _, _, err := s.Put(io.MultiReader(bytes.NewReader(someBytes(2, PieceSize)), failing{broken}), -1); !errors.Is(err, broken) {
		t.Errorf("of half a blob it says %v", err)
	}
	if files, _ := os.ReadDir(s.dir); len(files) != 2*len(names) {
		t.Errorf("%d files of %d blobs", len(files), len(names))
	}
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

func TestADamagedBlobIsNotReadButFetchedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, b := newLab(t, 2), someBytes(3, 2*PieceSize)
		id := mustPut(t, l.members[0].store, b)
		s := l.members[1].store
		path, flipped := s.Path(id), slices.Clone(b)
		flipped[PieceSize+5] ^= 1
		for _, c := range []struct {
			name   string
			damage func() error
			seen   func() error
		}{
			{"a task reads a flipped bit", func() error { return os.WriteFile(path, flipped, 0o600) }, func() error { return holds(s, id, b) }},
			{"another member asks for it", func() error { return os.WriteFile(path, flipped, 0o600) }, func() error {
				_, err := s.piece(id, 1, make([]byte, PieceSize), nil)
				return err
			}},
			{"the file is cut", func() error { return os.Truncate(path, PieceSize) }, func() error { return holds(s, id, b) }},
			{"it and its sums are damaged", func() error {
				return errors.Join(os.WriteFile(path+sumsOf, []byte("x"), 0o600), os.WriteFile(path, flipped, 0o600))
			}, func() error { return holds(Open(s.dir), id, b) }},
			{"it is cut, and its sums are gone", func() error { return errors.Join(os.Remove(path+sumsOf), os.Truncate(path, PieceSize)) }, func() error { return holds(Open(s.dir), id, b) }},
		} {
			if err := l.fetch(1, id, 0); err != nil {
				t.Fatalf("%s: it is not fetched: %v", c.name, err)
			}
			if err := holds(s, id, b); err != nil {
				t.Fatalf("%s: it is not whole before: %v", c.name, err)
			}
			if err := c.damage(); err != nil {
				t.Fatal(err)
			}
			if c.seen() == nil {
				t.Errorf("%s: nobody notices", c.name)
			}
			if s.Has(id) {
				t.Errorf("%s: it still counts as here", c.name)
			}
		}
	})
}

func TestBlobsThatNothingRefersToAreDropped(t *testing.T) {
	s := Open(t.TempDir())
	wanted, old, fresh := mustPut(t, s, []byte("wanted")), mustPut(t, s, []byte("old")), mustPut(t, s, []byte("fresh"))
	long := time.Now().Add(-2 * Unused)
	for _, path := range []string{s.Path(wanted), s.Path(wanted) + sumsOf, s.Path(old), s.Path(old) + sumsOf, s.Path(fresh) + sumsOf} {
		os.Chtimes(path, long, long)
	}
	half := s.Path(ID{9}) + partOf
	os.WriteFile(half, []byte("half"), 0o600)
	os.Chtimes(half, long, time.Now().Add(-2*halfDone))
	here, bytes, err := s.Clear(func(id ID) bool { return id == wanted }, time.Now())
	if err != nil || len(here) != 2 || !slices.Contains(here, wanted) || !slices.Contains(here, fresh) || bytes != int64(len("wanted")+len("fresh")) {
		t.Errorf("%d bytes of %v, %v", bytes, here, err)
	}
	if files, _ := os.ReadDir(s.dir); len(files) != 4 {
		t.Errorf("there are still %v", files)
	}
	release := s.Hold(fresh)
	if here, _, err = s.Clear(func(id ID) bool { return id == wanted }, time.Now().Add(2*Unused)); err != nil || !slices.Contains(here, fresh) {
		t.Errorf("what is being sent to others is dropped: %v, %v", here, err)
	}
	release()
	// The task of the first has run for days, and ends.
	if here, _, err = s.Clear(func(ID) bool { return false }, time.Now()); err != nil || !slices.Contains(here, wanted) {
		t.Errorf("what a task has just ended with cannot be had for the next: %v, %v", here, err)
	}
}

// On a nearly full disk a minute is enough for something to look unused: what somebody still
// writes, or another member sends, is not.
func TestWhatIsOnItsWayIsNotDroppedAsUnused(t *testing.T) {
	s, b, later := Open(t.TempDir()), someBytes(8, 2*PieceSize), time.Now().Add(2*Unused)
	none := func(ID) bool { return false }
	clear := func() {
		if _, _, err := s.Clear(none, later); err != nil {
			t.Error(err)
		}
	}
	id, _, err := s.Put(io.MultiReader(bytes.NewReader(b[:PieceSize]), meanwhile(clear), bytes.NewReader(b[PieceSize:])), -1)
	if err != nil || holds(s, id, b) != nil {
		t.Fatalf("after a look at the store: %v, %v", err, holds(s, id, b))
	}
	all, err := s.sumsOf(id)
	if err != nil {
		t.Fatal(err)
	}
	to := Open(t.TempDir())
	a := newArrival(all, to.disk)
	to.begin(id, a)
	if err := errors.Join(a.open(context.Background(), to, id), a.add(0, b[:PieceSize])); err != nil {
		t.Fatal(err)
	}
	if _, _, err := to.Clear(none, later); err != nil {
		t.Fatal(err)
	}
	if err := to.finish(id, a, a.add(1, b[PieceSize:])); err != nil || holds(to, id, b) != nil {
		t.Errorf("of what arrives: %v, %v", err, holds(to, id, b))
	}
}

// meanwhile does something when it is read, and gives nothing.
type meanwhile func()

func (m meanwhile) Read([]byte) (int, error) {
	m()
	return 0, io.EOF
}

// Whoever gives a big blob does not read all its sums again for each piece.
func TestTheSumsOfABlobAreReadOnceForAllItsPieces(t *testing.T) {
	s, b := Open(t.TempDir()), someBytes(9, 3*PieceSize)
	id := mustPut(t, s, b)
	if _, err := s.piece(id, 0, make([]byte, PieceSize), nil); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(s.Path(id) + sumsOf); err != nil {
		t.Fatal(err)
	}
	if got, err := s.piece(id, 2, make([]byte, PieceSize), nil); err != nil || !bytes.Equal(got, b[2*PieceSize:]) {
		t.Errorf("the next piece is not given without reading them: %v", err)
	}
	for n := range mostRecent + 2 {
		id := mustPut(t, s, []byte{byte(n)})
		if err := holds(s, id, []byte{byte(n)}); err != nil {
			t.Fatal(err)
		}
	}
	if len(s.recent) > mostRecent {
		t.Errorf("the sums of %d blobs are kept in memory", len(s.recent))
	}
}

// lab is a number of members that are connected in memory. It must be used within synctest.Test.
type lab struct {
	members   []*labMember
	listeners []*nettest.MemoryListener // by port, from 1
	// cut says whether a stream between two members breaks now.
	cut func(from int, to netip.AddrPort) bool
}

type labMember struct {
	*Fetcher
	at netip.AddrPort
}

func newLab(t *testing.T, n int) *lab {
	l := &lab{cut: func(int, netip.AddrPort) bool { return false }}
	for i := range n {
		m := &labMember{}
		m.Fetcher = NewFetcher(Open(t.TempDir()), func() netip.AddrPort { return m.at }, func(_ context.Context, to netip.AddrPort) (net.Conn, error) {
			conn, err := l.listeners[to.Port()-1].Dial()
			if err != nil {
				return nil, err
			}
			return &frail{Conn: conn, cut: func() bool { return l.cut(i, to) }}, nil
		})
		t.Cleanup(m.Close)
		m.at = l.serve(t, m.Handler())
		l.members = append(l.members, m)
	}
	return l
}

// serve gives a handler an address that the members can dial.
func (l *lab) serve(t *testing.T, h http.Handler) netip.AddrPort {
	listener, server := nettest.ListenInMemory(), &http.Server{Handler: h}
	transfer.Compress(server)
	go func() { _ = server.Serve(listener) }() // until Close
	t.Cleanup(func() {
		synctest.Wait() // for dials that are no longer needed
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	l.listeners = append(l.listeners, listener)
	return nettest.Loopback(uint16(len(l.listeners)))
}

// frail is a connection that may break at any read.
type frail struct {
	net.Conn
	cut func() bool
}

func (f *frail) Read(b []byte) (int, error) {
	if f.cut() {
		f.Close()
		return 0, errors.New("cut")
	}
	return f.Conn.Read(b)
}

// fetch has a member fetch a blob from others.
func (l *lab) fetch(to int, id ID, from ...int) error {
	var sources []netip.AddrPort
	for _, i := range from {
		sources = append(sources, l.members[i].at)
	}
	return l.members[to].Fetch(context.Background(), id, sources)
}

// Streams break all the time, and members are asked again until they have all.
func TestWhateverBreaksNoMemberEverHasAWrongByte(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 5
		for seed := range uint64(4) {
			l, b := newLab(t, members), someBytes(seed, int(20+seed)*PieceSize+int(seed))
			var mu sync.Mutex
			chance := rand.New(rand.NewPCG(seed, 5))
			l.cut = func(int, netip.AddrPort) bool {
				mu.Lock()
				defer mu.Unlock()
				return chance.IntN(60) == 0
			}
			id := mustPut(t, l.members[0].store, b)
			var group sync.WaitGroup
			for i := 1; i < members; i++ {
				group.Go(func() {
					for try := 0; ; try++ {
						err := l.fetch(i, id, 0, (i+1)%members)
						if err == nil {
							break
						}
						if here := l.members[i].store.Has(id); here || try == 1000 {
							t.Errorf("seed %d, member %d, try %d: %v, and yet it counts as here: %v", seed, i, try, err, here)
							return
						}
					}
					if err := holds(l.members[i].store, id, b); err != nil {
						t.Errorf("seed %d, member %d: %v", seed, i, err)
					}
				})
			}
			group.Wait()
		}
	})
}

func TestATransferGoesOnWithWhatIsThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 30 * PieceSize
		l, b := newLab(t, 2), someBytes(6, size)
		id := mustPut(t, l.members[0].store, b)
		all, err := l.members[0].store.sumsOf(id)
		if err != nil {
			t.Fatal(err)
		}
		half := slices.Clone(b[:size/2])
		half[3*PieceSize] ^= 1 // one piece of it is wrong
		to := l.members[1].store
		if err := os.WriteFile(to.Path(id)+partOf, half, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := l.fetch(1, id, 0); err != nil {
			t.Fatal(err)
		}
		if err := holds(to, id, b); err != nil {
			t.Error(err)
		}
		if came, _ := l.members[1].Moved(); came != size/2+PieceSize {
			t.Errorf("%d bytes came, of %d in %d pieces that were missing", came, size, pieces(all.size))
		}
	})
}

// A member that has the sums and then fails, as one does that loses its power, is not waited
// for at each piece.
func TestAMemberThatFailsIsNotAskedForEachPiece(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 50 * PieceSize
		l, b := newLab(t, 2), someBytes(10, size)
		id := mustPut(t, l.members[0].store, b)
		var asked atomic.Int64
		handler := l.members[0].Handler()
		failing := l.serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/blobs/"+id.String() {
				asked.Add(1)
				panic(http.ErrAbortHandler)
			}
			handler.ServeHTTP(w, r)
		}))
		from := []netip.AddrPort{failing, l.members[0].at}
		if err := l.members[1].Fetch(context.Background(), id, from); err != nil {
			t.Fatal(err)
		}
		if n := asked.Load(); n == 0 || n > 2*workers { // net/http asks once more itself
			t.Errorf("it was asked %d times for %d pieces", n, size/PieceSize)
		}
	})
}

func TestAMemberKeepsWhatItIsAskedTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, b := newLab(t, 2), someBytes(7, 3*PieceSize)
		id := mustPut(t, l.members[0].store, b)
		if err := l.members[0].Keep(context.Background(), id, l.members[1].at); err != nil {
			t.Fatal(err)
		}
		if err := holds(l.members[1].store, id, b); err != nil {
			t.Error(err)
		}
		if err := l.members[0].Keep(context.Background(), ID{1}, l.members[1].at); err == nil {
			t.Error("what nobody has is kept")
		}
		absent := (*Absent)(nil)
		if err := l.fetch(1, ID{1}, 0); !errors.As(err, &absent) {
			t.Errorf("of what nobody has it says %v", err)
		}
	})
}

func TestEachIsSentToSomebodyWhoAskedBefore(t *testing.T) {
	at := func(n int) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(n)}), 7117)
	}
	c := newCrowd(1)
	if _, sent := c.ask(0, at(1)); sent {
		t.Fatal("the first is sent away")
	}
	for n := 2; n < 40; n++ {
		if to, sent := c.ask(0, at(n)); !sent || to.Addr().As4()[3] >= byte(n) {
			t.Fatalf("asker %d is sent to %v, %v", n, to, sent)
		}
	}
	if most := slices.MaxFunc(c.members, func(a, b helper) int { return a.sent - b.sent }); most.sent > 2 {
		t.Errorf("%v serves %d others", most.at, most.sent)
	}
	if _, sent := c.ask(0, at(5)); sent {
		t.Error("who was sent on in vain is sent on again")
	}
	c.silent(at(1))
	for n := 50; n < 90; n++ {
		if to, _ := c.ask(0, at(n)); to == at(1) {
			t.Error("others are sent to a member that did not answer")
		}
	}
	if _, sent := c.ask(0, at(60)); sent {
		t.Error("who asks twice is sent on")
	}
}

func TestABlobBelongsToTheSameMembersWhoeverIsThere(t *testing.T) {
	var members []core.NodeID
	for n := range core.NodeID(20) {
		members = append(members, n+1)
	}
	first := map[core.NodeID]int{}
	for n := range 400 {
		id := ID{byte(n), byte(n >> 8)}
		ranked := Rank(id, members)
		first[ranked[0]]++
		without := slices.DeleteFunc(slices.Clone(members), func(m core.NodeID) bool { return m == ranked[0] })
		if again := Rank(id, without); !slices.Equal(again, ranked[1:]) {
			t.Fatalf("without %v the others have another order", ranked[0])
		}
	}
	for _, m := range members {
		if first[m] < 5 || first[m] > 45 {
			t.Errorf("%v is first for %d of 400 blobs", m, first[m])
		}
	}
}
