package config

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestAWatchSaysWhatWouldApplyAChange(t *testing.T) {
	path := filepath.Join(t.TempDir(), "hb.toml")
	w := NewWatch(path)
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(want string) {
		t.Helper()
		if d := w.Drift(); fmt.Sprint(d.Reload, d.Restart, d.Fault) != want {
			t.Errorf("got %+v, want %s", d, want)
		}
	}
	expect("[] []")
	write("[node]\nslots = 77\nname = \"x\"\n")
	expect("[node.slots] [node.name]")
	w.Reloaded()
	expect("[] [node.name]")
	write("[node]\nslots = \"secret\"\n")
	expect("[] []" + path + ":2:1: node.slots")
	write("# a comment\n[node]\nslots = 77\n")
	expect("[] []")
}
