package spares

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/bundle"
)

func TestLinesThatOnlyReadCostOneCopyAndTheKeptOne(t *testing.T) {
	sent := sharedFolder(t)
	onEachFileSystem(t, func(t *testing.T, dir string) {
		m := newMachine(t, dir)
		for f := core.Fence(1); f <= 10; f++ {
			describe(t, m.prepare(m.element(f, sent), sent))
			m.end(f)
		}
		for _, name := range sharedNames() {
			if name != "data/twin" {
				m.wantWritten(name, 2)
			}
		}
		if links := statOf(t, m.prepare(m.element(11, sent), sent)+"/model").Nlink; links != 1 {
			t.Errorf("a running line's file has %d links, want 1", links)
		}
	})
}

func TestACopyThatIsStillOpenIsNotUsedAgain(t *testing.T) {
	for _, how := range []string{"descriptor", "mapping"} {
		t.Run(how, func(t *testing.T) {
			m := newMachine(t, t.TempDir())
			sent := bundleOf(t, large())
			m.run(sent, 1, 2)
			path := m.prepare(m.element(3, sent), sent) + "/model"
			f, err := os.Open(path)
			check(t, err)
			defer f.Close()
			if how == "mapping" {
				page, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ, unix.MAP_SHARED)
				check(t, err, f.Close())
				defer func() { check(t, unix.Munmap(page)) }()
			}
			inode := statOf(t, path).Ino
			m.end(3)
			m.run(sent, 4)
			m.wantWritten("model", 3)
			if stat := statOf(t, path); stat.Ino != inode || stat.Nlink != 1 {
				t.Errorf("the line's file is inode %d with %d links, want %d with 1", stat.Ino, stat.Nlink, inode)
			}
		})
	}
}

func TestASpareThatWasOpenedIsNotUsed(t *testing.T) {
	m := newMachine(t, t.TempDir())
	sent := bundleOf(t, large())
	m.run(sent, 1, 2)
	entries, err := os.ReadDir(m.dir)
	check(t, err)
	f, err := os.Open(m.dir + "/" + entries[0].Name())
	check(t, err)
	defer f.Close()
	m.run(sent, 3)
	m.wantWritten("model", 3)
}

func TestAnOpenDuringALeaseIsSeenAndEndsNoProcess(t *testing.T) {
	m := newMachine(t, t.TempDir())
	path := m.work + "/model"
	writeFile(t, path, large())
	f, err := os.Open(path)
	check(t, err)
	defer f.Close()
	check(t, setLease(f, unix.F_WRLCK))
	_, err = openAt(unix.AT_FDCWD, path)
	if err != unix.EWOULDBLOCK || holdsLease(f) {
		t.Errorf("got %v, and the lease is held: %v; want EWOULDBLOCK and a broken lease", err, holdsLease(f))
	}
}

func TestAForgottenAttemptKeepsItsFiles(t *testing.T) {
	m := newMachine(t, t.TempDir())
	sent := bundleOf(t, large())
	m.run(sent, 1, 2)
	path := m.prepare(m.element(3, sent), sent) + "/model"
	m.Forget(3, spawn)
	m.end(3)
	if links := statOf(t, path).Nlink; links != 1 || m.countSpares() != 0 || m.Has(3) {
		t.Errorf("got %d links and %d spares, want 1 and 0", links, m.countSpares())
	}
}

func TestUsersShareNothing(t *testing.T) {
	m := newMachine(t, t.TempDir())
	sent := bundleOf(t, large())
	m.run(sent, 1, 2)
	other := m.element(3, sent)
	other.User = "bob"
	path := m.prepare(other, sent) + "/model"
	m.end(3)
	m.wantWritten("model", 3)
	if links := statOf(t, path).Nlink; links != 1 {
		t.Errorf("the other user's file has %d links, want 1", links)
	}
	if mode := statOf(t, m.dir).Mode & 0o777; mode != 0o700 {
		t.Errorf("the spares' directory has the mode %o, want 700", mode)
	}
}

func TestALineThatFailsToUnpackLosesNoSpare(t *testing.T) {
	m := newMachine(t, t.TempDir())
	sent := sharedFolder(t)
	m.run(sent, 1, 2)
	for i, length := range []int{0, len(sent) / 2, len(sent) - bundle.End} {
		f := core.Fence(3 + i)
		l, err := m.Begin(t.Context(), m.element(f, sent))
		check(t, err)
		if m.unpack(l, sent[:length]) == nil {
			t.Fatalf("a bundle that is cut off after %d bytes was unpacked", length)
		}
		m.Recall(f)
	}
	m.run(sent, 9)
	for _, name := range []string{"model", "data/large", "fixed/large"} {
		m.wantWritten(name, 2)
	}
}

func TestSparesExpireByTheirBundle(t *testing.T) {
	m := newMachine(t, t.TempDir())
	old := bundleOf(t, []byte("old"))
	wanted := bundleOf(t, large())
	m.run(old, 1, 2)
	m.run(wanted, 3, 4)
	remain := m.Expire(func(id string, _ time.Duration) bool { return id == m.element(1, old).Bundle })
	if !remain || m.countSpares() != 1 {
		t.Errorf("got %v and %d spares, want true and 1", remain, m.countSpares())
	}
	remain = m.Expire(func(string, time.Duration) bool { return true })
	if remain || m.countSpares() != 0 || len(m.groups) != 0 {
		t.Errorf("got %v, %d spares and %d groups, want none", remain, m.countSpares(), len(m.groups))
	}
}

// A queue begins elements of a machine with two slots in the background.
type queue struct {
	*machine
	sent     []byte
	admitted chan *Loan
}

func newQueue(t *testing.T) queue {
	return queue{newMachine(t, t.TempDir()), bundleOf(t, large()), make(chan *Loan, 99)}
}

func (q queue) begin(ctx context.Context, fences ...core.Fence) {
	for _, f := range fences {
		a := q.element(f, q.sent)
		a.Slots = 2
		a.Shared = aheadBytes
		go func() {
			l, err := q.Begin(ctx, a)
			if err == nil {
				q.admitted <- l
			} else if !errors.Is(err, context.Canceled) {
				q.t.Error(err)
			}
		}()
		synctest.Wait()
	}
}

// want unpacks the elements that were admitted since the last call, and checks which they are.
func (q queue) want(want ...core.Fence) {
	q.t.Helper()
	var got []core.Fence
	for synctest.Wait(); len(q.admitted) > 0; {
		l := <-q.admitted
		check(q.t, q.unpack(l, q.sent))
		got = append(got, l.attempt.Fence)
	}
	if !slices.Equal(got, want) {
		q.t.Fatalf("admitted %v, want %v", got, want)
	}
}

func TestElementsAheadOfTimeWaitForCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t)
		ctx, cancel := context.WithCancel(t.Context())
		q.begin(t.Context(), 1, 2, 3, 7, 5, 6)
		q.begin(ctx, 4)
		q.want(1, 2, 3)
		cancel()
		q.want()
		q.end(1) // its copy is the kept one
		q.want(5)
		q.end(2)
		q.want(6)
		q.Recall(3)
		q.want(7)
		q.wantWritten("model", 4)
		if q.Has(4) {
			t.Error("the cancelled element is still known")
		}
	})
}

func TestAnElementDoesNotWaitForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t)
		q.begin(t.Context(), 2, 3, 4, 1)
		q.want(2, 3, 4)
		<-time.After(patience)
		q.want(1)
	})
}
