package taskfiles

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"hb/core"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
	"hb/core/items"
	"hb/core/node/status"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

func TestALineGetsIntoTheWordsAndTheEnvironmentOfItsElement(t *testing.T) {
	spec := &wire.Spec{
		Argv: []string{"cp", "{}", "{.}.bak"}, Args: []string{"{#}"}, Env: []string{"A={}", ledger.EnvArrayIndex + "=2", ledger.EnvArrayID + "=x"},
		Items: &wire.Blob{Id: make([]byte, 32)},
	}
	if n := elementOf(spec); n != 2 {
		t.Fatalf("it is element %d", n)
	}
	m := New(Options{})
	m.lines.assigned.Store(core.Fence(5), items.Item{N: 7, Line: []byte("a \xff.txt")}) // it has failed before, as 7
	got, err := m.FillLine(5, spec)
	if err != nil {
		t.Fatal(err)
	}
	env := got.Env
	for _, want := range []string{"A={}", "HB_ARRAY_INDEX=7", "HB_ARRAY_ITEM=a \xff.txt", "HB_ARRAY_ID=x"} {
		if !slices.Contains(env, want) {
			t.Errorf("the environment has no %q: %q", want, env)
		}
	}
	if !slices.Equal(got.Argv, []string{"cp", "a \xff.txt", "a \xff.bak"}) || got.Args[0] != "7" || spec.Argv[1] != "{}" {
		t.Errorf("the words are %q and %q, of %q", got.Argv, got.Args, spec.Argv)
	}
	if _, is := m.lines.assigned.Load(core.Fence(5)); is {
		t.Error("an attempt that has begun keeps its line")
	}
	m.lines.assigned.Store(core.Fence(7), items.Item{N: 3})
	array := &wire.Spec{Argv: []string{"echo ${#}"}, Items: spec.Items}
	if got, err := m.FillLine(7, array); err != nil || got.Argv[0] != array.Argv[0] {
		t.Errorf("the retry of an array: got %v, %v; want the command unchanged", got, err)
	}
	plain := &wire.Spec{Argv: []string{"{}"}}
	if got, err := m.FillLine(6, plain); got != plain || err != nil {
		t.Errorf("a task without lines: got %v, %v; want it unchanged", got, err)
	}
}

func TestALineThatExpandsTooFarIsAnError(t *testing.T) {
	m := New(Options{})
	marks := slices.Repeat([]string{"{}"}, 150)
	for _, spec := range []*wire.Spec{{Argv: marks}, {Name: "defined", Args: marks}} {
		spec.Items = &wire.Blob{Id: make([]byte, 32)}
		m.lines.assigned.Store(core.Fence(5), items.Item{N: 1, Line: make([]byte, items.MaxLine)})
		if _, err := m.FillLine(5, spec); err == nil {
			t.Errorf("task %q: got no error for a command of 18 MB", spec.Name)
		}
	}
}

func TestTheItemsOfTheLastTasksAreHeldInMemory(t *testing.T) {
	var l lineCache
	for n := range maxLists + 1 {
		l.add(blobs.ID{byte(n)}, &items.List{})
		l.get(blobs.ID{0}) // it is used all the time
	}
	if l.get(blobs.ID{0}) == nil || l.get(blobs.ID{1}) != nil || l.get(blobs.ID{maxLists}) == nil || len(l.lists) != maxLists {
		t.Errorf("%d lists are held, and not those that are used", len(l.lists))
	}
}

// The files of a task by root's node are its user's, and nobody else's way leads to them.
func TestTheFilesOfALineAreTheirUsers(t *testing.T) {
	const user = 65534
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/in", []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	as := &wire.RunnerUser{Uid: user, Gid: user}
	want := user
	if os.Geteuid() != 0 {
		as, want = nil, os.Geteuid()
	}
	m := New(Options{DataDir: dir})
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := bundle.Pack(w, []bundle.Item{{Path: dir + "/in", Name: "sub/in"}}); err != nil {
		t.Fatal(err)
	}
	_ = w.Close()
	if err := m.unpack(t.Context(), Attempt{Fence: 9, User: func() *wire.RunnerUser { return as }}, source{r: r}); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{".", "sub", "sub/in"} {
		info, err := os.Stat(filepath.Join(workdir.Path(dir, 9), path))
		if err != nil {
			t.Fatal(err)
		}
		if uid := int(info.Sys().(*syscall.Stat_t).Uid); uid != want {
			t.Errorf("%s is of user %d", path, uid)
		}
	}
}

// A task may have thousands of lines: if each read the files of all, they would take the square of
// their number.
func TestOnlyTheFilesOfItsLineAreReadForAnElement(t *testing.T) {
	f := someFiles(t, func() status.MembersView {
		return status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}}}
	}, nil)
	name := f.o.DataDir + "/in"
	var all bytes.Buffer
	if err := os.WriteFile(name, make([]byte, blobs.PieceSize), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := bundle.Pack(&all, []bundle.Item{{Path: name, Name: "in"}}); err != nil {
			t.Fatal(err)
		}
	}
	size := uint64(all.Len())
	text := bytes.Clone(all.Bytes())
	id, _, err := f.store.Put(&all, int64(size))
	if err != nil {
		t.Fatal(err)
	}
	text[size-1]++ // on the disk the files of the second are damaged
	if err := os.WriteFile(f.store.Path(id), text, 0o600); err != nil {
		t.Fatal(err)
	}
	own := &wire.Blob{Id: id[:], Size: size}
	for n, well := range []bool{true, false} {
		a := Attempt{Fence: core.Fence(n + 1), Spec: &wire.Spec{Files: own}, User: func() *wire.RunnerUser { return nil }}
		err := f.unpackItem(t.Context(), a, 0, items.Item{From: uint64(n) * size / 2, Size: size / 2})
		if (err == nil) != well {
			t.Errorf("line %d: %v", n+1, err)
		}
	}
}
