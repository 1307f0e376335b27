package call

import (
	"context"
	"errors"
	"flag"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/urfave/cli/v2"

	"hb/commands/console"
)

func TestASignalCountsAlthoughTheStepSucceeds(t *testing.T) {
	codes := map[syscall.Signal]int{syscall.SIGHUP: 129, syscall.SIGINT: 130, syscall.SIGTERM: 143}
	for sig, code := range codes {
		t.Run(sig.String(), func(t *testing.T) {
			if signal.Ignored(sig) {
				t.Skipf("SKIPPED: the parent process ignores the signal %q, so it is NOT tested in this run", sig)
			}
			c := &Call{Context: cli.NewContext(cli.NewApp(), flag.NewFlagSet("hb", flag.ContinueOnError), nil)}
			err := c.Interruptible(func(ctx context.Context) error {
				if err := syscall.Kill(os.Getpid(), sig); err != nil {
					return err
				}
				<-ctx.Done()
				return nil
			})
			if !errors.Is(err, console.Exit(code)) {
				t.Errorf("got %v, want the exit code %d", err, code)
			}
		})
	}
}
