package call

import (
	"io"
	"slices"
	"sync/atomic"

	"github.com/urfave/cli/v2"

	"hb/commands/cmdline"
	"hb/commands/console"
	"hb/core"
	"hb/core/client"
)

// Call is one invocation of a command.
type Call struct {
	*cli.Context
	// Words are the arguments before "--", and Rest those after it.
	Words, Rest []string
	HasDashes   bool
	// Format is table, plain, json or jsonl.
	Format string
	Quiet  bool
	// Stdout discards its output with --quiet. Its write errors are faults.
	Stdout, Stderr io.Writer

	client atomic.Pointer[client.Client] // nil until Client has succeeded
}

// Action adapts run to the CLI library. It accepts at most max arguments before "--", or any number
// if max is negative.
func Action(max int, run func(*Call) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		k := &Call{Context: c, Quiet: c.Bool("quiet"), Stderr: c.App.ErrWriter}
		k.Words = c.Args().Slice()
		if i := slices.Index(k.Words, "--"); i >= 0 {
			k.Words, k.Rest, k.HasDashes = k.Words[:i], k.Words[i+1:], true
		}
		k.Stdout = console.Output(c.App.Writer)
		if k.Quiet {
			k.Stdout = io.Discard
		}
		if err := k.chooseFormat(); err != nil {
			return err
		}
		if _, err := k.Via(); err != nil {
			return err
		}
		if max >= 0 && len(k.Words) > max {
			fault := Usagef("%s takes no further argument: %q", k.Name(), k.Words[max])
			if hint := LockVerbs[First(k.Words)]; hint != "" && k.Name() == "hb lock" {
				return fault.WithHint("%s", hint)
			}
			if cmdline.TakesCommand(c.Command) {
				return fault.WithHint("put the command after --: %s", k.lineWithDashes())
			}
			return fault.WithHint("%s -h shows its usage", k.Name())
		}
		return k.qualify(run(k))
	}
}

// PlainAction is like Action, but treats the arguments after "--" as ordinary ones.
func PlainAction(max int, run func(*Call) error) cli.ActionFunc {
	return Action(-1, func(c *Call) error {
		c.Words, c.Rest = append(c.Words, c.Rest...), nil
		if max >= 0 && len(c.Words) > max {
			return Usagef("%s takes no further argument: %q", c.Name(), c.Words[max]).WithHint("%s -h shows its usage", c.Name())
		}
		return run(c)
	})
}

// Name returns the full name of the command, like "hb schedule add".
func (c *Call) Name() string { return c.Command.HelpName }

// Usagef returns a usage error (exit code 64).
func Usagef(format string, args ...any) *core.Fault {
	return core.Faultf(core.CodeUsage, format, args...)
}

// Exit is an exit code without a message.
type Exit = console.Exit

// First returns the first word, or "".
func First(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return words[0]
}
