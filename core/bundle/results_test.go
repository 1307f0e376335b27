package bundle

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"hb/core"
)

func TestFilter(t *testing.T) {
	for _, c := range []struct {
		filter       Filter
		root, name   string
		takes, below bool
	}{
		{Filter{Pattern: "*.csv"}, ".", "a.csv", true, true},
		{Filter{Pattern: "*.csv"}, ".", "d", false, false},
		{Filter{Pattern: "*.csv"}, ".", "d/a.csv", false, false},
		{Filter{Pattern: "*/a"}, ".", "d", false, true},
		{Filter{Pattern: "run*"}, ".", "run1/deep/x", true, true},
		{Filter{Pattern: "**/*.csv"}, ".", "a.csv", true, true},
		{Filter{Pattern: "**/*.csv"}, ".", "d/e", false, true},
		{Filter{Pattern: "**/*.csv"}, ".", "d/e/a.csv", true, true},
		{Filter{Pattern: QuoteMeta("a[1]*") + "?"}, ".", "a[1]*x", true, true},
		{Filter{Exclude: []string{".git"}}, ".", "src/.git/HEAD", false, false},
		{Filter{Exclude: []string{"venv/"}}, ".", "src/venv", false, false},
		{Filter{Exclude: []string{"src/*.o"}}, ".", "src/a.o", false, false},
		{Filter{Exclude: []string{"/a.o"}}, ".", "src/a.o", true, true},
		{Filter{Exclude: []string{"build"}}, "build", "build/a", true, true},
	} {
		if takes, below := c.filter.Takes(c.root, c.name); takes != c.takes || below != c.below {
			t.Errorf("%+v takes %s: %v, below: %v", c.filter, c.name, takes, below)
		}
	}
}

func TestResultsSayWhereEachFileComesFrom(t *testing.T) {
	from, dir := t.TempDir(), t.TempDir()
	do(t, os.WriteFile(from+"/same", nil, 0o644), os.WriteFile(from+"/edited", nil, 0o644))
	var sent, left bytes.Buffer
	var manifest Manifest
	do(t, Pack(&sent, []Item{{Path: from, Name: "."}}))
	do(t, Unpacker{Sent: &manifest}.Unpack(&sent, open(t, dir)))
	do(t, os.WriteFile(dir+"/edited", []byte("x"), 0o644), os.WriteFile(dir+"/new", nil, 0o644), os.WriteFile(dir+"/new.o", nil, 0o644),
		os.Symlink(dir+"/new", dir+"/latest"), os.Symlink("/etc", dir+"/out"), syscall.Mkfifo(dir+"/pipe", 0o644))
	results := &Results{Dir: dir, Sent: ParseManifest(manifest.Bytes()), Skip: true}
	do(t, Pack(&left, []Item{{In: open(t, dir), Path: ".", Name: ".", Results: results, Filter: &Filter{Exclude: []string{"*.o"}}}}))
	var got []string
	do(t, Walk(&left, func(e *Entry) error {
		got = append(got, fmt.Sprint(e.Name, e.Origin, e.Link, e.Skipped))
		return nil
	}))
	want := []string{
		fmt.Sprint("edited", Changed), fmt.Sprint("latest", Created, "new"), fmt.Sprint("new", Created),
		"0out is a link to /etc, which may lead out of the fetched path", "0pipe is a pipe: only files, directories and links can be packed",
		fmt.Sprint("same", Unchanged),
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestPackFindsAParentAndRefusesFilesWithoutASize(t *testing.T) {
	dir := t.TempDir()
	do(t, os.Mkdir(dir+"/build", 0o755))
	t.Chdir(filepath.Join(dir, "build"))
	pack(t, Item{Path: "..", Name: "src"})
	fault(t, Pack(&bytes.Buffer{}, []Item{{Path: "/proc/cpuinfo", Name: "x"}}), core.CodeBadInput, "size is not known")
}

func FuzzParseManifest(f *testing.F) {
	f.Add((&Manifest{files: map[uint64]stamp{1: {2, 3}}}).Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		if m := ParseManifest(b); m != nil && (ParseManifest(m.Bytes()) == nil || ParseManifest(b[:len(b)-1]) != nil) {
			t.Errorf("%x does not survive encoding, or is accepted when cut off", b)
		}
	})
}

func TestABundleWithAWarningIsWhole(t *testing.T) {
	root := taskDirectory(t)
	if err := root.WriteFile("kept", []byte("kept"), 0o644); err != nil {
		t.Fatal(err)
	}
	parts := []Part{partOf("kept", Filter{}, packPath(t, root, "kept", Filter{}))}
	var packed, got bytes.Buffer
	err := Select(&packed, parts, Selection{Path: ".", Skip: true, Warning: "others may be missing"})
	if err != nil || !bytes.Contains(packed.Bytes(), []byte(warningComment)) {
		t.Fatalf("Select wrote no warning: %v", err)
	}
	if err := Contents(&got, &packed); err != nil || got.String() != "kept" {
		t.Errorf("Contents = %q, %v; want kept", &got, err)
	}
}
