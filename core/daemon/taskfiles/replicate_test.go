package taskfiles

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/wire"
)

// withSites runs a test on n machines, of which the first ones vote.
func withSites(t *testing.T, n, voters int, test func(*testing.T, *sites)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t, 1, n)
		s.voters = voters
		for _, one := range s.all {
			one.start()
		}
		defer func() {
			for _, one := range s.all {
				if one.plug != nil {
					one.stop()
				}
			}
			pass(2 * s.silence) // calls to machines without power end
		}()
		synctest.Wait()
		test(t, s)
	})
}

// submit shares the input of a task from the last machine, and makes the task an open one.
func (s *sites) submit(contents []byte) (blobs.ID, control.Shared) {
	s.t.Helper()
	m := s.all[len(s.all)-1].node
	blob, err := m.Keep(bytes.NewReader(contents), int64(len(contents)))
	if err != nil {
		s.t.Fatal(err)
	}
	shared, err := m.Share(s.t.Context(), &wire.Spec{Input: blob})
	if err != nil {
		s.t.Fatal(err)
	}
	s.want(blobs.ID(blob.Id), true)
	return blobs.ID(blob.Id), shared
}

// holders returns those of some machines that are up and have a synced copy of a blob.
func holders(among []*site, id blobs.ID, contents []byte) []*site {
	return slices.DeleteFunc(slices.Clone(among), func(s *site) bool { return s.plug == nil || !s.disk.hasHad(id, contents) })
}

func TestSmallFilesAreOnAMajorityBeforeTheAcknowledgement(t *testing.T) {
	for _, voters := range []int{1, 2, 3, 5} {
		withSites(t, 9, voters, func(t *testing.T, s *sites) {
			for n, size := range []int{1, 10, 100, 1000, 1 << 20} {
				contents := noise(uint64(n), size)
				id, shared := s.submit(contents)
				if got := len(holders(s.all[:voters], id, contents)); got <= voters/2 || shared.AtRisk != "" {
					t.Errorf("%d bytes are on %d of %d voters: %+v", size, got, voters, shared)
				}
			}
		})
	}
}

func TestLargeFilesSurviveTheLossOfTheirHoldersOneByOne(t *testing.T) {
	for voters, copies := range map[int]int{1: 2, 5: 3, 7: 4} {
		withSites(t, 9, voters, func(t *testing.T, s *sites) {
			contents := noise(1, blobs.MaxSmall+1)
			id, _ := s.submit(contents)
			for lost := range 4 {
				have := holders(s.all, id, contents)
				if len(have) < copies || len(have) > copies {
					t.Fatalf("%d voters, %d holders lost: %d copies, want %d", voters, lost, len(have), copies)
				}
				have[0].stop()
				pass(2*watchEvery + 3*s.silence) // a source may still name the lost one for a piece
			}
		})
	}
}

func TestTheMemberThatWillRunATaskTakesOneOfItsCopies(t *testing.T) {
	withSites(t, 9, 5, func(t *testing.T, s *sites) {
		m := s.all[8].node
		for n, runner := range s.all[:5] {
			contents, full := noise(uint64(n), blobs.MaxSmall+1), n == 4
			runner.disk.fill(full)
			blob, err := m.Keep(bytes.NewReader(contents), -1)
			if err != nil {
				t.Fatal(err)
			}
			shared, err := m.Share(t.Context(), &wire.Spec{Input: blob, On: runner.id.String()})
			have := holders(s.all, blobs.ID(blob.Id), contents)
			if has := slices.Contains(have, runner); err != nil || shared.Copies != 3 || len(have) != 3 || has == full {
				t.Errorf("member %v, disk full %v: has a copy %v, of %d; Share = %+v, %v", runner.id, full, has, len(have), shared, err)
			}
		}
	})
}

func TestOnlyTheSelectedMembersGetFilesAhead(t *testing.T) {
	c := cluster{up: []Peer{{ID: 1, name: "d"}, {ID: 2, name: "a", self: true}, {ID: 3, name: "c"}, {ID: 4, name: "b"}}}
	c.tags = map[core.NodeID]map[string]string{3: {"role": "web"}}
	for want, spec := range map[string]*wire.Spec{
		"":    {},
		"dcb": {All: true},
		"c":   {All: true, Where: []string{"role=web"}},
		"db":  {All: true, Among: []uint64{1, 2, 4}},
	} {
		got := ""
		for _, p := range c.aheadOf(blobs.ID{}, blobs.MaxSmall+1, spec) {
			got += p.name
		}
		if got != want {
			t.Errorf("%v: the files go to %q, want %q", spec, got, want)
		}
	}
}

func TestANewOrEmptiedVoterGetsTheSmallFiles(t *testing.T) {
	withSites(t, 9, 1, func(t *testing.T, s *sites) {
		contents := []byte("lines")
		id, _ := s.submit(contents)
		s.mu.Lock()
		s.voters = 7
		s.mu.Unlock()
		pass(2 * watchEvery)
		s.all[0].stop()
		if err := os.RemoveAll(s.all[0].disk.dir); err != nil {
			t.Fatal(err)
		}
		s.all[0].start()
		pass(3*watchEvery + s.silence) // the first call uses a stale connection
		if got := len(holders(s.all[:7], id, contents)); got != 7 {
			t.Errorf("%d of 7 voters have a copy", got)
		}
	})
}

func TestASilentMemberCostsARepairOneTimeout(t *testing.T) {
	withSites(t, 4, 3, func(t *testing.T, s *sites) {
		m, sent := s.all[3].node, map[blobs.ID][]byte{}
		for n := range 8 {
			blob, err := m.Keep(bytes.NewReader([]byte{byte(n)}), 1)
			if err != nil {
				t.Fatal(err)
			}
			s.want(blobs.ID(blob.Id), true)
			sent[blobs.ID(blob.Id)] = []byte{byte(n)}
		}
		c, _ := m.cluster(t.Context(), false)
		s.all[0].stop()
		m.copier.setCluster(c) // it takes the silent member to be up
		pass(4 * time.Second)
		for id, contents := range sent {
			if got := len(holders(s.all[1:3], id, contents)); got != 2 {
				t.Errorf("%d of the two other voters have the blob %v", got, contents)
			}
		}
	})
}

func TestMembersThatLeaveInARowHandTheirFilesOver(t *testing.T) {
	withSites(t, 7, 1, func(t *testing.T, s *sites) {
		contents := noise(1, blobs.MaxSmall+1)
		id, _ := s.submit(contents)
		for range 6 {
			leaving := holders(s.all, id, contents)[0]
			_, err := leaving.node.PassOn(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			leaving.stop()
			if len(holders(s.all, id, contents)) == 0 {
				t.Fatal("the last copy has left")
			}
		}
	})
}

func TestTooFewCopiesAreReportedAndMadeLater(t *testing.T) {
	withSites(t, 5, 3, func(t *testing.T, s *sites) {
		s.all[0].disk.fill(true)
		s.all[1].disk.fill(true)
		contents := []byte("lines")
		id, shared := s.submit(contents)
		if !strings.Contains(shared.AtRisk, "a majority") || !strings.Contains(shared.AtRisk, "no room") {
			t.Errorf("Share = %+v", shared)
		}
		s.all[0].disk.fill(false)
		pass(cleanEvery + watchEvery)
		if got := len(holders(s.all[:3], id, contents)); got != 2 {
			t.Errorf("%d voters have a copy, want 2", got)
		}
	})
}

// A member does not sync what it fetches for an attempt, so a power cut may leave a damaged file.
func TestACopyThatAPowerCutHasDamagedDoesNotCount(t *testing.T) {
	for _, size := range []int{100, blobs.MaxSmall + 1} {
		withSites(t, 2, 1, func(t *testing.T, s *sites) {
			contents := noise(1, size)
			blob, err := s.all[1].node.Keep(bytes.NewReader(contents), int64(size))
			if err == nil {
				err = s.all[0].node.fetch(t.Context(), blobs.ID(blob.Id))
			}
			if err != nil {
				t.Fatal(err)
			}
			s.all[0].stop()
			s.all[0].start()
			if id, shared := s.submit(contents); shared.Copies != 2 || len(holders(s.all, id, contents)) != 2 {
				t.Errorf("%d bytes: %+v, but %d good copies", size, shared, len(holders(s.all, id, contents)))
			}
		})
	}
}

func TestABackupHasTheFilesOfSchedulesAndTheSmallestOfTasks(t *testing.T) {
	withSites(t, 3, 3, func(t *testing.T, s *sites) {
		ofSchedules, ofTasks, want := map[string]uint64{string(make([]byte, 32)): 1}, map[string]uint64{}, map[blobs.ID]int64{}
		for n, c := range []struct {
			of            map[string]uint64
			size, claimed int
			saved         bool
		}{{ofSchedules, 500, 500, true}, {ofTasks, 900, 1, false}, {ofTasks, 30, 30, true}, {ofTasks, 50, 50, true}, {ofTasks, 60, 60, false}} {
			blob, err := s.all[n%3].node.Keep(strings.NewReader(fmt.Sprintf("%*d", c.size, n)), -1)
			if err != nil {
				t.Fatal(err)
			}
			c.of[string(blob.Id)] = uint64(c.claimed)
			if c.saved {
				want[blobs.ID(blob.Id)] = int64(c.size)
			}
		}
		var file bytes.Buffer
		if err := s.all[0].node.writeArchive(t.Context(), &file, ofSchedules, ofTasks, 100); err != nil {
			t.Fatal(err)
		}
		if got, err := blobs.ReadArchive(bufio.NewReader(&file), nil); err != nil || !maps.Equal(got, want) {
			t.Errorf("the archive has %v, %v; want %v", got, err, want)
		}
	})
}

func TestDamagedFilesAreRepairedOrReported(t *testing.T) {
	overwrite := func(path string) error { return os.WriteFile(path, []byte("other"), 0o600) }
	for name, c := range map[string]struct {
		members int
		stopped bool
		harm    func(path string) error
		lost    bool
	}{
		"overwritten, one of three": {3, false, overwrite, false},
		"deleted, one of three":     {3, false, os.Remove, false},
		"sums deleted, alone":       {1, true, func(path string) error { return os.Remove(path + ".sums") }, false},
		"sums overwritten, alone":   {1, true, func(path string) error { return overwrite(path + ".sums") }, false},
		"overwritten, alone":        {1, false, overwrite, true},
		"all deleted, alone":        {1, true, func(path string) error { return os.RemoveAll(filepath.Dir(path)) }, true},
	} {
		for _, size := range []int{100, 5 * blobs.PieceSize} {
			withSites(t, c.members, c.members, func(t *testing.T, s *sites) {
				contents := noise(1, size)
				id, _ := s.submit(contents)
				pass(2 * cleanEvery)
				victim := holders(s.all, id, contents)[0]
				if c.stopped {
					victim.stop()
				}
				if err := c.harm(victim.node.store.Path(id)); err != nil {
					t.Fatal(err)
				}
				if c.stopped {
					victim.start()
				}
				pass(3 * cleanEvery)
				if intact, lost := victim.node.store.Verify(t.Context(), id), victim.lost.Load() == 1; intact == c.lost || lost != c.lost {
					t.Errorf("%s, %d bytes: intact %v, reported as lost %d times", name, size, intact, victim.lost.Load())
				}
			})
		}
	}
}

func TestALossIsReportedOnceTheLastMemberCanBeAsked(t *testing.T) {
	withSites(t, 3, 3, func(t *testing.T, s *sites) {
		contents := noise(1, 5*blobs.PieceSize)
		id, _ := s.submit(contents)
		pass(2 * cleanEvery)
		away := s.all[0]
		away.stop()
		pass(2 * cleanEvery)
		for _, one := range s.all {
			if err := os.RemoveAll(one.node.store.Path(id)); err != nil {
				t.Fatal(err)
			}
		}
		reports := func() (n int) {
			for _, one := range s.all[1:] {
				n += int(one.lost.Load())
			}
			return n
		}
		pass(3 * cleanEvery)
		if reports() != 0 {
			t.Errorf("reported as lost while a member that may have it is down")
		}
		away.start()
		pass(3 * cleanEvery)
		if reports() != 2 {
			t.Errorf("%d of the two members that had it report the loss", reports())
		}
	})
}

func TestALargeClusterAsksEveryMemberBeforeItReportsALoss(t *testing.T) {
	withSites(t, 20, 3, func(t *testing.T, s *sites) {
		contents := noise(1, 5*blobs.PieceSize)
		id, _ := s.submit(contents)
		pass(2 * cleanEvery)
		remove := func() {
			for _, one := range s.all {
				if err := os.RemoveAll(one.node.store.Path(id)); err != nil {
					t.Fatal(err)
				}
			}
		}
		reported := func() bool {
			return slices.ContainsFunc(s.all, func(one *site) bool { return one.lost.Load() > 0 })
		}

		// The only copy is on a member that a voter asks last.
		voter := s.all[0].node
		c, err := voter.cluster(t.Context(), false)
		if err != nil {
			t.Fatal(err)
		}
		others := c.sources(id)
		unlikely := s.all[slices.IndexFunc(s.all, func(one *site) bool { return one.at == others[len(others)-1] })]
		remove()
		if _, err := unlikely.node.Keep(bytes.NewReader(contents), int64(len(contents))); err != nil {
			t.Fatal(err)
		}
		if err := voter.fetch(t.Context(), id); err != nil {
			t.Errorf("before the repair: %v", err)
		}
		pass(3 * cleanEvery)
		if reported() {
			t.Error("reported as lost while a member has it")
		}
		if err := voter.fetch(t.Context(), id); err != nil {
			t.Errorf("after the repair: %v", err)
		}

		remove()
		if absent, ok := errors.AsType[*blobs.Absent](voter.fetch(t.Context(), id)); !ok || !absent.Sure {
			t.Errorf("fetch = %+v, want an Absent that is sure", absent)
		}
		pass(3 * cleanEvery)
		if !reported() {
			t.Error("no member reports the loss")
		}
	})
}

func TestAFileThatIsSentAgainReplacesADamagedCopy(t *testing.T) {
	withSites(t, 1, 1, func(t *testing.T, s *sites) {
		contents := noise(1, 2*blobs.MaxSmall)
		id, _ := s.submit(contents)
		store := s.all[0].node.store
		if err := os.WriteFile(store.Path(id), noise(2, len(contents)), 0o600); err != nil {
			t.Fatal(err)
		}
		s.submit(contents)
		if !store.Verify(t.Context(), id) {
			t.Error("the submit was acknowledged without an intact copy")
		}
	})
}

func TestAMemberWithTheOnlyCopyOfASentFileCannotLeave(t *testing.T) {
	withSites(t, 4, 1, func(t *testing.T, s *sites) {
		contents := noise(1, blobs.MaxSmall+1)
		id, _ := s.submit(contents)
		pass(time.Minute)
		have := holders(s.all, id, contents)
		for _, site := range s.all {
			site.disk.fill(site != have[0])
		}
		for _, other := range have[1:] {
			other.stop()
		}
		_, err := have[0].node.PassOn(t.Context())
		if err == nil {
			t.Error("it may leave, although no other member has room")
		}
	})
}
