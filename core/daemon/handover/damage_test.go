package handover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/service/servicetest"
	"hb/core/node"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

func TestADrainDoesNotRelyOnADamagedCopy(t *testing.T) {
	for name, tt := range map[string]struct {
		damage  func([]byte) []byte
		counted int // without reading all of it
	}{
		"emptied":           {func([]byte) []byte { return nil }, 1},
		"a byte is cut off": {func(b []byte) []byte { return b[:len(b)-1] }, 1},
		"zeroed":            {func(b []byte) []byte { return make([]byte, len(b)) }, 1},
		"a bit":             {func(b []byte) []byte { b[1000] ^= 1; return b }, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			task := f.handOver(f.leave(1, map[string][]byte{"a": randomBytes(1 << 20)}, "a"))
			with, _ := f.holders(1)
			path := with[1].store.path("spot", 1)
			stored, _ := os.ReadFile(path)
			f.writeFile(path, tt.damage(stored))
			found, err := with[0].NewCensus()(t.Context(), []*wire.Task{task})
			if err != nil || len(found[0].Holders) != tt.counted {
				t.Errorf("%s: got %+v, %v; want %d holders", name, found, err, tt.counted)
			}
			f.setFree(0)
			if sole := f.drain(with[0], with[0]); sole.Count != 1 {
				t.Errorf("%s: got %+v, want the drain to name the task", name, sole)
			}
		})
	}
}

func TestAWholeCopyCountsWhereverItsLastBlockEnds(t *testing.T) {
	store := OpenStore(t.TempDir())
	for size := 128<<10 - 40; size < 128<<10; size++ {
		a := arrival{fence: core.Fence(size), pool: "spot"}
		if err := store.put(a, archiveOf(t, size)); err != nil || !store.has(a.fence) {
			t.Errorf("a copy with %d bytes of output does not count: %v", size, err)
		}
	}
}

// replicated records a task with --replicate that has left a file on m, and returns its grant and that file.
func (f *fixture) replicated(m *machine) (g *wire.Grant, path string) {
	g = f.leave(1, nil, "a")
	g.Spec.Replicate = true
	path = filepath.Join(workdir.Path(m.dataDir, 1), "a")
	f.writeFile(path, []byte("A"))
	result := &wire.Result{Copies: 2}
	f.records.Store(&[]*wire.Task{{
		Id: g.Task, Spec: g.Spec, Result: result, Status: ledger.Succeeded, EndedNanos: time.Now().UnixNano(),
		Attempts: []*wire.Attempt{{Fence: 1, Node: uint64(m.id), Result: result}},
	}})
	return g, path
}

func TestAnOriginalWithoutAMarkGetsItsCopy(t *testing.T) {
	for _, drained := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			origin := f.members[0]
			f.replicated(origin)
			if drained {
				f.drain(f.members[1], origin)
			} else {
				origin.env.Go(origin.Run)
				<-time.After(2 * time.Minute)
			}
			if with, _ := f.holders(1); len(with) != 1 {
				t.Errorf("drained %t: got %d copies beside the original, want 1", drained, len(with))
			}
		})
	}
}

func TestADrainDoesNotRelyOnADamagedOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		origin := f.members[0]
		holder := f.members[1]
		f.setDown(true, f.members[2])
		origin.free.Store(0)
		g, path := f.replicated(origin)
		origin.Send(g)
		servicetest.AwaitEvent[node.ResultsSent](t, origin.events)
		if sole := f.drain(holder, holder); sole.Count != 0 {
			t.Errorf("beside a whole original: got %+v, want nothing", sole)
		}
		f.writeFile(path, []byte{0})
		if sole := f.drain(holder, holder); sole.Count != 1 {
			t.Errorf("beside a zeroed original: got %+v, want the task", sole)
		}
		f.writeFile(path, nil)
		if sole := f.drain(holder, holder); sole.Count != 1 {
			t.Errorf("beside an emptied original: got %+v, want the task", sole)
		}
	})
}

func TestFilesThatAPowerFailureHasDamagedAreNotHandedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		g := f.leave(1, map[string][]byte{"a": nil}, "a")
		f.writeFile(filepath.Join(workdir.Dir(f.worker.dataDir), ".mount"), []byte("an earlier boot"))
		f.worker.Send(g)
		if result := f.awaitSent(g).Result; result.Copies > 0 || !strings.Contains(result.NotCopied, "damaged") {
			t.Errorf("got %v, want no copies of the damaged files", result)
		}
	})
}

func TestADrainRemindsAWorkerThatHasLostAMark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		task := f.refusedTask(1)
		f.workerRow.Store(&wire.Agreed{Uncopied: &wire.Uncopied{Tasks: 1}})
		f.worker.originals.remove(1)
		<-time.After(time.Minute)
		f.setDown(false, f.worker)
		f.setFree(diskSize)
		f.drain(f.members[0], f.worker)
		f.wantReadable(task)
	})
}

func TestADrainDoesNotRelyOnAnOriginalWithoutAChecksum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		origin := f.members[0]
		holder := f.members[1]
		f.setDown(true, f.members[2])
		g, path := f.replicated(origin)
		origin.Send(g)
		servicetest.AwaitEvent[node.ResultsSent](t, origin.events)
		origin.mark(1, &plan{Fence: 1, Task: g.Task, Paths: []string{"a"}}) // as hb 0.8 wrote it
		f.writeFile(path, nil)
		if sole := f.drain(holder, holder); sole.Count != 0 || !origin.store.has(1) {
			t.Errorf("got %+v, and a copy on the origin: %t; want nothing, and true", sole, origin.store.has(1))
		}
	})
}

func TestAnEmptiedOutputIsNotPassedOnAsACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		origin := f.members[0]
		f.replicated(origin)
		f.writeFile(filepath.Join(origin.dataDir, "spool", "1"), nil)
		sole := f.drain(f.members[1], origin)
		if with, _ := f.holders(1); len(with) != 0 || sole.Count != 1 {
			t.Errorf("got %d copies and %+v, want none and the task", len(with), sole)
		}
	})
}

func TestACopyOfSomeFilesDoesNotPassForAllOfADamagedDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		m := f.members[0]
		g, path := f.replicated(m)
		f.writeFile(filepath.Join(filepath.Dir(path), "b"), []byte("B"))
		m.Send(g)
		servicetest.AwaitEvent[node.ResultsSent](t, m.events)
		f.writeFile(filepath.Join(workdir.Dir(m.dataDir), ".mount"), []byte("an earlier boot"))
		f.writeFile(path, nil)
		task := (*f.records.Load())[0]
		if files, _, err := f.fetch(m, task, control.FileQuery{}); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Errorf("all files: got %q, %v; want an error about the damage", files, err)
		}
		if files, _, err := f.fetch(m, task, control.FileQuery{Damaged: true}); err != nil || files["a"] != "A" || files["b"] != "B" {
			t.Errorf("what is left: got %q, %v; want both files, and the whole copy of the first", files, err)
		}
		matching := control.FileQuery{Damaged: true}
		matching.Pattern = "[ab]"
		if files, _, err := f.fetch(m, task, matching); err != nil || files["a"] != "A" || files["b"] != "B" {
			t.Errorf("what is left of a pattern: got %q, %v; want both files", files, err)
		}
		if files, _, err := f.fetch(m, task, control.FileQuery{Path: "a"}); err != nil || files["a"] != "A" {
			t.Errorf("the copied file: got %q, %v", files, err)
		}
	})
}
