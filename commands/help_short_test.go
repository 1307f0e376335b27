package commands

import (
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestShortHelpFitsTwoScreens(t *testing.T) {
	app := App("test")
	used := 0
	for _, c := range app.Commands {
		for _, path := range commandPaths(c) {
			name := fullName(path)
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
