package runnerd

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"hb/core"
	"hb/core/bundle"
	"hb/core/files/space"
	"hb/core/tasks/spool"
	"hb/core/tasks/workdir"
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
	root, err := workdir.Make(data, f, false)
	check(t, err, bundle.Pack(&b, []bundle.Item{{Path: from, Name: "."}}))
	check(t, bundle.Unpacker{Sent: &sent}.Unpack(&b, root), root.Close())
	check(t, workdir.WriteManifest(data, f, &sent))
	return workdir.Path(data, f)
}

func TestTheTaskThatWroteMostIsStopped(t *testing.T) {
	data, from := t.TempDir(), t.TempDir()
	check(t, os.WriteFile(from+"/input", make([]byte, 2<<20), 0o644))
	usage := space.Usage{Total: space.Amount{Bytes: 40 << 20}, Free: space.Amount{Bytes: 1 << 20}}
	g := diskGuard{usage: func(string) (space.Usage, error) { return usage, nil }, watching: true}
	var all []*attempt
	for i, size := range []int{0, 512 << 10, 1 << 20} {
		a := &attempt{fence: core.Fence(i + 1), surroundings: &surroundings{dataDir: data}, spool: spool.New(t.TempDir(), &wire.RunnerExec{})}
		all = append(all, a)
		g.watch(a)
		if size == 0 {
			unpacked(t, data, a.fence, from) // big, but it has written nothing
		} else {
			dir := unpacked(t, data, a.fence, t.TempDir()) + "/Entw\xfcrfe" // names need not be UTF-8
			check(t, os.Mkdir(dir, 0o700), os.WriteFile(dir+"/log", make([]byte, size), 0o644))
		}
	}
	if g.check(data, g.watched, false); len(g.stopped) > 0 {
		t.Fatalf("stopped above the floor: %v", g.stopped)
	}
	usage.Free.Bytes--
	check(t, os.Mkdir(workdir.SparesDir(data), 0o700), os.WriteFile(workdir.SparesDir(data)+"/spare", nil, 0o600))
	if g.check(data, g.watched, false); len(g.stopped) > 0 {
		t.Fatalf("stopped while there were spares to delete: %v", g.stopped)
	}
	if g.check(data, g.watched, false); len(g.stopped) != 1 || g.stopped[all[2]] == "" {
		t.Fatalf("stopped %v", g.stopped)
	}
	result := &wire.Result{Exit: 137}
	g.release(all[2], result)
	if _, err := os.Stat(workdir.Path(data, 3)); err == nil || !strings.Contains(string(result.StderrTail), "hb stopped it") {
		t.Errorf("its directory: %v; it says %q", err, result.StderrTail)
	}
}
