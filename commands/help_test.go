package commands

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"hb/commands/cmdline"
	"hb/commands/tasks"
)

func TestTheFlagsOfTasksAreInGroupsTheRareOnesLast(t *testing.T) {
	for _, c := range []*cli.Command{tasks.RunCommand(), tasks.SubmitCommand(), tasks.ScheduleCommand().Command("add")} {
		var titles []string
		cmdline.EachGroup(c.Flags, func(title string, _ []cli.Flag) { titles = append(titles, title) })
		sorted := slices.Compact(slices.Sorted(slices.Values(titles)))
		if len(sorted) != len(titles) || titles[len(titles)-1] != "Seldom needed" {
			t.Errorf("%s has the groups %q", c.Name, titles)
		}
	}
}

func TestMoreThanEightFlagsAreInGroups(t *testing.T) {
	for _, path := range allPaths() {
		var titles []string
		flags := path[len(path)-1].Flags
		cmdline.EachGroup(flags, func(title string, _ []cli.Flag) { titles = append(titles, title) })
		once := slices.Compact(slices.Sorted(slices.Values(titles)))
		if len(flags) > 8 && (len(titles) < 2 || len(once) != len(titles) || once[0] == "") {
			t.Errorf("%s has %d flags in the groups %q", cmdline.FullName(path), len(flags), titles)
		}
	}
}

func TestFlagsNameTheirDefault(t *testing.T) {
	for _, path := range allPaths() {
		for _, f := range path[len(path)-1].Flags {
			_, meaning := cmdline.Describe(f)
			if set := f.(cli.DocGenerationFlag).GetValue(); set != "" && set != "0" && set != "0s" && set != "false" && !strings.Contains(meaning, "default") {
				t.Errorf("%s --%s does not say that its default is %s", cmdline.FullName(path), f.Names()[0], set)
			}
		}
	}
}

func TestHelpLeadsWithTheFlagsAndLosesNoText(t *testing.T) {
	for _, path := range allPaths() {
		var b strings.Builder
		helpCommandPage(&b, path)
		c := path[len(path)-1]
		before, _, _ := strings.Cut(b.String(), ":\n  -")
		if n := strings.Count(before, "\n"); len(c.Flags) > 0 && n > 40 {
			t.Errorf("the flags of %s begin at line %d", cmdline.FullName(path), n)
		}
		for paragraph := range strings.SplitSeq(c.Description, "\n\n") {
			if !strings.Contains(b.String(), paragraph) {
				t.Errorf("the help of %s lacks %q", cmdline.FullName(path), paragraph)
			}
		}
	}
}

func TestShortHelpFitsTwoScreens(t *testing.T) {
	app := App("test")
	used := 0
	for _, c := range app.Commands {
		for _, path := range cmdline.Paths(c) {
			name := cmdline.FullName(path)
			var b strings.Builder
			if err := printShortHelp(&b, app, path); err != nil {
				t.Fatal(err)
			}
			text := b.String()
			if n := strings.Count(text, "\n"); n > shortHelpLines {
				t.Errorf("%s -h has %d lines, want at most %d:\n%s", name, n, shortHelpLines, text)
			}
			if strings.Contains(text, "has the full text") && !strings.Contains(text, "\n    "+name) && !strings.Contains(text, "=$("+name) {
				t.Errorf("%s -h has no example:\n%s", name, text)
			}
			if commonFlags[name] != nil {
				used++
			}
			for _, flag := range commonFlags[name] {
				exists := slices.ContainsFunc(path[len(path)-1].Flags, func(f cli.Flag) bool { return f.Names()[0] == flag })
				if !exists || !strings.Contains(text, "--"+flag) {
					t.Errorf("%s -h does not show the common flag --%s", name, flag)
				}
			}
		}
	}
	if used != len(commonFlags) {
		t.Errorf("commonFlags has %d commands, of which %d exist", len(commonFlags), used)
	}
}

func TestShortHelpOfHbNamesEveryCommandOnTwoScreens(t *testing.T) {
	app := App("test")
	var b strings.Builder
	if err := printShortHelp(&b, app, nil); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(b.String(), "\n"); n > shortHelpLines {
		t.Errorf("hb -h has %d lines, want at most %d", n, shortHelpLines)
	}
	for _, c := range app.VisibleCommands() {
		if !slices.Contains(strings.Fields(b.String()), c.Name) {
			t.Errorf("hb -h does not name %s:\n%s", c.Name, &b)
		}
	}
}

func TestHelpIsNoWiderThanATerminalAndLosesNoWord(t *testing.T) {
	var each func(app *cli.App, path []*cli.Command, list []*cli.Command)
	each = func(app *cli.App, path []*cli.Command, list []*cli.Command) {
		for _, c := range list {
			path := append(path[:len(path):len(path)], c)
			var b strings.Builder
			helpCommandPage(&b, path)
			got := wrap(b.String(), 80)
			if strings.Join(strings.Fields(got), " ") != strings.Join(strings.Fields(b.String()), " ") {
				t.Errorf("%s: other words", cmdline.FullName(path))
			}
			for _, line := range strings.Split(got, "\n") {
				example := strings.HasPrefix(line, "    ") && !strings.HasPrefix(line, strings.Repeat(" ", flagColumn))
				if !example && utf8.RuneCountInString(line) > 80 {
					t.Errorf("%s: %s", cmdline.FullName(path), line)
				}
			}
			each(app, path, c.Subcommands)
		}
	}
	app := App("0.1.0")
	each(app, nil, app.Commands)
}

func TestTheOverviewFitsASmallTerminal(t *testing.T) {
	app := &cli.App{}
	for _, path := range allPaths() {
		if len(path) == 1 {
			app.Commands = append(app.Commands, path[0])
		}
	}
	text := overview(app)
	lines := strings.Split(text, "\n")
	tooWide := slices.ContainsFunc(lines, func(line string) bool { return len(line) > 80 })
	if len(lines) > 23 || tooWide || !strings.Contains(text, " members ") {
		t.Errorf("want all commands within 23 rows and 80 columns, got:\n%s", text)
	}
}
