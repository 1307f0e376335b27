package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeTree writes files into a new directory, and returns the path of its hb.toml.
func writeTree(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "hb.d"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "hb.toml")
}

func TestDropInsAddTasksAndOverrideKeys(t *testing.T) {
	c, findings := Load(writeTree(t, map[string]string{
		"hb.toml":               "[node]\nslots = 1\nname = 'a'\n[tasks.one]\ncommand = ['true']\n",
		"hb.d/10.toml":          "[node]\nslots = 2\n[tasks.two]\ncommand = ['true']\n",
		"hb.d/20.toml":          "[node]\nslots = 3\n",
		"hb.d/20.toml.dpkg-old": "not TOML",
		"hb.d/.#20.toml":        "not TOML",
	}))
	if len(findings) > 0 || c.Node.Slots != 3 || c.Node.Name != "a" || len(c.Tasks) != 2 {
		t.Errorf("%v, %+v, %v", findings, c.Node, c.Tasks)
	}
}

func TestFindingsNameTheDropInAndItsLine(t *testing.T) {
	path := writeTree(t, map[string]string{
		"hb.d/a.toml": "[tasks.one]\ncommand = ['true']\n",
		"hb.d/b.toml": "# again\n[tasks.one]\ncommand = ['false']\n[node]\nslotz = 1\n",
	})
	c, findings := Load(path)
	var got []string
	for _, f := range findings {
		got = append(got, strings.ReplaceAll(f.String(), DropInDir(path)+"/", ""))
	}
	want := "b.toml:2:1: tasks.one: is already defined in a.toml: remove one of the two\nb.toml:5:1: node.slotz: no such key: did you mean slots?"
	if strings.Join(got, "\n") != want || c.Tasks["one"].Command[0] != "true" {
		t.Errorf("got %q", got)
	}
	if _, findings := Load(path + ".typo"); len(findings) != 3 {
		t.Errorf("a file that is named and missing: %v", findings)
	}
}
