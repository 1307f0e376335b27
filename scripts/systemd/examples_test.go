package systemd

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A page is a part of the manual whose examples are run. The steps of the page x are in
// testdata/x.steps; testdata/README.md describes their form.
type page struct {
	name, path string
	// consoleRuns is set if TestEveryLineOfTheManualOfOperationsDoesWhatItSays
	// runs the page's console blocks.
	consoleRuns bool
}

var pages = []page{
	{name: "README", path: "../../README.md"},
	{name: "hb-jobs", path: "../../man/hb-jobs.7.md"},
	{name: "hb-batch", path: "../../man/hb-batch.7.md"},
	{name: "hb-operations", path: "../../man/hb-operations.7.md", consoleRuns: true},
	{name: "hb-workers", path: "../../man/hb-workers.7.md"},
	{name: "hb-security", path: "../../man/hb-security.7.md"},
}

var (
	fencedBlock  = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)\n```$")
	indentedLine = regexp.MustCompile(`(?m)^    ((?:.*\\\n)*.*)$`)
	promptLine   = regexp.MustCompile(`(?m)^(?:\$|web\d#) (.*)$`)
	inlineSpan   = regexp.MustCompile("(?s)\\*\\*(.+?)\\*\\*((?:\\s\\*[A-Z-]+\\*)?)(?:\\s\\*\\*(['a-z][^*]*)\\*\\*)?|`([^`]+)`")
	// A span is a command if it is a word with arguments, and not a setting.
	inlineCommand = regexp.MustCompile(`^([a-z][a-z0-9_-]*|a=\$\(hb) [^=]`)
	// commandName matches a span that names a command without showing a use of it.
	commandName = regexp.MustCompile(`^hb( [a-z]+){1,2}$`)
	reference   = regexp.MustCompile(`\{\{(.+?)\}\}(\}*)`)
)

// examplesIn returns the distinct examples of a Markdown text: fenced blocks, lines of
// console blocks, indented lines, and commands in bold or code spans.
func examplesIn(text string, skipConsole bool) []string {
	var all []string
	for _, block := range fencedBlock.FindAllStringSubmatch(text, -1) {
		if block[1] != "console" {
			all = append(all, block[2])
		} else if !skipConsole {
			for _, line := range promptLine.FindAllStringSubmatch(block[2], -1) {
				all = append(all, line[1])
			}
		}
	}
	text = fencedBlock.ReplaceAllString(text, "")
	for _, line := range indentedLine.FindAllStringSubmatch(text, -1) {
		all = append(all, line[1])
	}
	for _, span := range inlineSpan.FindAllStringSubmatch(indentedLine.ReplaceAllString(text, ""), -1) {
		words := strings.Fields(strings.Join([]string{span[1], strings.ReplaceAll(span[2], "*", ""), span[3], span[4]}, " "))
		command := strings.NewReplacer(`\|`, "|", `\-`, "-").Replace(strings.Join(words, " "))
		if inlineCommand.MatchString(command) && !commandName.MatchString(command) {
			all = append(all, command)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// findExample returns the example that equals start, or else the only one that begins with it.
// Line breaks and runs of spaces count as one space.
func findExample(examples []string, start string) (string, error) {
	var found []string
	for _, example := range examples {
		flat := strings.Join(strings.Fields(example), " ")
		if flat == start {
			return example, nil
		}
		if strings.HasPrefix(flat, start) {
			found = append(found, example)
		}
	}
	if len(found) != 1 {
		return "", fmt.Errorf("{{%s}} matches %d examples, want 1", start, len(found))
	}
	return found[0], nil
}

// A step is a bash script, with the page's examples filled in.
type step struct {
	line   int
	who    string // before the colon
	script string
}

// A section is a run of steps that ends at its first failure.
type section struct {
	name  string
	steps []step
}

// parseSteps reads a file of steps, and replaces each reference by the example in shell
// quotes. It reports bad references, and examples that no step refers to.
func parseSteps(text string, examples []string) (sections []section, problems []string) {
	unused := slices.Clone(examples)
	for i, line := range strings.Split(text, "\n") {
		if name, ok := strings.CutPrefix(line, "## "); ok {
			sections = append(sections, section{name: name})
			continue
		}
		if line == "" || line[0] == '#' {
			continue
		}
		line = reference.ReplaceAllStringFunc(line, func(ref string) string {
			example, err := findExample(examples, ref[2:len(ref)-2])
			if err != nil {
				problems = append(problems, fmt.Sprintf("line %d: %v", i+1, err))
			}
			unused = slices.DeleteFunc(unused, func(e string) bool { return e == example })
			return "'" + strings.ReplaceAll(example, "'", `'\''`) + "'"
		})
		who, script, ok := strings.Cut(line, ": ")
		last := len(sections) - 1
		switch {
		case last >= 0 && line[0] == '\t' && len(sections[last].steps) > 0:
			steps := sections[last].steps
			steps[len(steps)-1].script += "\n" + line[1:]
		case last >= 0 && line[0] != '\t' && ok:
			sections[last].steps = append(sections[last].steps, step{i + 1, who, script})
		default:
			problems = append(problems, fmt.Sprintf("line %d: not a step of a section", i+1))
		}
	}
	for _, example := range unused {
		problems = append(problems, "no step runs or excuses this example:\n"+example)
	}
	return sections, problems
}

// sections returns the steps of a page, or ends the test if they do not fit the page.
func (p page) sections(t *testing.T) []section {
	t.Helper()
	text, err := os.ReadFile(p.path)
	if err != nil {
		t.Fatal(err)
	}
	file := "testdata/" + p.name + ".steps"
	steps, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	sections, problems := parseSteps(string(steps), examplesIn(string(text), p.consoleRuns))
	if len(problems) > 0 {
		t.Fatalf("scripts/systemd/%s does not fit its page:\n%s", file, strings.Join(problems, "\n"))
	}
	return sections
}

func TestEveryExampleHasAStep(t *testing.T) {
	for _, p := range pages {
		t.Run(p.name, func(t *testing.T) { p.sections(t) })
	}
}

// hb-benchmarks(7) holds the figures; the README only quotes some.
func TestFiguresOfTheReadmeAreThoseOfTheBenchmarks(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	benchmarks, err := os.ReadFile("../../man/hb-benchmarks.7.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(readme), "## Figures\n")
	text, _, _ = strings.Cut(text, "\n## ")
	figures := regexp.MustCompile(`\d+[.,]\d+( s\b)?`).FindAllString(text, -1)
	if len(figures) == 0 {
		t.Error("the README has no figures")
	}
	for _, figure := range figures {
		slowest := "s (" + strings.TrimSuffix(figure, " s") + ")" // as in a table
		if !strings.Contains(string(benchmarks), figure) && !strings.Contains(string(benchmarks), slowest) {
			t.Errorf("the README says %s, which hb-benchmarks(7) does not", figure)
		}
	}
}

func TestExamplesAreFoundInEveryForm(t *testing.T) {
	const text = "```sh\na\n    b\n```\n```console\n$ c\noutput\n```\n\n    d \\\n      e\n\n" +
		"**hb fetch**\n*ID* **f** and `g \\| h`, but not **hb task show**, **i = 1**, **--j k** or `l`.\n"
	want := []string{"a\n    b", "c", "d \\\n      e", "g | h", "hb fetch ID f"}
	if got := examplesIn(text, false); !slices.Equal(got, want) {
		t.Errorf("examples are %q, want %q", got, want)
	}
}

func TestStepsThatDoNotFitTheirPageAreReported(t *testing.T) {
	examples := []string{"hb a 1", "hb a 2"}
	for steps, want := range map[string]string{
		"## s\nweb1: run {{hb a 1}}\n\trun {{hb a 2}}":   "",
		"## s\nweb1: run {{hb a 1}}\n# run {{hb a 2}}":   "no step runs or excuses this example:\nhb a 2",
		"## s\nweb1: {{hb a 1}} {{hb a 2}} {{hb a}}":     "line 2: {{hb a}} matches 2 examples, want 1",
		"## s\nweb1: {{hb a 1}} {{hb a 2}} {{hb gone}}":  "line 2: {{hb gone}} matches 0 examples, want 1",
		"## s\nweb1: {{hb a 1}} {{hb a 2}}\nno machines": "line 3: not a step of a section",
	} {
		if _, problems := parseSteps(steps, examples); strings.Join(problems, "\n") != want {
			t.Errorf("%q: problems are %q, want %q", steps, problems, want)
		}
	}
}
