package call

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"hb/commands/console"
)

// Interruptible calls do with a context that SIGINT, SIGTERM and SIGHUP cancel, so that do can
// clean up before hb exits.
func (c *Call) Interruptible(do func(context.Context) error) error {
	limited, cancel := c.WaitContext()
	defer cancel()
	ctx, end := context.WithCancelCause(limited)
	defer end(nil)
	signals := make(chan os.Signal, 1)
	console.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	go func() {
		select {
		case sig := <-signals:
			end(console.SignalError(sig.(syscall.Signal)))
		case <-ctx.Done():
		}
	}()
	err := do(ctx)
	if err != nil && limited.Err() == nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
