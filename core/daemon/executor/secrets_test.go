package executor

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// newSecrets returns the secrets of a node whose data directory is dir.
func newSecrets(t *testing.T, dir string) *secrets {
	t.Helper()
	s := &secrets{data: dir, dirs: map[core.Fence]string{}, open: func(key string) ([]byte, *core.Fault) {
		if key == "none" {
			return nil, core.Faultf(core.CodeUnheard, "the secret %s is not set", key)
		}
		return []byte("it is " + key), nil
	}}
	if len(s.baseDirs()) == 0 {
		t.Skip("SKIPPED: this machine has no tmpfs, so how tasks get secrets is NOT tested in this run")
	}
	t.Cleanup(s.removeAll)
	return s
}

func TestATaskHasItsSecretsAsFilesUntilItEnds(t *testing.T) {
	s := newSecrets(t, t.TempDir())
	dir, fault := s.write(7, []string{"b", "a", "b"}, nil)
	if fault != nil {
		t.Fatal(fault)
	}
	for path, mode := range map[string]os.FileMode{dir: 0o500 | os.ModeDir, dir + "/a": 0o400, dir + "/b": 0o400} {
		if info, err := os.Stat(path); err != nil || info.Mode() != mode {
			t.Errorf("%s is %v, %v", path, info.Mode(), err)
		}
	}
	if text, err := os.ReadFile(dir + "/b"); string(text) != "it is b" {
		t.Errorf("b has %q, %v", text, err)
	}
	if !inMemory(dir) {
		t.Errorf("%s is on a disk", dir)
	}
	if again, fault := s.write(7, []string{"c"}, nil); fault != nil || again != dir || len(names(t, dir)) != 1 {
		t.Errorf("an order that is repeated leaves %v, %v", names(t, dir), fault)
	}
	s.remove(7)
	if _, err := os.Stat(filepath.Dir(dir)); !os.IsNotExist(err) {
		t.Errorf("the last task has ended, and there is still something: %v", err)
	}
}

func TestMissingSecretLeavesNoFiles(t *testing.T) {
	s := newSecrets(t, t.TempDir())
	if _, fault := s.write(7, []string{"a", "none"}, nil); fault == nil || fault.Code != core.CodeUnheard {
		t.Fatalf("%v", fault)
	}
	for _, place := range s.baseDirs() {
		if _, err := os.Stat(place); !os.IsNotExist(err) {
			t.Errorf("%s is there: %v", place, err)
		}
	}
}

// What an earlier run of the node gave stays with the tasks that go on.
func TestSecretsOfRunningTasksSurviveARestart(t *testing.T) {
	data := t.TempDir()
	before := newSecrets(t, data)
	for f := core.Fence(1); f <= 3; f++ {
		if _, fault := before.write(f, []string{"a"}, nil); fault != nil {
			t.Fatal(fault)
		}
	}
	now := newSecrets(t, data)
	now.adopt([]*wire.Started{{Fence: 2}})
	if left := names(t, filepath.Dir(before.dirs[2])); !slices.Equal(left, []string{"2"}) {
		t.Errorf("there is %v", left)
	}
	now.remove(2)
	if _, err := os.Stat(filepath.Dir(before.dirs[2])); !os.IsNotExist(err) {
		t.Errorf("there is still something: %v", err)
	}
}

func names(t *testing.T, dir string) (list []string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		list = append(list, file.Name())
	}
	return list
}
