package commands

import (
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"hb/commands/cmdline"
	"hb/commands/tasks"
)

func TestTheFlagsOfTasksAreInGroupsTheRareOnesLast(t *testing.T) {
	for _, c := range []*cli.Command{tasks.RunCommand(), tasks.SubmitCommand(), tasks.ScheduleCommand().Command("add")} {
		var titles []string
		eachGroup(c.Flags, func(title string, _ []cli.Flag) { titles = append(titles, title) })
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
		eachGroup(flags, func(title string, _ []cli.Flag) { titles = append(titles, title) })
		once := slices.Compact(slices.Sorted(slices.Values(titles)))
		if len(flags) > 8 && (len(titles) < 2 || len(once) != len(titles) || once[0] == "") {
			t.Errorf("%s has %d flags in the groups %q", fullName(path), len(flags), titles)
		}
	}
}

func TestFlagsNameTheirDefault(t *testing.T) {
	for _, path := range allPaths() {
		for _, f := range path[len(path)-1].Flags {
			_, meaning := cmdline.Describe(f)
			if set := f.(cli.DocGenerationFlag).GetValue(); set != "" && set != "0" && set != "0s" && set != "false" && !strings.Contains(meaning, "default") {
				t.Errorf("%s --%s does not say that its default is %s", fullName(path), f.Names()[0], set)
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
			t.Errorf("the flags of %s begin at line %d", fullName(path), n)
		}
		for paragraph := range strings.SplitSeq(c.Description, "\n\n") {
			if !strings.Contains(b.String(), paragraph) {
				t.Errorf("the help of %s lacks %q", fullName(path), paragraph)
			}
		}
	}
}
