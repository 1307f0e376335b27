package call

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"hb/commands/render"
)

// The pause before a failed command is run again doubles from firstRetry up to lastRetry.
const (
	firstRetry = time.Second
	lastRetry  = time.Minute
)

// ExecUntilDone runs the shell command of an --exec flag until it succeeds, ctx ends, or outdated
// returns true. It reports each failure on stderr, where what names the event or key.
func (c *Call) ExecUntilDone(ctx context.Context, command, what, stdin string, env []string, outdated func() bool) error {
	for pause := firstRetry; !outdated(); pause = min(2*pause, lastRetry) {
		err := c.execOnce(ctx, command, stdin, env)
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		if !c.Quiet {
			fmt.Fprintf(c.Stderr, "hb: %s, for %s: trying again in %v\n", render.Safe(err.Error()), render.Safe(what), pause)
		}
		for left := pause; left > 0 && !outdated(); left -= firstRetry {
			select {
			case <-time.After(min(left, firstRetry)):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

// execOnce runs a shell command with env added to its environment, and waits for it.
func (c *Call) execOnce(ctx context.Context, command, stdin string, env []string) error {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stdout = c.App.Writer
	cmd.Stderr = c.App.ErrWriter
	cmd.Env = append(os.Environ(), env...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	err := cmd.Run()
	var ended *exec.ExitError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &ended):
		return fmt.Errorf("the command ended with %v", ended)
	}
	return fmt.Errorf("the command cannot be run: %w", err)
}
