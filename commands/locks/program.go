package locks

import (
	"context"
	"os"
	"strings"
	"time"

	"hb/commands/call"
	"hb/commands/locks/holdd"
	"hb/commands/render"
	"hb/core/api"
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

// reportFailedStart tells the node if a service ends for want of a program, before it asks for its lock.
func reportFailedStart(c *call.Call, lock string, why error) {
	if why == nil || lock == "" || !c.Bool("service") {
		return
	}
	cl, err := c.Client()
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.Context.Context, time.Second)
	defer cancel()
	want := api.LockWant{Name: lock, Reason: strings.ToValidUTF8(why.Error(), "?"), Exited: true}
	_ = cl.WithoutReconnect().WantLock(ctx, want) // the user needs the cause, and not this error
}
