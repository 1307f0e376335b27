// Package released gives tests the releases of hb that testdata/released lists.
package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A Release is a released version of hb.
type Release struct {
	Version string // like 0.8.0
	Commit  string
	Level   uint16 // its core.FeaturesNow
	Dir     string // has the files that were frozen with it
}

// All returns the releases, the oldest first.
func All(t testing.TB) []Release {
	t.Helper()
	dir := filepath.Join(moduleRoot(t), "testdata", "released")
	text, err := os.ReadFile(filepath.Join(dir, "list"))
	if err != nil {
		t.Fatal(err)
	}
	var all []Release
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var r Release
		if _, err := fmt.Sscanln(line, &r.Version, &r.Commit, &r.Level); err != nil {
			t.Fatalf("%s/list: %q: %v", dir, line, err)
		}
		r.Dir = filepath.Join(dir, r.Commit)
		all = append(all, r)
	}
	if len(all) == 0 {
		t.Fatalf("%s/list names no release", dir)
	}
	return all
}

// Last returns the newest release.
func Last(t testing.TB) Release {
	t.Helper()
	all := All(t)
	return all[len(all)-1]
}

// moduleRoot returns the nearest directory with a go.mod, from the working directory upward.
func moduleRoot(t testing.TB) string {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}
