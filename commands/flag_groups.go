package commands

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// taskFlagGroups is how the help of commands that make tasks lists their flags: by what
// one is after, and what is seldom needed last. A new flag of theirs gets its place here.
func taskFlagGroups() [][2]string {
	return [][2]string{
		{"Where it runs", "on where need"},
		{"When it starts", "after after-ended at in priority exclusive at-most"},
		{"If it fails or takes too long", "retries once time-limit on-failure key"},
		{"Input, files and environment", "env cwd script stdin send fetch exclude"},
		{"Many members, elements or lines", "each all array parallel max-failures null keep-order fold drain reboot check"},
		{"What hb does", "wait dry-run explain"},
		{"Seldom needed", "name prefer weight keep no-queue block rerun skip-down last-attempt no-truncate"},
	}
}

// grouped puts the flags of tasks into their groups, in the order of these.
func grouped(flags []cli.Flag) []cli.Flag { return inGroups(taskFlagGroups(), flags) }

// inGroups puts flags into groups, each a title and the names of its flags, in the order of
// these. Groups may name flags that the command does not have.
func inGroups(groups [][2]string, flags []cli.Flag) []cli.Flag {
	byName := make(map[string]cli.Flag, len(flags))
	for _, f := range flags {
		byName[f.Names()[0]] = f // Names runs a regexp
	}
	var sorted []cli.Flag
	for _, group := range groups {
		for name := range strings.FieldsSeq(group[1]) {
			if f := byName[name]; f != nil {
				reflect.ValueOf(f).Elem().FieldByName("Category").SetString(group[0])
				sorted = append(sorted, f)
			}
		}
	}
	if len(sorted) < len(flags) {
		panic(fmt.Sprintf("of %d flags only %d are in a group", len(flags), len(sorted)))
	}
	return sorted
}

// eachGroup visits flags by their groups; those without one have the empty title.
func eachGroup(flags []cli.Flag, visit func(title string, flags []cli.Flag)) {
	for len(flags) > 0 {
		title := groupOf(flags[0])
		n := slices.IndexFunc(flags, func(f cli.Flag) bool { return groupOf(f) != title })
		if n < 0 {
			n = len(flags)
		}
		visit(title, flags[:n])
		flags = flags[n:]
	}
}

func groupOf(f cli.Flag) string {
	if in, is := f.(cli.CategorizableFlag); is {
		return in.GetCategory()
	}
	return ""
}

// eachCategory visits commands by the groups in which the help lists them.
func eachCategory(commands []*cli.Command, visit func(title string, commands []*cli.Command)) {
	for len(commands) > 0 {
		title := commands[0].Category
		n := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.Category != title })
		if n < 0 {
			n = len(commands)
		}
		visit(title, commands[:n])
		commands = commands[n:]
	}
}
