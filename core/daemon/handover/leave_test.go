package handover

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

// ranOn adds a task without --replicate that has fetch as its --fetch, and has left files on a member.
func (f *fixture) ranOn(m *machine, fence core.Fence, fetch string, files ...string) *wire.Task {
	f.Helper()
	for _, name := range files {
		f.writeFile(filepath.Join(workdir.Path(m.dataDir, fence), name), []byte("A"))
	}
	g := f.leave(fence, nil, fetch)
	task := &wire.Task{
		Id: g.Task, Spec: g.Spec, Result: &wire.Result{}, Status: ledger.Succeeded, EndedNanos: time.Now().UnixNano(),
		Attempts: []*wire.Attempt{{Fence: g.Fence, Node: uint64(m.id), Outcome: ledger.Ended}},
	}
	f.records.Store(new(append(slices.Clone(*f.records.Load()), task)))
	return task
}

// tryLeave has a member hand its results over, and returns those that are still only there. If there are
// none, the member has left.
func (f *fixture) tryLeave(m *machine, q control.Release) api.ResultSet {
	f.Helper()
	q.Machine = m.id
	q.Leaving = true
	sole, stay, err := m.Release(f.Context(), q)
	if err != nil {
		f.Fatal(err)
	}
	if sole.Count > 0 {
		stay()
	} else {
		m.left.Store(true)
		f.setDown(true, m)
	}
	return sole
}

func (f *fixture) wantSole(sole api.ResultSet, task *wire.Task, why string) {
	f.Helper()
	if !slices.Equal(sole.Tasks, []string{ledger.Name(task)}) || !strings.Contains(sole.Why, why) {
		f.Errorf("got %+v, want %s because of %q", sole, ledger.Name(task), why)
	}
}

func TestAResultOutlivesEveryMemberThatLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		task := f.ranOn(f.members[2], 1, "a", "a")
		f.members[0].free.Store(0)
		if sole := f.tryLeave(f.members[2], control.Release{}); sole.Count != 0 {
			t.Fatalf("the first leave: got %+v, want nothing", sole)
		}
		f.wantReadable(task)
		f.wantSole(f.tryLeave(f.members[1], control.Release{}), task, "no room")
		f.setFree(diskSize)
		if sole := f.tryLeave(f.members[1], control.Release{}); sole.Count != 0 {
			t.Fatalf("the second leave: got %+v, want nothing", sole)
		}
		f.wantReadable(task)
	})
}

func TestADrainMovesNothingForALeaveThatHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		m := f.members[2]
		task := f.ranOn(m, 1, "a", "a")
		f.setFree(0)
		f.wantSole(f.tryLeave(m, control.Release{}), task, "no room")
		f.setFree(diskSize)
		sole := f.drain(m, m)
		<-time.After(2 * time.Hour)
		if with, _ := f.holders(1); sole.Count != 0 || len(with) != 0 {
			t.Errorf("got %+v and %d copies, want neither", sole, len(with))
		}
	})
}

func TestALeaveThatRunsOutOfTimeNamesWhatIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		task := f.ranOn(f.members[2], 1, "a", "a")
		f.onRequest(swallow)
		f.wantSole(f.tryLeave(f.members[2], control.Release{Force: true, Limit: time.Second}), task, "not finished")
	})
}

func TestALeaveDoesNotRelyOnAnOlderMember(t *testing.T) {
	for force, want := range map[bool]int{false: 0, true: 2} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			task := f.ranOn(f.members[2], 1, "a", "a")
			f.members[1].row.Store(&wire.Agreed{Row: &wire.Row{Features: uint32(core.FeaturesLeftResults - 1)}})
			f.wantSole(f.tryLeave(f.members[2], control.Release{Force: force}), task, "m2 runs an older hb")
			if with, _ := f.holders(1); len(with) != want {
				t.Errorf("force %t: got %d copies, want %d", force, len(with), want)
			}
		})
	}
}

func TestOnlyTasksWithOtherFilesAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		m := f.members[0]
		f.ranOn(m, 1, "a", "a")
		f.ranOn(m, 2, "out", "out/a", "out/deep/b")
		f.ranOn(m, 3, "*.csv", "a.csv", "b.csv")
		want := []string{ledger.Name(f.ranOn(m, 4, "a", "a", "ab")), ledger.Name(f.ranOn(m, 5, "*.csv", "a.csv", "log/a"))}
		if got, err := m.OtherFiles(t.Context()); err != nil || !slices.Equal(got.Tasks, want) {
			t.Errorf("got %+v, %v; want %v", got, err, want)
		}
	})
}

func TestAMemberKeepsTheCopyOnWhichAnotherRelies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		task := f.ranOn(f.members[2], 1, "a", "a")
		f.members[0].free.Store(0)
		if left, _ := f.members[2].leave(t.Context(), false); left.Why != "" { // and it has yet to depart
			t.Fatalf("the first leave: got %+v, want nothing", left)
		}
		if sole := f.tryLeave(f.members[1], control.Release{}); !slices.Equal(sole.Tasks, []string{ledger.Name(task)}) {
			t.Errorf("the second leave: got %+v, want %s", sole, ledger.Name(task))
		}
	})
}
