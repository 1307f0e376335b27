package fetch

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/bundle"
)

var seeds = flag.Int("seeds", 25, "how many histories TestNoFileIsLostOrMislabelled tries")

// A history has so many steps, and at most so many swaps among them.
const steps, swaps = 20, 3

// job is a task with a line for each element, as a cluster remembers it.
type job struct {
	plan      Plan
	files     []byte // the bundle that was sent
	submitted time.Time
	step      int // of the submit
	elements  []element
}

type element struct {
	Element
	Result
}

// world is a user's directory, and the tasks that the user has submitted from there. All contents
// are unique, and say who wrote them.
type world struct {
	t       *testing.T
	rand    *rand.Rand
	member  member
	tmp     string
	step    int
	swapped int
	jobs    []*job
	wrote   map[string]int // the step at which the user put some contents into their place
}

func (w *world) pick(words ...string) string { return words[w.rand.IntN(len(words))] }

// now returns a time after that of every file so far, and before that of every later one.
func (w *world) now() time.Time {
	stamp := func() time.Time {
		must(w.t, os.WriteFile(w.tmp+"/clock", []byte("x"), 0o644))
		info, err := os.Stat(w.tmp + "/clock")
		must(w.t, err)
		return info.ModTime()
	}
	now := time.Now()
	for !stamp().After(now) {
	}
	return now
}

// edit writes a file here, sometimes with an old time, as mv and cp -p do.
func (w *world) edit(name string) {
	text := fmt.Sprint("user ", name, " ", w.step)
	write(w.t, ".", map[string]string{name: text})
	w.wrote[text] = w.step
	if old := time.Now().Add(-time.Duration(1+w.rand.IntN(1000)) * time.Hour); w.rand.IntN(3) == 0 {
		must(w.t, os.Chtimes(name, old, old))
	}
}

// stash writes directories elsewhere, which swap later puts into place.
func (w *world) stash() {
	for n := range swaps {
		for _, name := range []string{"out", "src/a", "1/out", "3/out"} {
			write(w.t, fmt.Sprint(w.tmp, "/stash", n), map[string]string{name: fmt.Sprint("user stash ", n, " ", name)})
		}
	}
}

// swap replaces a directory by one whose files are older than every submit. Sometimes it adds a
// file afterwards, which hides the rename in the directory's times.
func (w *world) swap(dir string) {
	if w.swapped == swaps {
		return
	}
	stash := fmt.Sprint(w.tmp, "/stash", w.swapped)
	w.swapped++
	must(w.t, os.RemoveAll(dir), os.MkdirAll(path.Dir(dir), 0o755), os.Rename(stash, dir))
	for _, text := range read(w.t, dir) {
		w.wrote[text] = w.step
	}
	if w.rand.IntN(2) == 0 {
		w.edit(dir + "/notes")
	}
}

func (w *world) submit() {
	j := &job{plan: planOf(w.t, strings.Fields(w.pick("out", "{}.out", "out:{#}.out", "src {}.out", "src/a out:res/", "*.out:res/"))...), step: w.step}
	var b bytes.Buffer
	must(w.t, bundle.Pack(&b, []bundle.Item{{Path: "src", Name: "src"}}))
	j.files, j.submitted = b.Bytes(), w.now()
	w.run(j, []Element{line(1, "1"), line(2, "2"), line(3, "3")})
}

func (w *world) retry(old *job) {
	var failed []Element
	for _, e := range old.elements {
		if e.Partial {
			failed = append(failed, e.Element)
		}
	}
	w.run(&job{plan: old.plan, files: old.files, submitted: old.submitted, step: old.step}, failed)
}

// run runs elements, of which some fail half-way and some change an input.
func (w *world) run(j *job, elements []Element) {
	for _, e := range elements {
		dir, err := os.MkdirTemp(w.tmp, "task")
		must(w.t, err)
		root, err := os.OpenRoot(dir)
		must(w.t, err)
		w.member.sent[dir] = &bundle.Manifest{}
		must(w.t, bundle.Unpacker{Sent: w.member.sent[dir]}.Unpack(bytes.NewReader(j.files), root), root.Close())
		r := Result{Task: dir, Partial: w.rand.IntN(3) == 0, HasInputs: true, Submitted: j.submitted, Started: time.Now().Add(fileClockLag)}
		w.now()
		text := fmt.Sprintf("line %d step %d partial=%v", e.Item.N, w.step, r.Partial)
		write(w.t, dir, map[string]string{"out": text, e.Item.Fill("{}.out"): text})
		if w.rand.IntN(6) == 0 {
			write(w.t, dir, map[string]string{"src/a": text})
		}
		j.elements = append(j.elements, element{e, r})
	}
	w.jobs = append(w.jobs, j)
}

func (w *world) fetch(j *job) {
	before, said := read(w.t, "."), ""
	s := &Session{Source: w.member.source, Force: w.rand.IntN(8) == 0, Notify: func(text string) { said += text + "\n" }}
	for _, e := range j.elements {
		targets, err := j.plan.Targets(e.Element, onlyThere)
		must(w.t, err)
		for _, target := range targets {
			if err := s.Fetch(w.t.Context(), e.Result, target); err != nil {
				said += err.Error() + "\n"
			}
		}
	}
	w.check(j, before, read(w.t, "."), said)
}

func (w *world) check(j *job, before, after map[string]string, said string) {
	contents := slices.Collect(maps.Values(after))
	for name, old := range before {
		step, byUser := w.wrote[old]
		switch now := after[name]; {
		case now == old:
		case now == "":
			w.t.Errorf("%s is gone", name)
		case byUser && step > j.step, strings.HasSuffix(now, "partial=true"), strings.HasPrefix(now, "user"):
			if !slices.Contains(contents, old) || !strings.Contains(said, name) {
				w.t.Errorf("%s had %q and has %q, without a backup or a message: %q", name, old, now, said)
			}
		}
	}
	for name, text := range after {
		if n, isResult := strings.CutPrefix(text, "line "); isResult && !strings.HasPrefix(name, "src/") && !strings.HasPrefix(strings.TrimPrefix(name, "res/"), n[:1]) {
			w.t.Errorf("%s has %q", name, text)
		}
	}
	for _, e := range j.elements {
		left := read(w.t, e.Task)["out"]
		if !slices.Contains(contents, left) && !strings.Contains(said, "kept ") && !strings.Contains(said, "is not fetched: it is newer") {
			w.t.Errorf("%q has not arrived, and hb says %q", left, said)
		}
	}
}

// TestNoFileIsLostOrMislabelled sends, edits, moves directories, fails, retries and fetches at
// random. A file that was edited or moved into place after a submit, and any file that an input or
// a partial result replaces, must survive with a message; each result must arrive under its own
// line's number, or be reported.
func TestNoFileIsLostOrMislabelled(t *testing.T) {
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), tmp: t.TempDir(), wrote: map[string]int{}}
			w.member = member{sent: map[string]*bundle.Manifest{}, older: seed%4 == 3}
			t.Chdir(t.TempDir())
			w.edit("src/a")
			w.edit("src/b")
			w.stash()
			w.submit()
			for w.step = 1; w.step <= steps && !t.Failed(); w.step++ {
				switch j := w.jobs[w.rand.IntN(len(w.jobs))]; w.rand.IntN(8) {
				case 0:
					w.submit()
				case 1:
					w.retry(j)
				case 2, 3:
					w.edit(w.pick("src/a", "src/b", "1/out", "2.out", "res/3/out", "1/src/a"))
				case 4:
					w.swap(w.pick("1", "2", "res", "res/3"))
				default:
					w.fetch(j)
				}
				w.now()
			}
		})
	}
}
