package handover

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/control"
	"hb/core/daemon/handover/archive"
	"hb/core/daemon/taskfiles"
	"hb/core/tasks/stored"
	"hb/core/wire"
	"hb/netutil/nettest"
)

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{2}).Read(b)
	return b
}

func TestTheOutputOfATaskThatHasRemovedItsDirectoryIsHandedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.writeFile(f.spoolPath(1), record(1, randomBytes(1<<20)))
		task := f.handOver(f.leave(1, nil, "out"))
		if with, _ := f.holders(1); task.Result.Copies != 2 || len(with) != 2 {
			t.Errorf("%v, on %d members; want two copies", task.Result, len(with))
		}
	})
}

func TestEveryMemberGivesTheFilesThatFetchNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		g := f.leave(1, map[string][]byte{"out/a": []byte("A"), "out/b.o": nil, "x.csv": []byte("X"), "12:30": []byte("T"), "unnamed": nil},
			"out", "*.csv", "missing", "12:30", "out")
		g.Spec.Fetch.Exclude = []string{"*.o"}
		task := f.handOver(g)
		if with, _ := f.holders(1); task.Result.Copies != 2 || len(with) != 2 {
			t.Fatalf("%v, on %d members; want two copies", task.Result, len(with))
		}
		planned := bundle.Filter{Exclude: []string{"*.o"}}
		for _, m := range f.members {
			for _, tt := range []struct {
				query control.FileQuery
				files map[string]string
				says  string // in the warning or the error
			}{
				{control.FileQuery{Path: "out", Filter: planned}, map[string]string{"out/a": "A"}, ""},
				{control.FileQuery{Filter: bundle.Filter{Pattern: "*.csv", Exclude: planned.Exclude}}, map[string]string{"x.csv": "X"}, ""},
				{control.FileQuery{Path: "12:30", Filter: planned}, map[string]string{"12:30": "T"}, ""},
				{control.FileQuery{Path: "out/a", Filter: planned}, map[string]string{"a": "A"}, ""},
				{control.FileQuery{Path: "out"}, map[string]string{"out/a": "A"}, "others may be missing"},
				{control.FileQuery{}, map[string]string{"out/a": "A", "x.csv": "X", "12:30": "T"}, "others may be missing"},
				{control.FileQuery{Path: "missing"}, nil, "left no such file"},
				{control.FileQuery{Path: "out/none"}, nil, "left no such file"},
				{control.FileQuery{Path: "unnamed"}, nil, "on m9, which is down; they were not copied to the members: --fetch did not name them"},
				{control.FileQuery{Path: "out/b.o"}, nil, "--fetch did not name them"},
			} {
				files, said, err := f.fetch(m, task, tt.query)
				if err != nil {
					said = err.Error()
				}
				if !maps.Equal(files, tt.files) || !strings.Contains(said, tt.says) || said != "" && tt.says == "" {
					t.Errorf("m%d, %+v: got %q and %q, want %q and %q", m.id, tt.query, files, said, tt.files, tt.says)
				}
			}
		}
	})
}

func TestOutputKeepsItsOffsetsAndItsGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		one := record(1, randomBytes(30_000))
		first, last := bytes.Repeat(one, 20), slices.Concat(record(2, []byte("end")), one[:100]) // a crash has torn the last record
		f.writeFile(f.spoolPath(1), first)
		f.writeFile(f.spoolPath(1)+".more/9000000-8000000", last)
		f.handOver(&wire.Grant{Task: make([]byte, 16), Fence: 1, Spec: &wire.Spec{}})
		_, without := f.holders(1)

		var got []byte
		var gaps [][2]uint64
		for from := uint64(0); ; {
			out, err := without[0].readOutput(&wire.RunnerRead{Fence: 1, From: from, MaxBytes: 100_000})
			if err != nil {
				t.Fatal(err)
			}
			if out.Skipped > 0 {
				gaps = append(gaps, [2]uint64{from + out.Skipped, out.At})
			}
			got = append(got, out.Data...)
			from += out.Skipped + uint64(len(out.Data))
			if out.Eof {
				break
			}
		}
		if want := slices.Concat(first, record(2, []byte("end"))); !bytes.Equal(got, want) || !slices.Equal(gaps, [][2]uint64{{9000000, 8000000}}) {
			t.Errorf("got %d bytes and the gaps %v, want %d and one gap", len(got), gaps, len(want))
		}
	})
}

func TestAReaderGoesOnWithAnotherCopyAndRepairReplacesTheDamagedOne(t *testing.T) {
	data := randomBytes(2 << 20)
	for name, damage := range map[string]func([]byte) []byte{
		"a bit in the middle": func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
		"a bit in the index":  func(b []byte) []byte { b[len(b)-25] ^= 1; return b },
		"a cut":               func(b []byte) []byte { return b[:3*(128<<10+4)] },
		"emptied":             func([]byte) []byte { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				task := f.handOver(f.leave(1, map[string][]byte{"big": data}, "big"))
				for _, local := range []bool{true, false} {
					with, without := f.holders(1)
					victim, reader := with[0], with[0]
					if !local { // the reader asks the victim first
						roster, _ := without[0].files.Roster(t.Context())
						victim, reader = f.members[taskfiles.Rank(1, roster.Others)[0].ID-1], without[0]
					}
					path := victim.store.path("spot", 1)
					stored, _ := os.ReadFile(path)
					f.writeFile(path, damage(stored))
					if files, _, err := f.fetch(reader, task, control.FileQuery{Path: "big"}); err != nil || files["big"] != string(data) {
						t.Fatalf("got %d bytes, %v", len(files["big"]), err)
					}
					with, _ = f.holders(1)
					if len(with) != 1 || with[0] == victim {
						t.Fatalf("the damaged copy was not deleted")
					}
					sole := f.drain(with[0], with[0])
					if with, _ = f.holders(1); len(with) != 2 {
						t.Fatalf("%d copies after a repair: %+v", len(with), sole)
					}
				}
			})
		})
	}
}

func TestAReaderTellsCopiesThatAreAwayFromThoseThatAreGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		task := f.handOver(f.leave(1, map[string][]byte{"a": nil}, "a"))
		with, without := f.holders(1)
		f.setDown(true, with...)
		if _, _, err := f.fetch(without[0], task, control.FileQuery{Path: "a"}); !errors.Is(err, core.CodeError(core.CodeBusy)) {
			t.Errorf("with both holders down: %v", err)
		}
		f.setDown(false, with...)
		if err := errors.Join(with[0].store.Drop(1), with[1].store.Drop(1)); err != nil {
			t.Fatal(err)
		}
		if _, _, err := f.fetch(without[0], task, control.FileQuery{Path: "a"}); !errors.Is(err, taskfiles.ErrGone) {
			t.Errorf("with both copies deleted: %v", err)
		}
	})
}

func TestRepairMakesNoMoreCopiesThanWantedAndKeepsTheirAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.setDown(true, f.members[1], f.members[2])
		if task := f.handOver(f.leave(1, map[string][]byte{"a": nil}, "a")); task.Result.Copies != 1 {
			t.Fatalf("with one member up: %v", task.Result)
		}
		f.setDown(false, f.members...)
		for _, m := range slices.Concat(f.members, f.members) {
			f.drain(m, m)
		}
		with, without := f.holders(1)
		if len(with) != 2 {
			t.Fatalf("%d copies, want 2", len(with))
		}
		with[0].release(t.Context(), true)
		want, _ := with[0].store.List()
		if got, _ := without[0].store.List(); !slices.Equal(got, want) {
			t.Errorf("after a holder has left, the third member has %v, want %v", got, want)
		}
	})
}

func TestAMemberWithoutRoomIsPassedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for fence := range core.Fence(6) {
			full := f.members[fence%3]
			f.setFree(diskSize)
			full.free.Store(90 << 20)
			task := f.handOver(f.leave(fence+1, map[string][]byte{"a": randomBytes(1 << 20)}, "a"))
			if _, without := f.holders(fence + 1); task.Result.Copies != 2 || without[0] != full {
				t.Errorf("%v, and m%d has no copy", task.Result, without[0].id)
			}
		}
	})
}

func TestResultsThatFitNowhereStayOnTheWorkerAndAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for _, m := range f.members {
			m.free.Store(104 << 20) // 4 MiB above twice the reserve, of which a pool gets half
		}
		task := f.handOver(f.leave(1, map[string][]byte{"a": randomBytes(8 << 20)}, "a"))
		if why := task.Result.NotCopied; task.Result.Copies != 0 || !strings.Contains(why, "the results of the pool spot may take 2 MiB there") {
			t.Fatalf("got %v", task.Result)
		}
		synctest.Wait() // a member to which the archive was relayed may still be discarding it
		for _, m := range f.members {
			if left, _ := os.ReadDir(filepath.Join(m.store.dir, "spot")); len(left) > 0 {
				t.Errorf("m%d keeps %v", m.id, left)
			}
		}
		if task := f.handOver(f.leave(2, map[string][]byte{"a": randomBytes(1 << 20)}, "a")); task.Result.Copies != 2 {
			t.Errorf("the refused upload still counts against the pool: %v", task.Result)
		}
		restarted := f.restarted(0)
		if now, later := f.worker.OnlyHere(), restarted.OnlyHere(); now != 1 || later != 1 {
			t.Errorf("%d results are only on the worker, and %d after its restart; want 1", now, later)
		}
		rejoined := f.restarted(99)
		if own, stranded := rejoined.OnlyHere(), rejoined.Stranded(); own != 0 || stranded != 1 {
			t.Errorf("under a new identity, %d results keep the worker and %d are stranded; want 0 and 1", own, stranded)
		}
		if err := stored.In(f.worker.dataDir).Drop(1); err != nil || f.worker.OnlyHere() != 0 {
			t.Errorf("a result that was deleted still counts: %v", err)
		}
	})
}

// archiveOf returns an archive with about so many bytes.
func archiveOf(t testing.TB, size int) io.Reader {
	var b bytes.Buffer
	w := archive.NewWriter(&b, nil)
	w.BeginOutput(0, 0)
	_, _ = w.Write(make([]byte, size))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return &b
}

func TestOnePoolLeavesRoomForTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFixture(t).members[0]
		m.free.Store(112 << 20)
		fill := func(pool string, first core.Fence) (stored int) {
			for m.store.put(arrival{fence: first + core.Fence(stored), pool: pool}, archiveOf(t, 1<<20-8<<10)) == nil {
				stored++
			}
			return stored
		}
		// Of 12 MiB, the first pool gets a half. Each later one gets a third of what is left.
		if got := []int{fill("a", 100), fill("b", 200), fill("c", 300), fill("d", 400)}; !slices.Equal(got, []int{6, 2, 1, 1}) {
			t.Errorf("the pools have stored %v MiB", got)
		}
	})
}

func TestAStoreKeepsOnlyWholeArchivesAndNeverReplacesOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFixture(t).members[0]
		a := arrival{fence: 1, pool: "spot"}
		for _, r := range []io.Reader{strings.NewReader(""), strings.NewReader("no archive at all"), io.MultiReader(archiveOf(t, 9), iotest.ErrReader(io.ErrUnexpectedEOF))} {
			if err := m.store.put(a, r); err == nil {
				t.Error("a broken archive was stored")
			}
		}
		if err := errors.Join(m.store.put(a, archiveOf(t, 10)), m.store.put(a, archiveOf(t, 50_000))); err != nil {
			t.Fatal(err)
		}
		files, _ := os.ReadDir(filepath.Join(m.store.dir, "spot"))
		if held := m.store.held["spot"]; len(files) != 1 || held.Bytes != diskBlock || held.Inodes != 1 {
			t.Errorf("the store has %v, and counts %+v; want the first archive alone", files, held)
		}
	})
}

func TestAnUploadWithoutProgressGoesToAnotherMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var uploads atomic.Int64
		f.onRequest(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if uploads.Add(1) == 1 {
				swallow(w, r, next)
				return
			}
			next.ServeHTTP(w, r)
		})
		g := f.leave(1, map[string][]byte{"a": nil}, "a")
		f.worker.Send(g)
		<-time.After(f.worker.limits.silence)
		if task := f.awaitSent(g); task.Result.Copies != 2 {
			t.Errorf("got %v, want two copies", task.Result)
		}
	})
}

// A slowBody gives 4 KiB for each tick, like a slow link.
type slowBody struct {
	io.ReadCloser
	ticks <-chan time.Time
}

func (b slowBody) Read(p []byte) (int, error) {
	<-b.ticks
	return b.ReadCloser.Read(p[:min(len(p), 4<<10)])
}

func TestASlowUploadThatGetsOnIsNotGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.setDown(true, f.members[1], f.members[2])
		f.onRequest(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			// The sender's writes end at once, as if the buffers of sockets had taken everything.
			buffered, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			r.Body = slowBody{io.NopCloser(bytes.NewReader(buffered)), time.Tick(time.Second)}
			next.ServeHTTP(w, r)
		})
		g := f.leave(1, map[string][]byte{"a": randomBytes(256 << 10)}, "a")
		f.worker.Send(g)
		<-time.After(5 * time.Minute) // reading it takes more than a minute
		if task := f.awaitSent(g); task.Result.Copies != 1 {
			t.Errorf("got %v", task.Result)
		}
	})
}

func TestAnUploadThatBreaksOffIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var uploads atomic.Int64
		f.onRequest(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if uploads.Add(1) <= 4 {
				_, _ = io.CopyN(io.Discard, r.Body, 1<<20)
				panic(http.ErrAbortHandler)
			}
			next.ServeHTTP(w, r)
		})
		data := randomBytes(4 << 20)
		task := f.handOver(f.leave(1, map[string][]byte{"a": data}, "a"))
		if files, _, err := f.fetch(f.members[0], task, control.FileQuery{Path: "a"}); err != nil || files["a"] != string(data) {
			t.Errorf("%v: got %d bytes, %v", task.Result, len(files["a"]), err)
		}
	})
}

func TestAnAbortedHandOverIsNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		arrived := make(chan struct{}, 1)
		f.onRequest(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if strings.HasSuffix(r.URL.Path, "/1") {
				select {
				case arrived <- struct{}{}:
				default: // a later try
				}
				swallow(w, r, next)
				return
			}
			next.ServeHTTP(w, r)
		})
		f.worker.Send(f.leave(1, map[string][]byte{"a": nil}, "a"))
		nettest.Await(t, arrived, "the upload")
		if sending := f.worker.Sending(); !slices.Equal(sending, []core.Fence{1}) || f.worker.OnlyHere() != 1 {
			t.Errorf("sending %v", sending)
		}
		f.worker.Abort(1)
		if task := f.handOver(f.leave(2, map[string][]byte{"a": nil}, "a")); task.Result.Copies != 2 || f.worker.OnlyHere() != 1 {
			t.Errorf("got %v, and %d results are only on the worker", task.Result, f.worker.OnlyHere())
		}
	})
}
