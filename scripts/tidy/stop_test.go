package tidy

import (
	"path"
	"regexp"
	"strings"
)

// stopRule forbids testscript's command stop, unless a condition precedes it.
var stopRule = rule{
	name: "scripts run to their end",
	why:  "stop makes a script pass without running the rest; shut is the command that stops a node",
	check: func(t *tree) (found []finding) {
		stop := regexp.MustCompile(`^\s*stop(\s|$)`)
		for name, text := range t.texts {
			if path.Ext(name) != ".txtar" {
				continue
			}
			script, _, _ := strings.Cut(string(text), "\n-- ")
			for i, line := range strings.Split(script, "\n") {
				if stop.MatchString(line) {
					found = append(found, finding{name, i + 1, "stop ends the script"})
				}
			}
		}
		return found
	},
	bad:  []fixture{{"a.txtar": "start a\nstop a\nstart a\n"}},
	good: fixture{"a.txtar": "start a\nshut a\n-- file --\nstop a\n"},
}
