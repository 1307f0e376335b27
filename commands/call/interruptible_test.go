package call

import (
	"context"
	"errors"
	"flag"
	"os"
	"syscall"
	"testing"

	"github.com/urfave/cli/v2"

	"hb/commands/console"
)

func TestASignalCountsAlthoughTheStepSucceeds(t *testing.T) {
	c := &Call{Context: cli.NewContext(cli.NewApp(), flag.NewFlagSet("hb", flag.ContinueOnError), nil)}
	err := c.Interruptible(func(ctx context.Context) error {
		if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	})
	if !errors.Is(err, console.Exit(143)) {
		t.Errorf("got %v, want the exit code 143", err)
	}
}
