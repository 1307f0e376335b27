package journal

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestALaterProcessFindsWhatWasNotForgotten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "journal")
	first := &Journal{Path: path}
	for _, name := range []string{"whole", "shared", "partial"} {
		first.Add(Entry{Place: Place{1, name}, Line: "3", Run: name})
	}
	first.ForgetRun("3", "whole")
	first.Forget(Place{1, "shared"})
	defer first.Close() // as if the process was killed

	second := &Journal{Path: path}
	second.ForgetRun("3", "partial")
	if got := second.OfLine("3"); len(got) != 1 || got[0].Name != "partial" {
		t.Fatalf("got %+v, want only the entry of the partial run", got)
	}
	second.Forget(Place{1, "partial"})
	second.Close()
	if _, err := os.Stat(path); err == nil {
		t.Error("the file of an empty journal still exists")
	}
}

func TestOldJournalsExpire(t *testing.T) {
	dir := t.TempDir()
	for _, age := range []time.Duration{maxAge + time.Hour, maxAge - time.Hour, 0} {
		j := &Journal{Path: filepath.Join(dir, age.String())}
		j.Add(Entry{})
		j.Close()
		if err := os.Chtimes(j.Path, time.Time{}, time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	if left, err := os.ReadDir(dir); len(left) != 2 {
		t.Errorf("got %v, %v; want the two younger journals", left, err)
	}
}

func FuzzAnEntryIsReadBackWholeOrNotAtAll(f *testing.F) {
	f.Add("caf\xe9 \"a\"\nend", "out/%d\\", int64(-1), true)
	f.Fuzz(func(t *testing.T, name, source string, n int64, flag bool) {
		want := Entry{Place: Place{uint64(n), name}, Stamp: Stamp{1, 2, n, 4}, Line: "l", Source: source, Replaced: flag}
		line := string(appendEntry(nil, want))[1:]
		if got, ok := parseEntry(line); !ok || got != want {
			t.Errorf("%s: got %+v, want %+v", line, got, want)
		}
		for end := range len(line) {
			if got, ok := parseEntry(line[:end]); ok {
				t.Errorf("%s: got %+v, want no entry", line[:end], got)
			}
		}
		parseRemoval(name) // it must not panic
	})
}
