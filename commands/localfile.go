package commands

import (
	"os"
	"strings"

	"hb/commands/render"
)

// forLocalFile hints at how a command gets to the member that runs it, if it is a file of this
// machine: sbatch, at and cron take a script so. Else it is empty.
func forLocalFile(argv []string) string {
	if len(argv) == 0 {
		return ""
	}
	if info, err := os.Stat(argv[0]); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	file := render.CommandLine(argv[:1])
	if text, err := head(argv[0]); err == nil && !strings.HasPrefix(string(text), "\x7fELF") {
		args := ""
		if len(argv) > 1 {
			args = " -- " + render.CommandLine(argv[1:])
		}
		return "to run this machine's " + file + " there: --script " + file + args
	}
	return "to run this machine's " + file + " there: --send " + file + " -- ./" + render.CommandLine(append([]string{arrival(argv[0])}, argv[1:]...))
}
