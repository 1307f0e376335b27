package fetch

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"hb/core/bundle"
)

// A batch is a task and its retries, whose runs are fetched into the current directory.
type batch struct {
	t         *testing.T
	submitted time.Time
	journal   string
	member    member
	session   *Session // nil: each fetch is a process of its own
	said      string
}

// inOneProcessAndInSeveral runs a test with one session whose journal has no file, and with a new session for each fetch.
func inOneProcessAndInSeveral(t *testing.T, local map[string]string, test func(*testing.T, *batch)) {
	for _, name := range []string{"one process", "several"} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			write(t, ".", local)
			b := &batch{t: t, member: member{sent: map[string]*bundle.Manifest{}}}
			b.submitted = (&world{t: t, tmp: t.TempDir()}).now()
			if name == "several" {
				b.journal = filepath.Join(t.TempDir(), "journal")
			} else {
				b.session = &Session{}
			}
			test(t, b)
		})
	}
}

// run returns a successful run of a line, which has left some files.
func (b *batch) run(line string, files map[string]string) Result {
	dir := b.t.TempDir()
	write(b.t, dir, files)
	return Result{Task: dir, Repeats: line, Line: line, Submitted: b.submitted}
}

// fetchWith fetches a rule from a source, and completes the run as a Download does.
func (b *batch) fetchWith(source Source, r Result, rule string) error {
	s := b.session
	if s == nil {
		s = &Session{}
		s.Journal.Path = b.journal
		defer s.Journal.Close()
	}
	s.Source = source
	s.Notify = func(text string) { b.said += text + "\n" }
	targets, err := planOf(b.t, rule).Targets(Element{}, onlyThere)
	must(b.t, err)
	err = s.Fetch(b.t.Context(), r, targets[0])
	if err == nil && !r.Partial {
		s.Complete(r)
	}
	return err
}

func (b *batch) fetch(r Result, rule string) {
	b.t.Helper()
	must(b.t, b.fetchWith(b.member.source, r, rule))
}

// fetchBroken fetches from a member that fails before the last file in the order of names is known to be whole.
func (b *batch) fetchBroken(r Result, rule string) {
	b.t.Helper()
	broken := func(ctx context.Context, task, path string, filter bundle.Filter) (io.ReadCloser, error) {
		body, err := b.member.source(ctx, task, path, filter)
		if err != nil {
			return nil, err
		}
		all, err := io.ReadAll(body)
		return io.NopCloser(io.MultiReader(bytes.NewReader(all[:len(all)-bundle.End]), iotest.ErrReader(io.ErrClosedPipe))), err
	}
	if b.fetchWith(broken, r, rule) == nil {
		b.t.Fatal("a broken fetch has succeeded")
	}
}

func TestALinesResultsComeFromOneRun(t *testing.T) {
	for _, rule := range []string{"out", ".", "out/*"} {
		inOneProcessAndInSeveral(t, map[string]string{"out/mine": "mine"}, func(t *testing.T, b *batch) {
			first := b.run("1", map[string]string{
				"out/a.1": "1", "out/caf\xe9/deep/b.1": "1", "out/fixed": "1", "out/link": "-> a.1", "out/type/x": "1", "out/z": "1",
			})
			must(t, os.Link(first.Task+"/out/a.1", first.Task+"/out/h.1"), os.Link(first.Task+"/out/a.1", first.Task+"/out/i.1"))
			b.fetchBroken(first, rule)
			failed := b.run("1", map[string]string{"out/a.2": "2"})
			failed.Partial = true
			b.fetch(failed, rule)
			b.fetch(b.run("1", map[string]string{"out/a.3": "3", "out/fixed": "3", "out/type": "3"}), rule)
			if _, err := os.Stat("out/caf\xe9"); err == nil {
				t.Fatal("a directory of the first run is left")
			}
			wantFiles(t, map[string]string{"out/mine": "mine", "out/a.3": "3", "out/fixed": "3", "out/type": "3"})
		})
	}
}

func TestARepetitionRemovesNothingThatOthersHaveWrittenOrChanged(t *testing.T) {
	inOneProcessAndInSeveral(t, map[string]string{"out/existed": "mine", "out/equal": "1"}, func(t *testing.T, b *batch) {
		must(t, os.Chtimes("out/equal", time.Time{}, time.Now().Add(time.Hour)))
		b.fetchBroken(b.run("1", map[string]string{
			"out/edited": "1", "out/equal": "1", "out/existed": "1", "out/shared": "both", "out/sub/stale": "1", "out/z": "1",
		}), "out")
		other := b.run("2", map[string]string{"out/other": "2", "out/shared": "both"})
		other.Partial = true
		must(t, os.Chtimes(other.Task+"/out/shared", time.Time{}, time.Unix(1, 0)))
		b.fetch(other, "out")
		before, err := os.Stat("out/edited")
		must(t, err)
		(&world{t: t, tmp: t.TempDir()}).now()
		write(t, ".", map[string]string{"out/edited": "x", "out/sub/notes": "mine"})
		must(t, os.Chtimes("out/edited", time.Time{}, before.ModTime()))

		b.fetch(b.run("1", map[string]string{"out/new": "3"}), "out")
		wantFiles(t, map[string]string{
			"out/edited": "x", "out/equal": "1", "out/existed": "1", "out/shared": "both", "out/sub/notes": "mine", "out/other": "2", "out/new": "3",
		})
		for _, name := range []string{"out/edited", "out/existed"} {
			if !strings.Contains(b.said, "kept "+name) {
				t.Errorf("hb says %q, want it to name %s", b.said, name)
			}
		}
	})
}

func TestARepetitionRemovesOnlyFromWhereItWrites(t *testing.T) {
	inOneProcessAndInSeveral(t, nil, func(t *testing.T, b *batch) {
		failed := b.run("1", map[string]string{"out/a.csv": "1", "out/a.log": "1"})
		failed.Partial = true
		b.fetch(failed, "out:aside")
		b.fetch(failed, "out")
		second := b.run("1", map[string]string{"out/b.csv": "2"})
		b.fetch(second, "out/*.csv")
		wantFiles(t, map[string]string{"aside/a.csv": "1", "aside/a.log": "1", "out/a.log": "1", "out/b.csv": "2"})
		b.fetch(second, ".")
		wantFiles(t, map[string]string{"aside/a.csv": "1", "aside/a.log": "1", "out/b.csv": "2"})
	})
}

func TestAResultThatHasArrivedWholeIsNeverRemoved(t *testing.T) {
	inOneProcessAndInSeveral(t, nil, func(t *testing.T, b *batch) {
		first := b.run("1", map[string]string{"out/a": "1", "out/b": "1"})
		b.fetchBroken(first, "out")
		b.fetch(first, "out")
		b.fetch(b.run("1", map[string]string{"out/c": "2"}), "out")
		wantFiles(t, map[string]string{"out/a": "1", "out/b": "1", "out/c": "2"})
	})
}

func TestWhatATaskHasRenamedSinceAFetchWhileItRanIsRemoved(t *testing.T) {
	inOneProcessAndInSeveral(t, nil, func(t *testing.T, b *batch) {
		r := b.run("1", map[string]string{"out/_temporary/a": "1"})
		must(t, os.Chmod(r.Task+"/out/_temporary", 0o555))
		r.Partial = true
		b.fetch(r, "out")
		must(t, os.Chmod(r.Task+"/out/_temporary", 0o755), os.Rename(r.Task+"/out/_temporary/a", r.Task+"/out/a"), os.Remove(r.Task+"/out/_temporary"))
		r.Partial = false
		b.fetch(r, "out")
		wantFiles(t, map[string]string{"out/a": "1"})
	})
}

func TestARepetitionUndoesWhatOnlyTheFirstRunDidToASentFile(t *testing.T) {
	inOneProcessAndInSeveral(t, map[string]string{"data/in": "sent"}, func(t *testing.T, b *batch) {
		must(t, os.Chmod("data/in", 0o600))
		b.submitted = (&world{t: t, tmp: t.TempDir()}).now()
		var sent bytes.Buffer
		must(t, bundle.Pack(&sent, []bundle.Item{{Path: "data", Name: "data"}}))
		runs := []Result{b.run("1", nil), b.run("1", nil)}
		for _, r := range runs {
			root, err := os.OpenRoot(r.Task)
			must(t, err)
			b.member.sent[r.Task] = &bundle.Manifest{}
			must(t, bundle.Unpacker{Sent: b.member.sent[r.Task]}.Unpack(bytes.NewReader(sent.Bytes()), root), root.Close())
		}
		write(t, runs[0].Task, map[string]string{"data/in": "changed", "data/z": "1"})
		b.fetchBroken(runs[0], "data")
		wantFiles(t, map[string]string{"data/in": "changed"})
		b.fetch(runs[1], "data")
		wantFiles(t, map[string]string{"data/in": "sent"})
	})
}

func TestAResultMayTurnFromADirectoryIntoAFileAndBack(t *testing.T) {
	dir := map[string]string{"out/sub/a": "in a directory"}
	file := map[string]string{"out": "a file"}
	for _, runs := range [][]map[string]string{{dir, file}, {file, dir}, {dir, file, file}} {
		inOneProcessAndInSeveral(t, nil, func(t *testing.T, b *batch) {
			last := len(runs) - 1
			for i, files := range runs {
				r := b.run("1", files)
				r.Partial = i < last
				b.fetch(r, "out")
			}
			wantFiles(t, runs[last])
		})
	}
}

func TestTheUsersOwnDirectoryStillReceivesAFile(t *testing.T) {
	inOneProcessAndInSeveral(t, nil, func(t *testing.T, b *batch) {
		must(t, os.Mkdir("out", 0o755))
		failed := b.run("1", map[string]string{"out/a": "1"})
		failed.Partial = true
		b.fetch(failed, "out")
		b.fetch(b.run("1", map[string]string{"out": "2"}), "out")
		wantFiles(t, map[string]string{"out/out": "2"})
	})
}

// A kill can come after any line of the journal. The test restores the journal and the files as they were then.
func TestWhatAKilledFetchHasLeftIsRemovedOrNamed(t *testing.T) {
	for _, left := range []string{"out/.a.hb-0", "out/a"} {
		t.Chdir(t.TempDir())
		b := (&batch{t: t}).separate(filepath.Join(t.TempDir(), "journal"))
		failed := b.run("1", map[string]string{"out/a": "1"})
		failed.Partial = true
		b.fetch(failed, "out")
		text, err := os.ReadFile(b.journal)
		must(t, err)
		cut := bytes.LastIndex(text, []byte("\nadd")) // the file is renamed, but that is not recorded
		if left != "out/a" {
			cut = bytes.LastIndex(text[:cut], []byte("\nadd"))
			must(t, os.Rename("out/a", left))
		}
		must(t, os.WriteFile(b.journal, text[:max(cut, 0)], 0o600))
		b.fetch(b.run("1", map[string]string{"out/b": "2"}), "out")
		if _, err := os.Stat(left); err == nil && !strings.Contains(b.said, "kept out/a") {
			t.Errorf("%s is left, and hb says %q", left, b.said)
		}
	}
}
