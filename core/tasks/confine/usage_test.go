package confine

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFilesInATmpfsCountAsAnAttemptsMemory(t *testing.T) {
	service := t.TempDir()
	for _, dir := range []string{".", "hb-8-1f/x-1", "hb-8-1f-keep/x-2", "hb-9-2e/x-1"} {
		if err := os.MkdirAll(filepath.Join(service, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		stat := "anon 10\nfile 9000\nshmem 200\nanon_thp 8\nshmem_thp 100\n"
		if err := os.WriteFile(filepath.Join(service, dir, "memory.stat"), []byte(stat), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for dir, want := range map[string]uint64{
		"hb-8-1f/x-1":        210,
		"hb-8-1f/x-1/nested": 210,
		"hb-8-1f-keep/x-2":   210,
		"hb-8-1f/x-3":        0, // it has no memory controller
		"hb-9-2e/x-1":        0, // this node runs as a task of another node
		".":                  0, // the attempt shares the service's cgroup
	} {
		got, ok := memoryOfCgroup(filepath.Join(service, dir), "8-1f")
		if got != want || ok != (want > 0) {
			t.Errorf("%s: got %d, %t; want %d", dir, got, ok, want)
		}
	}
}
