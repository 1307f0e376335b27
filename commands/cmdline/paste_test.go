package cmdline_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hb/core/text/shellwords/shelltest"
)

// TestHintsCanBePasted provokes hints with awkward names, and has sh split what hb has printed.
func TestHintsCanBePasted(t *testing.T) {
	t.Parallel()
	// Each NAME in args and want stands for the awkward name. The command is what hb prints
	// between start and end.
	for _, c := range []struct {
		args       string
		file       os.FileMode // of a file or directory called NAME; 0: there is none
		start, end string
		want       string
	}{
		{"lock l -- NAME;", 0, "in a shell: ", "", "sh -c NAME;"},
		{"lock l -- A=1 ls NAME", 0, "needs env: ", "", "env A=1 ls NAME"},
		{"run --key NAME ls -l NAME", 0, "after --: ", "", "hb run --key=NAME -- ls -l NAME"},
		{"run --script NAME other", 0, "after --: ", "", "--script NAME -- other"},
		{"run --array 1-5%NAME -- true", 0, "hint: ", " runs so many", "--parallel NAME"},
		{"lock NAME", 0, "hint: ", " CMD...", "hb lock NAME --"},
		{"restart x.NAME", 0, "after another: ", "", "hb exec --parallel 1 -- systemctl restart x.NAME"},
		{"set NAME EMPTY", 0, "standard input: ", " </dev/null", "hb set NAME -"},
		{"set NAME -x", 0, "after --: ", " VALUE", "hb set NAME --"},
		{"set key @NAME", 0, "standard input: ", " | hb set KEY", "printf %s @NAME"},
		{"copy --to /srv/ NAME", os.ModeDir, "like ", "/*, or send", "NAME"},
		{"config check --config ./NAME", 0o666, "hint: ", "", "chmod o-w ./NAME"},
	} {
		t.Run(c.args, func(t *testing.T) {
			for _, name := range shelltest.AwkwardNames() {
				dir := t.TempDir()
				makeFile(t, filepath.Join(dir, name), c.file)
				hb := exec.Command("hb", fillName(c.args, name)...)
				hb.Dir = dir
				hb.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "HB_SOCKET=" + dir + "/none.sock"}
				said, _ := hb.CombinedOutput() // most hints belong to errors
				shelltest.Check(t, shelltest.Between(t, string(said), c.start, c.end), fillName(c.want, name)...)
			}
		})
	}
}

// fillName splits line at spaces, and replaces NAME by name and EMPTY by nothing.
func fillName(line, name string) []string {
	words := strings.Fields(line)
	for i, word := range words {
		words[i] = strings.NewReplacer("NAME", name, "EMPTY", "").Replace(word)
	}
	return words
}

// makeFile creates a directory, or an empty file with the permissions in mode. It does nothing if
// mode is 0.
func makeFile(t *testing.T, path string, mode os.FileMode) {
	t.Helper()
	if mode == 0 {
		return
	}
	if mode.IsDir() {
		if err := os.Mkdir(path, 0o755); err != nil {
			t.Fatal(err)
		}
		return
	}
	if err := os.WriteFile(path, nil, mode); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, mode); err != nil { // despite the umask
		t.Fatal(err)
	}
}
