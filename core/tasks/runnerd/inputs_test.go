package runnerd

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/files/space"
	"hb/core/wire"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// unpacked makes the directory of an attempt with a copy of the files in from.
func unpacked(t *testing.T, data string, f core.Fence, from string) string {
	t.Helper()
	var b bytes.Buffer
	var sent bundle.Manifest
	root, err := MakeWorkDir(data, f, false)
	check(t, err, bundle.Pack(&b, []bundle.Item{{Path: from, Name: "."}}))
	check(t, bundle.Unpacker{Sent: &sent}.Unpack(&b, root), root.Close())
	check(t, WriteManifest(data, f, &sent))
	return WorkDir(data, f)
}

func TestOnlyEqualInputsAreKeptOnce(t *testing.T) {
	data, from, sent := t.TempDir(), t.TempDir(), time.Unix(1e9, 0)
	for _, name := range []string{"/model", "/patched"} {
		check(t, os.WriteFile(from+name, []byte("sent"), 0o644), os.Chtimes(from+name, sent, sent))
	}
	first, second := unpacked(t, data, 1, from), unpacked(t, data, 2, from)
	check(t, os.WriteFile(second+"/patched", []byte("mine"), 0o644), os.Chtimes(second+"/patched", sent, sent))
	var inputs sharedInputs
	inputs.share(data, 1)
	inputs.share(data, 2)
	for name, want := range map[string]bool{"/model": true, "/patched": false} {
		a, errA := os.Stat(first + name)
		b, errB := os.Stat(second + name)
		if check(t, errA, errB); os.SameFile(a, b) != want {
			t.Errorf("%s is shared: %v", name, !want)
		}
	}
	check(t, RemoveWorkDir(data, 1))
	if text, err := os.ReadFile(second + "/model"); err != nil || string(text) != "sent" {
		t.Errorf("without the first attempt the second has %q: %v", text, err)
	}
}

// The lines of a list end side by side on a machine with several slots.
func TestAttemptsThatEndTogetherKeepOneCopy(t *testing.T) {
	const attempts = 32
	data := t.TempDir()
	from := t.TempDir()
	check(t, os.WriteFile(from+"/model", bytes.Repeat([]byte("sent"), 1<<20), 0o644))
	for f := core.Fence(1); f <= attempts; f++ {
		unpacked(t, data, f, from)
	}
	var inputs sharedInputs
	inputs.share(data, 1)
	check(t, RemoveWorkDir(data, 1)) // the others must agree on a new holder
	var ending sync.WaitGroup
	for f := core.Fence(2); f <= attempts; f++ {
		ending.Go(func() { inputs.share(data, f) })
	}
	ending.Wait()
	info, err := os.Stat(WorkDir(data, attempts) + "/model")
	check(t, err)
	if links := info.Sys().(*syscall.Stat_t).Nlink; links != attempts-1 {
		t.Errorf("%d attempts share the file, want %d", links, attempts-1)
	}
}

func TestListsWhoseFilesDifferOnlyInContentsKeepOneCopyEach(t *testing.T) {
	const lines = 5
	data := t.TempDir()
	from := t.TempDir()
	built := time.Unix(1e9, 0)
	contents := []string{"even", "odd."}
	var inputs sharedInputs
	for f := core.Fence(1); f <= 2*lines; f++ {
		check(t, os.WriteFile(from+"/model", []byte(contents[f%2]), 0o644), os.Chtimes(from+"/model", built, built))
		unpacked(t, data, f, from)
		inputs.share(data, f)
	}
	for f := core.Fence(1); f <= 2*lines; f++ {
		name := WorkDir(data, f) + "/model"
		text, errRead := os.ReadFile(name)
		info, errStat := os.Stat(name)
		check(t, errRead, errStat)
		if links := info.Sys().(*syscall.Stat_t).Nlink; links != lines || string(text) != contents[f%2] {
			t.Errorf("attempt %d has %q with %d links, want %q with %d", f, text, links, contents[f%2], lines)
		}
	}
}

func TestTheTaskThatWroteMostIsStopped(t *testing.T) {
	data, from := t.TempDir(), t.TempDir()
	check(t, os.WriteFile(from+"/input", make([]byte, 2<<20), 0o644))
	usage := space.Usage{Total: space.Amount{Bytes: 40 << 20}, Free: space.Amount{Bytes: 1 << 20}}
	g := diskGuard{usage: func(string) (space.Usage, error) { return usage, nil }, watching: true}
	var all []*attempt
	for i, size := range []int{0, 512 << 10, 1 << 20} {
		a := &attempt{fence: core.Fence(i + 1), surroundings: &surroundings{dataDir: data}, spool: newSpool(t.TempDir() + "/spool")}
		all = append(all, a)
		g.watch(a)
		if size == 0 {
			unpacked(t, data, a.fence, from) // big, but it has written nothing
		} else {
			check(t, os.WriteFile(unpacked(t, data, a.fence, t.TempDir())+"/log", make([]byte, size), 0o644))
		}
	}
	if g.check(data, g.watched, false); len(g.stopped) > 0 {
		t.Fatalf("stopped above the floor: %v", g.stopped)
	}
	usage.Free.Bytes--
	if g.check(data, g.watched, false); len(g.stopped) != 1 || g.stopped[all[2]] == "" {
		t.Fatalf("stopped %v", g.stopped)
	}
	result := &wire.Result{Exit: 137}
	g.release(all[2], result)
	if _, err := os.Stat(WorkDir(data, 3)); err == nil || !strings.Contains(string(result.StderrTail), "hb stopped it") {
		t.Errorf("its directory: %v; it says %q", err, result.StderrTail)
	}
}
