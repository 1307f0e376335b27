package commands

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/urfave/cli/v2"

	"hb/commands/cmdline"
	"hb/core/config"
)

// callsHb matches a line of shell that runs hb.
var callsHb = regexp.MustCompile(`(^|[$<]\(|[|;&] *)hb `)

// examplesOf are the examples on a command's page: its indented paragraphs that run hb,
// as they are printed. Their lines belong together.
func examplesOf(c *cli.Command) (all []string) {
	for paragraph := range strings.SplitSeq(c.Description, "\n\n") {
		var lines []string
		runs := false
		for line := range strings.SplitSeq(paragraph, "\n") {
			if text, indented := strings.CutPrefix(line, "    "); indented {
				lines, runs = append(lines, text), runs || callsHb.MatchString(text)
			}
		}
		if runs {
			all = append(all, strings.Join(lines, "\n")+"\n")
		}
	}
	return all
}

// exampleFile is the name that a command's examples have as files, like leader-run.
func exampleFile(path []*cli.Command) string {
	return strings.ReplaceAll(strings.TrimPrefix(cmdline.FullName(path), "hb "), " ", "-")
}

// examples COMMAND N writes the N examples on a command's page to files: those of
// hb leader run to leader-run1, leader-run2 and on, for sh to run. That of hb.toml(5) is
// hb.toml 1.
func examples(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: examples COMMAND N")
	}
	if args[0] == "hb.toml" {
		_, text, _ := strings.Cut(config.Manual(), "# EXAMPLE\n")
		text, _, _ = strings.Cut(text, "\n# ")
		ts.Check(os.WriteFile(ts.MkAbs("hb.toml1"), []byte(strings.ReplaceAll(text, "\n    ", "\n")), 0o644))
		return
	}
	for _, path := range allPaths() {
		if exampleFile(path) != args[0] {
			continue
		}
		all := examplesOf(path[len(path)-1])
		if fmt.Sprint(len(all)) != args[1] {
			ts.Fatalf("the page of %s has %d examples", cmdline.FullName(path), len(all))
		}
		for i, text := range all {
			ts.Check(os.WriteFile(ts.MkAbs(fmt.Sprint(args[0], i+1)), []byte(text), 0o644))
		}
		return
	}
	ts.Fatalf("there is no command %s", args[0])
}

func allPaths() (all [][]*cli.Command) {
	for _, c := range App("").Commands {
		all = append(all, cmdline.Paths(c)...)
	}
	return all
}

func TestEveryCommandHasAnExampleThatAScriptRuns(t *testing.T) {
	scripts, err := filepath.Glob("../testdata/commands/*/*.txtar")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	run := map[string]bool{} // the words behind an exec
	for _, script := range scripts {
		content, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(content)) {
			if before, after, _ := strings.Cut(line, "exec "); !strings.Contains(before, "#") {
				for word := range strings.FieldsFuncSeq(after, func(r rune) bool { return r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
					run[word] = true
				}
			}
		}
	}
	for _, path := range allPaths() {
		name, found := exampleFile(path), examplesOf(path[len(path)-1])
		if len(found) == 0 {
			t.Errorf("%s has no example", cmdline.FullName(path))
		}
		for i, example := range found {
			if !run[fmt.Sprint(name, i+1)] {
				t.Errorf("no script runs this example of %s (write: examples %s %d, exec sh %s%d):\n%s", cmdline.FullName(path), name, len(found), name, i+1, example)
			}
		}
	}
}
