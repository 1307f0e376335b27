// Package fakeclock builds an hb whose wall clock a test can set. Linux has no namespace for the
// wall clock, so the build patches the standard library.
package fakeclock

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// patch is added to the package time, whose own Now is renamed to realNow.
const patch = `package time

import "sync/atomic"

var (
	offsetFile    string // set by the linker
	offsetSeconds atomic.Int64
)

func Now() Time {
	t := realNow()
	t.addSec(offsetSeconds.Load())
	return t
}

func loadOffset() {
	text, _ := readFile(offsetFile)
	if offset, err := ParseDuration(string(text)); err == nil {
		offsetSeconds.Store(int64(offset / Second))
	}
}

func init() {
	loadOffset()
	go func() {
		for {
			Sleep(100 * Millisecond)
			loadOffset()
		}
	}()
}
`

// Build builds an hb that adds the duration in offsetFile to its wall clock, and returns
// its path. Its monotonic clock is unchanged.
func Build(t *testing.T, offsetFile string) string {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	// A downloaded toolchain is in the module cache, where Go allows no overlay. A link gives it
	// another path.
	installed, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	root := filepath.Join(dir, "go")
	if err := os.Symlink(strings.TrimSpace(string(installed)), root); err != nil {
		t.Fatal(err)
	}

	original := filepath.Join(root, "src/time/time.go")
	source, err := os.ReadFile(original)
	if err != nil {
		t.Fatal(err)
	}
	added := filepath.Join(root, "src/time/fake.go")
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {
		original: write("time.go", strings.Replace(string(source), "\nfunc Now(", "\nfunc realNow(", 1)),
		added:    write("fake.go", patch),
	}})
	if err != nil {
		t.Fatal(err)
	}

	program := filepath.Join(dir, "hb")
	build := exec.Command(filepath.Join(root, "bin/go"), "build", "-buildvcs=false", "-gcflags=all=-dwarf=false -l",
		"-overlay", write("overlay.json", string(overlay)),
		"-ldflags", "-s -w -X 'time.offsetFile="+offsetFile+"'",
		"-o", program, "hb")
	build.Env = append(os.Environ(), "GOROOT="+root, "CGO_ENABLED=0", "GOGC=400")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building hb with a fake clock: %v\n%s", err, out)
	}
	return program
}

// SetOffset writes the offset of a fake clock. Running programs read it within 100 ms.
func SetOffset(t *testing.T, offsetFile string, offset time.Duration) {
	t.Helper()
	next := offsetFile + ".next"
	if err := os.WriteFile(next, []byte(offset.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(next, offsetFile); err != nil {
		t.Fatal(err)
	}
}
