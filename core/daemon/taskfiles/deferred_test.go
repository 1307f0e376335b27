package taskfiles

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"hb/core"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/wire"
)

// A batch is a large blob that the last machine has been sent. The times and bytes that the tests
// expect follow from the rate of the links alone.
type batch struct {
	*sites
	origin   *site
	contents []byte
	id       blobs.ID
	spec     *wire.Spec
	task     core.TaskID
}

const (
	batchSize = 16 << 20
	batchRate = 2 << 20
	// batchTime is how long one link needs for a batch.
	batchTime = batchSize / batchRate * time.Second
)

func withBatch(t *testing.T, machines int, test func(*testing.T, *batch)) {
	withSites(t, machines, 3, func(t *testing.T, s *sites) {
		s.rate = batchRate
		b := &batch{sites: s, origin: s.all[machines-1], contents: noise(1, batchSize), task: core.TaskID{1}}
		blob, err := b.origin.node.Keep(bytes.NewReader(b.contents), batchSize)
		if err != nil {
			t.Fatal(err)
		}
		b.id = blobs.ID(blob.Id)
		b.spec = &wire.Spec{Input: blob}
		test(t, b)
	})
}

// run submits the batch as hb run does, and returns the function that detaches the caller.
func (b *batch) run() (detach func()) {
	b.t.Helper()
	began := time.Now()
	shared, err := b.origin.node.Share(control.WithDeferredCopies(b.t.Context()), b.spec)
	if took := time.Since(began); err != nil || !shared.Deferred || took > 0 {
		b.t.Fatalf("Share = %+v, %v after %v; want deferred copies at once", shared, err, took)
	}
	if !b.origin.disk.hasHad(b.id, b.contents) {
		b.t.Fatal("the task is submitted before its only copy is synced")
	}
	b.want(b.id, true)
	b.origin.node.CopyLater(b.task, b.spec)
	return b.origin.node.Follow(b.task.String())
}

// submit submits the batch as hb submit does, and returns how long that took.
func (b *batch) submit() time.Duration {
	b.t.Helper()
	began := time.Now()
	shared, err := b.origin.node.Share(b.t.Context(), b.spec)
	if err != nil || shared.AtRisk != "" || b.copies() != 2 {
		b.t.Fatalf("Share = %+v, %v, with %d copies; want 2", shared, err, b.copies())
	}
	b.want(b.id, true)
	return time.Since(began)
}

func (b *batch) copies() int { return len(holders(b.all, b.id, b.contents)) }

// occupied returns how many machines spend room on the batch, for a whole copy or a part.
func (b *batch) occupied() (n int) {
	for _, one := range b.all {
		_, whole := os.Stat(one.node.store.Path(b.id))
		_, part := os.Stat(one.node.store.Path(b.id) + ".part")
		if whole == nil || part == nil {
			n++
		}
	}
	return n
}

// ranked returns the other machines, first the one that is offered a copy first.
func (b *batch) ranked() (sites []*site) {
	var others []core.NodeID
	for _, one := range b.all[:len(b.all)-1] {
		others = append(others, one.id)
	}
	for _, id := range blobs.Rank(b.id, others) {
		sites = append(sites, b.all[id-1])
	}
	return sites
}

func (b *batch) slowDown(one *site, rate float64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	one.plug.downRate = rate
}

// readLine reads the n-th MiB of the batch on a machine, as the attempt of a line does.
func (b *batch) readLine(on *site, n int) error {
	ctx := b.t.Context()
	c, err := on.node.cluster(ctx, false)
	if err != nil {
		return err
	}
	r, err := on.node.Fetcher.ReadRanges(ctx, b.id, c.sources(b.id), blobs.Range{From: uint64(n) << 20, Size: 1 << 20})
	if err != nil {
		return err
	}
	got, err := io.ReadAll(r)
	if err == nil && !bytes.Equal(got, b.contents[n<<20:][:1<<20]) {
		b.t.Errorf("line %d has wrong bytes", n)
	}
	return errors.Join(err, r.Close())
}

// readLines has the first two machines read 8 lines each, one after the other, and returns how long that took.
func (b *batch) readLines() time.Duration {
	began := time.Now()
	var machines sync.WaitGroup
	for i, on := range b.all[:2] {
		machines.Go(func() {
			for n := range 8 {
				if err := b.readLine(on, 8*i+n); err != nil {
					b.t.Errorf("line %d: %v", 8*i+n, err)
				}
			}
		})
	}
	machines.Wait()
	return time.Since(began)
}

// keepBusy has the first machine read lines without a pause, until stop is called.
func (b *batch) keepBusy() (stop func()) {
	done := make(chan struct{})
	var reader sync.WaitGroup
	reader.Go(func() {
		for n := 0; ; n++ {
			select {
			case <-done:
				return
			default:
			}
			if err := b.readLine(b.ranked()[1], n%16); err != nil {
				b.t.Errorf("line %d: %v", n, err)
			}
		}
	})
	return func() {
		close(done)
		reader.Wait()
	}
}

func TestTheCallersCopyCounts(t *testing.T) {
	for _, machines := range []int{3, 9} {
		withBatch(t, machines, func(t *testing.T, b *batch) {
			if took := b.submit(); took > batchTime*5/4 {
				t.Errorf("%d members: the submit takes %v, and one copy needs %v", machines, took, batchTime)
			}
			pass(2 * time.Hour) // all members count the copies in that time
			if b.copies() != 2 || b.occupied() != 2 {
				t.Errorf("%d members: %d copies, on %d disks; want 2", machines, b.copies(), b.occupied())
			}
		})
	}
}

func TestASlowOrSilentMemberIsPassedOver(t *testing.T) {
	for name, c := range map[string]struct {
		rate  float64
		after time.Duration
		limit time.Duration
	}{
		"slow":          {batchRate / 20, 0, batchTime + 2*time.Second},
		"silent":        {1, 0, batchTime + 2*time.Second},
		"slow midway":   {batchRate / 20, batchTime / 2, 2*batchTime + 6*time.Second},
		"silent midway": {1, batchTime / 2, 2*batchTime + 6*time.Second},
	} {
		withBatch(t, 3, func(t *testing.T, b *batch) {
			slow := b.ranked()[0]
			time.AfterFunc(c.after, func() { b.slowDown(slow, c.rate) })
			pass(time.Millisecond)
			if took := b.submit(); took > c.limit {
				t.Errorf("%s: the submit takes %v, want at most %v", name, took, c.limit)
			}
			pass(5 * time.Minute)
			if c.rate > 1 && b.occupied() != 2 {
				t.Errorf("%s: %d members spend room on it, want 2", name, b.occupied())
			}
		})
	}
}

func TestTheSafetyCopyYieldsToTheLinesAndThenIsMade(t *testing.T) {
	withBatch(t, 3, func(t *testing.T, b *batch) {
		defer b.run()()
		if took := b.readLines(); took > batchTime*21/20 {
			t.Errorf("the lines take %v for their files, and the link needs %v", took, batchTime)
		}
		if b.occupied() > 2 {
			t.Errorf("%d members spend room on it, want 2", b.occupied())
		}
		pass(batchTime * 5 / 4)
		if b.copies() != 2 {
			t.Errorf("%d copies after the link was idle for long enough, want 2", b.copies())
		}
	})
}

func TestALongListGetsItsSafetyCopyBetweenItsLines(t *testing.T) {
	withBatch(t, 3, func(t *testing.T, b *batch) {
		defer b.run()()
		for n := 0; b.copies() < 2; n++ {
			if n == 200 {
				t.Fatal("no copy after 200 lines, although the link is idle for a quarter of the time")
			}
			if err := b.readLine(b.ranked()[1], n%16); err != nil {
				t.Fatal(err)
			}
			pass(170 * time.Millisecond)
		}
	})
}

func TestTheSafetyCopyStopsYielding(t *testing.T) {
	for name, cause := range map[string]func(b *batch, detach func()){
		"the caller detaches":       func(_ *batch, detach func()) { detach() },
		"the same files are queued": func(b *batch, _ func()) { b.submit() },
		"the member is drained":     func(b *batch, _ func()) { b.origin.node.Secure(b.t.Context()) },
		"an attempt needs all files": func(b *batch, _ func()) {
			if err := b.ranked()[0].node.fetch(b.t.Context(), b.id); err != nil {
				b.t.Error(err)
			}
		},
	} {
		withBatch(t, 3, func(t *testing.T, b *batch) {
			detach := b.run()
			defer b.keepBusy()()
			pass(5 * time.Second)
			began := time.Now()
			cause(b, detach)
			pass(time.Until(began.Add(3 * batchTime))) // the copy shares the link with the lines
			if took := time.Since(began); b.copies() != 2 || took > 3*batchTime {
				t.Errorf("%s: %d copies after %v, want 2 after %v", name, b.copies(), took, 3*batchTime)
			}
		})
	}
}

func TestTheSafetyCopyIsGivenUpWhenTheTaskHasEnded(t *testing.T) {
	withBatch(t, 3, func(t *testing.T, b *batch) {
		detach := b.run()
		pass(batchTime / 2)
		if b.occupied() < 2 {
			t.Fatal("the copy has not begun")
		}
		b.want(b.id, false)
		close(b.taskEnd)
		detach()
		pass(time.Second)
		_, before := b.origin.node.Fetcher.Moved()
		pass(5 * time.Minute)
		if _, after := b.origin.node.Fetcher.Moved(); after > before || b.occupied() != 1 {
			t.Errorf("%d more bytes were sent, and %d members spend room on it; want 0 and 1", after-before, b.occupied())
		}
	})
}

func TestTheMemberThatFetchesAllFilesForAnAttemptHasTheSafetyCopy(t *testing.T) {
	withBatch(t, 5, func(t *testing.T, b *batch) {
		defer b.run()()
		runner := b.ranked()[3]
		if err := runner.node.fetch(t.Context(), b.id); err != nil {
			t.Fatal(err)
		}
		pass(5 * time.Minute)
		if have := holders(b.all, b.id, b.contents); !slices.Contains(have, runner) || b.occupied() != 2 {
			t.Errorf("%d members spend room on it, and %d have synced it; want the caller's and the runner", b.occupied(), len(have))
		}
	})
}

func TestAttemptsWaitForTheCallersMemberUntilItIsForgotten(t *testing.T) {
	withBatch(t, 20, func(t *testing.T, b *batch) {
		b.run()
		for n, on := range b.all[:len(b.all)-1] {
			if err := b.readLine(on, n%16); err != nil {
				t.Fatalf("member %v does not find the only copy: %v", on.id, err)
			}
		}
		b.origin.stop()
		pass(time.Minute)
		runner := b.ranked()[0].node
		away, ok := errors.AsType[*Away](runner.fetch(t.Context(), b.id))
		if !ok || len(away.Members) != 1 || away.Members[0].ID != b.origin.id {
			t.Errorf("fetch = %v, want that it waits for the caller's member", away)
		}
		_, err := runner.Share(t.Context(), b.spec)
		if fault, ok := errors.AsType[*core.Fault](err); !ok || fault.Cause != core.CauseDown {
			t.Errorf("the files for a retry: %v, want that their member is down", err)
		}
		b.mu.Lock()
		b.origin.isForgotten = true
		b.mu.Unlock()
		if absent, ok := errors.AsType[*blobs.Absent](runner.fetch(t.Context(), b.id)); !ok || !absent.Sure {
			t.Errorf("fetch = %+v, want that the files are lost", absent)
		}
	})
}

func TestTheCallersMemberMakesTheSafetyCopyAfterAPowerCut(t *testing.T) {
	withBatch(t, 3, func(t *testing.T, b *batch) {
		b.run()
		pass(batchTime / 2)
		b.origin.stop()
		pass(time.Minute)
		b.origin.start()
		pass(time.Minute)
		if b.copies() != 2 || b.occupied() != 2 {
			t.Errorf("%d copies, on %d disks; want 2", b.copies(), b.occupied())
		}
	})
}

func TestSmallFilesAndThoseForAllMembersAreNeverDeferred(t *testing.T) {
	withBatch(t, 3, func(t *testing.T, b *batch) {
		small, err := b.origin.node.Keep(bytes.NewReader(b.contents[:1<<20]), 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range []*wire.Spec{{Input: small}, {Input: b.spec.Input, All: true}} {
			shared, err := b.origin.node.Share(control.WithDeferredCopies(t.Context()), spec)
			have := holders(b.all, blobs.ID(spec.Input.Id), b.contents[:spec.Input.Size])
			if err != nil || shared.Deferred || len(have) < 2 {
				t.Errorf("%d bytes: Share = %+v, %v, with %d copies", spec.Input.Size, shared, err, len(have))
			}
		}
	})
}

// A member does not sync what it fetches for an attempt, and hb run may send the same files there.
func TestTheOnlyCopyThatCountsIsSyncedBeforeTheSubmit(t *testing.T) {
	withBatch(t, 3, func(t *testing.T, b *batch) {
		caller := b.all[0]
		if err := caller.node.fetch(t.Context(), b.id); err != nil {
			t.Fatal(err)
		}
		shared, err := caller.node.Share(control.WithDeferredCopies(t.Context()), b.spec)
		if synced := caller.disk.hasHad(b.id, b.contents); err != nil || !shared.Deferred || !synced {
			t.Errorf("Share = %+v, %v; synced: %v", shared, err, synced)
		}
	})
}

func TestCopiesComeFirstWhileAMemberRunsTheLastRelease(t *testing.T) {
	withBatch(t, 3, func(t *testing.T, b *batch) {
		b.mu.Lock()
		b.features = core.FeaturesLateCopies - 1
		b.mu.Unlock()
		shared, err := b.origin.node.Share(control.WithDeferredCopies(t.Context()), b.spec)
		if err != nil || shared.Deferred || b.copies() != 2 {
			t.Errorf("Share = %+v, %v, with %d copies; want 2", shared, err, b.copies())
		}
	})
}

func TestANodeThatStopsFinishesTheSafetyCopyIfThatIsQuick(t *testing.T) {
	for rate, copies := range map[float64]int{batchRate: 2, batchRate / 100: 1} {
		withBatch(t, 3, func(t *testing.T, b *batch) {
			b.rate = rate
			defer b.run()()
			began := time.Now()
			b.origin.node.FinishCopies()
			if took := time.Since(began); b.copies() != copies || took > 30*time.Second {
				t.Errorf("%v bytes a second: %d copies after %v, want %d within 30s", rate, b.copies(), took, copies)
			}
		})
	}
}
