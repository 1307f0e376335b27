package handover

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
	"hb/core/tasks/stored"
	"hb/core/wire"
)

// refusedTask returns a task whose hand-over all members have refused. Their disks stay full.
func (f *fixture) refusedTask(fence core.Fence) *wire.Task {
	f.Helper()
	f.setFree(0)
	task := f.handOver(f.leave(fence, map[string][]byte{"a": []byte("A")}, "a"))
	if task.Result.Copies != 0 {
		f.Fatalf("got %v, want a refusal", task.Result)
	}
	return task
}

func (f *fixture) wantReadable(task *wire.Task) {
	f.Helper()
	f.setDown(true, f.worker)
	if files, _, err := f.fetch(f.members[0], task, control.FileQuery{Path: "a"}); err != nil || files["a"] != "A" {
		f.Errorf("without the worker: got %q, %v; want the file", files, err)
	}
}

func TestADrainNamesWhatItCannotHandOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		task := f.refusedTask(1)
		want := []string{ledger.Name(task)}
		if sole := f.drain(f.members[0], f.worker); !slices.Equal(sole.Tasks, want) || sole.Why != "m9 is down" {
			t.Errorf("while the worker is down: got %+v, want %v", sole, want)
		}
		f.setDown(false, f.worker)
		for _, by := range []*machine{f.members[0], f.worker} {
			if sole := f.drain(by, f.worker); !slices.Equal(sole.Tasks, want) || !strings.Contains(sole.Why, "no room") {
				t.Errorf("asked on m%d: got %+v, want %v for lack of room", by.id, sole, want)
			}
		}
		f.setFree(diskSize)
		if sole := f.drain(f.members[0], f.worker); sole.Count != 0 || f.worker.OnlyHere() != 0 {
			t.Errorf("with room: got %+v, and %d results keep the worker; want none", sole, f.worker.OnlyHere())
		}
		f.wantReadable(task)
	})
}

func TestAResultThatNobodyNeedsKeepsNoWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.refusedTask(1)
		f.onRequest(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			if r.URL.Path == "/remind" {
				return
			}
			w.Header().Set(service.UnneededHeader, "1")
			w.WriteHeader(http.StatusForbidden)
		})
		if sole := f.drain(f.worker, f.worker); sole.Count != 0 || f.restarted(0).OnlyHere() != 0 {
			t.Errorf("got %+v, and %d results keep the worker; want none", sole, f.restarted(0).OnlyHere())
		}
	})
}

func TestAnAuditRevivesAResultWhoseMarkHasNoPlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		task := f.refusedTask(1)
		f.writeFile(f.spoolPath(1)+".uncopied", []byte(core.NodeID(0).String())) // as hb 0.7 wrote it
		f.setDown(false, f.worker)
		survey := f.members[0].newSurvey(time.Minute)
		if _, err := survey.census(t.Context(), []*wire.Task{task}); err != nil {
			t.Fatal(err)
		}
		survey.pointOut(t.Context(), map[core.NodeID][]*wire.Task{f.worker.id: {task}})
		f.setFree(diskSize)
		f.drain(f.worker, f.worker)
		f.wantReadable(task)
	})
}

func TestAnAuditReportsWhatIsLostAndWhatIsOnlyOnItsWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		lost := f.handOver(f.leave(1, map[string][]byte{"a": nil}, "a"))
		f.handOver(f.leave(2, map[string][]byte{"a": nil}, "a"))
		uncopied := f.refusedTask(3)
		f.setDown(false, f.worker)
		err := stored.In(f.worker.dataDir).Drop(1)
		for _, m := range f.members {
			err = errors.Join(err, m.Drop(1))
		}
		_, failed := f.members[0].audit(t.Context(), time.Minute, func(*wire.Task, copies.Census) {})
		if err := errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		got := f.report.Load()
		if want := (&wire.ResultSet{Count: 1, Tasks: []string{ledger.Name(lost)}}); !proto.Equal(got.GetLostResults(), want) {
			t.Errorf("lost: got %v, want %v", got.GetLostResults(), want)
		}
		if notes := got.GetUncopied(); len(notes) != 1 || notes[0].To.Tasks != 1 || notes[0].To.LastTask != ledger.Name(uncopied) {
			t.Errorf("only on the worker: got %v, want %s", notes, ledger.Name(uncopied))
		}
	})
}

func TestTwoMembersThatLeaveDoNotRelyOnEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.handOver(f.leave(1, map[string][]byte{"a": nil}, "a"))
		with, without := f.holders(1)
		without[0].free.Store(0)
		first, _ := with[0].release(t.Context(), true)
		second, _ := with[1].release(t.Context(), true)
		if len(first.Fences) != 0 || len(second.Fences) != 1 {
			t.Errorf("got %+v and %+v, want the second to keep the result", first, second)
		}
	})
}

func TestAWorkerCannotChangeWhatItHasHandedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.handOver(f.leave(1, map[string][]byte{"a": nil}, "a"))
		with, without := f.holders(1)
		for _, down := range []bool{false, true} {
			f.setDown(down, with...)
			_, err := f.worker.upload(t.Context(), delivery{
				to: taskfiles.Peer{ID: without[0].id, Addr: without[0].addr}, path: "/results/1?pool=spot&again", body: archiveOf(t, 9), silence: time.Minute,
			})
			if stored := without[0].has(1); stored || (err != nil) != down {
				t.Errorf("holders down %t: stored %t, %v; want no copy, and an error only while they are down", down, stored, err)
			}
		}
	})
}

func TestADrainNamesTheLastRunOfAScheduleBeyondItsExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		ended := time.Now().Add(-2 * ledger.DefaultKeep).UnixNano()
		f.refusedTask(1).EndedNanos = ended
		last := f.refusedTask(2)
		last.EndedNanos = ended
		f.schedules = []*wire.Schedule{{Ended: &wire.LastEnd{Task: last.Id, Nanos: ended}}}
		if sole := f.drain(f.members[0], f.worker); !slices.Equal(sole.Tasks, []string{ledger.Name(last)}) {
			t.Errorf("got %+v, want only %s", sole, ledger.Name(last))
		}
	})
}
