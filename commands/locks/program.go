package locks

import (
	"os"

	"hb/commands/call"
	"hb/commands/locks/holdd"
	"hb/commands/render"
	"hb/core/linux/proc/program"
)

// findProgram looks up a command, so that a mistake shows before the wait for the lock.
func findProgram(argv []string) (holdd.Program, error) {
	if len(argv) == 0 {
		return holdd.Program{}, nil
	}
	if argv[0] == "" {
		return holdd.Program{}, call.Usagef("the command is an empty word")
	}
	p, fault := program.Find(argv[0], "", os.Environ())
	if fault == nil {
		return holdd.Program{Program: p, Args: argv}, nil
	}
	if program.IsNotFound(fault.Message) {
		fault = fault.WithHint("%s", render.ShellHint(argv))
	}
	return holdd.Program{}, fault
}
