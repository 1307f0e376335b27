package commands

import (
	"hb/commands/console"
	"hb/core"
)

// usage is an error in the words of the call.
func usage(format string, args ...any) *core.Fault {
	return core.Faultf(core.CodeUsage, format, args...)
}

// exit is an exit code without a message.
type exit = console.Exit
