package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The tests of a small module, run by the program itself.
const module = `module example
go 1.24
`

const tests = `package example

import "testing"

func TestPasses(t *testing.T) { t.Log("nobody wants this") }

func TestNeedsRoot(t *testing.T) { defer t.Log("cleaning up"); t.Skip("SKIPPED: only root can do it") }

func TestParts(t *testing.T) {
	t.Run("one", func(t *testing.T) { t.Skipf("no %s here", "ext4") })
	t.Run("two", func(t *testing.T) { t.Error("two is wrong") })
}
`

func TestMain(m *testing.M) {
	if os.Args[0] == "gotest" {
		main()
		return
	}
	m.Run()
}

func TestOfARunOnlyFailuresAndSkipsAreTold(t *testing.T) {
	out, code := gotest(t, write(t, files{"go.mod": module, "a_test.go": tests}))
	for _, want := range []string{
		"SKIPPED example.TestNeedsRoot: only root can do it\n",
		"SKIPPED example.TestParts/one: no ext4 here\n",
		"PASSED example.TestPasses\n",
		"FAILED example.TestParts/two\n",
		"PROGRESS 0 of 1 packages done; running: example\n",
		"PROGRESS 1 of 1 packages done\n",
		"two is wrong", "--- FAIL: TestParts/two",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("it does not say %q", want)
		}
	}
	if strings.Contains(out, "nobody wants this") || code != 1 {
		t.Errorf("exit %d", code)
	}
	if t.Failed() {
		t.Log(out)
	}
}

func TestARunThatPanicsOrDoesNotCompileSaysWhy(t *testing.T) {
	out, code := gotest(t, write(t, files{"go.mod": module, "a_test.go": "package example\nimport \"testing\"\nfunc TestA(t *testing.T) { t.Log(\"before\"); panic(\"at the disco\") }\n"}))
	if !strings.Contains(out, "panic: at the disco") || code != 1 {
		t.Errorf("exit %d\n%s", code, out)
	}
	out, code = gotest(t, write(t, files{"go.mod": module, "a_test.go": "package example\nvar a int = \"text\"\n"}))
	if !strings.Contains(out, "a_test.go:2:") || code != 1 {
		t.Errorf("exit %d\n%s", code, out)
	}
}

// What go test would take from its cache, though the machine has changed, is run again;
// and the race detector watches what it can find something in.
func TestOnlyWhatComputesIsCachedAndOnlyWhatIsConcurrentIsWatched(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: building with the race detector is NOT tested in this run")
	}
	of := files{
		"go.mod":            module,
		"race.go":           "//go:build race\n\npackage example\n\nconst Race = true\n",
		"norace.go":         "//go:build !race\n\npackage example\n\nconst Race = false\n",
		"pure/a.go":         "package pure\n",
		"asks/a.go":         "package asks\n\nimport \"os/exec\"\n\nvar _, Err = exec.LookPath(\"zsh\")\n",
		"tasks/a.go":        "package tasks\n\nfunc F() { go F() }\n",
		"scripts/tool/a.go": "package tool\n\nfunc F() { go F() }\n",
	}
	for _, dir := range []string{"pure", "asks", "tasks", "scripts/tool"} {
		pkg := path.Base(dir)
		of[dir+"/a_test.go"] = "package " + pkg + "\n\nimport (\n\"os\"\n\"testing\"\n\"example\"\n)\n\n" +
			"func TestA(t *testing.T) { t.Skipf(\"ran: " + pkg + " %t %d\", example.Race, os.Getpid()) }\n"
	}
	dir, pids, flags, watched := write(t, of), map[string]bool{}, []string{}, false
	if _, err := exec.LookPath("cc"); err == nil { // which the race detector needs
		t.Setenv("CGO_ENABLED", "1")
		flags, watched = []string{"-race"}, true
	}
	for range 2 {
		out, code := gotest(t, dir, flags...)
		said := regexp.MustCompile(`ran: (\S+ \S+ \d+)`).FindAllStringSubmatch(out, -1)
		if code != 0 || len(said) != 4 {
			t.Fatalf("exit %d\n%s", code, out)
		}
		for _, words := range said {
			pids[words[1]] = true
		}
	}
	count := map[string]int{}
	for words := range pids {
		count[words[:strings.LastIndex(words, " ")]]++
	}
	if want := map[string]int{"pure false": 1, "asks false": 2, fmt.Sprint("tasks ", watched): 2, "tool false": 1}; !maps.Equal(count, want) {
		t.Errorf("processes: %v, want %v", count, want)
	}
}

func TestOnlyAShortRunSkipsTools(t *testing.T) {
	dir := write(t, files{"go.mod": module, "scripts/cmd/tool/a_test.go": tests})
	if out, code := gotest(t, dir, "-short"); code != 0 || !strings.HasPrefix(out, "SKIPPED example/scripts/cmd/tool: ") {
		t.Errorf("with -short: exit %d\n%s", code, out)
	}
	if out, _ := gotest(t, dir); !strings.Contains(out, "PASSED example/scripts/cmd/tool.TestPasses") {
		t.Errorf("without -short:\n%s", out)
	}
}

func TestAStreamThatIsTornOrNoJSONIsAFault(t *testing.T) {
	var out strings.Builder
	if err := newSummary(&out).read(strings.NewReader(`{"Action":"output"`)); err == nil {
		t.Error("a torn line was taken for the end")
	}
	if err := newSummary(&out).read(strings.NewReader("ok example\n")); err == nil {
		t.Error("a line that is no JSON was taken")
	}
}

// files are a module's, by their names.
type files map[string]string

func write(t *testing.T, all files) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range all {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// gotest runs the program in a module.
func gotest(t *testing.T, dir string, flags ...string) (out string, code int) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	run := exec.Command(self, append(flags, "-vet=off")...)
	run.Dir, run.Args[0] = dir, "gotest"
	text, err := run.CombinedOutput()
	if run.ProcessState == nil {
		t.Fatal(err)
	}
	return string(text), run.ProcessState.ExitCode()
}
