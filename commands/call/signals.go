package call

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"hb/commands/console"
)

// Interruptible calls do with a context that SIGINT, SIGTERM and SIGHUP cancel, so that do can
// clean up before hb exits. It reports a signal even if do succeeds, because the command would
// otherwise go on as if there had been none.
func (c *Call) Interruptible(do func(context.Context) error) error {
	limited, cancel := c.WaitContext()
	defer cancel()
	ctx, end := context.WithCancelCause(limited)
	defer end(nil)
	signals := make(chan os.Signal, 1)
	console.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	received := make(chan error, 1)
	go func() {
		defer close(received)
		if sig, ok := <-signals; ok {
			err := console.SignalError(sig.(syscall.Signal))
			end(err)
			console.AbortBlockedOutput()
			received <- err
		}
	}()
	err := do(ctx)
	signal.Stop(signals)
	close(signals)
	if interrupted := <-received; interrupted != nil {
		return interrupted
	}
	return err
}
