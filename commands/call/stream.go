package call

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"hb/commands/console"
	"hb/commands/console/live"
	"hb/core"
	"hb/core/client"
)

// StreamFlags returns the flags of the commands that stream or watch.
func StreamFlags() []cli.Flag {
	return []cli.Flag{
		&cli.IntFlag{Name: "count", Usage: "exit after printing `N` entries or updates"},
		&cli.DurationFlag{Name: "for", Usage: "end after `DURATION`"},
		&cli.BoolFlag{Name: "no-reconnect", Usage: "end when the node stops, instead of waiting for its restart"},
	}
}

// errCountReached ends a stream after --count records.
var errCountReached = errors.New("enough")

// stream holds the limits of a command that streams or watches.
type stream struct {
	Client *client.Client
	left   int // records until the end; negative: no end
	bound  bool
}

// NewStream returns a stream with the limits that the flags give.
func (c *Call) NewStream() (*stream, error) {
	s := &stream{left: -1}
	if c.IsSet("count") {
		if s.left = c.Int("count"); s.left < 1 {
			return nil, Usagef("--count %d: must be 1 or more", s.left)
		}
		s.bound = true
	}
	if c.IsSet("for") && c.Duration("for") <= 0 {
		return nil, Usagef("--for %v: must be positive", core.FormatDuration(c.Duration("for")))
	}
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	cl.NoReconnect = c.Bool("no-reconnect")
	s.Client = cl
	return s, nil
}

// Count counts one record. It returns an error that ends the stream once --count is reached.
func (s *stream) Count() error {
	if s.left--; s.left == 0 {
		return errCountReached
	}
	return nil
}

// RunStream runs a stream. Reaching --for is a success, unless fewer than --count records arrived.
func (c *Call) RunStream(s *stream, follow func(ctx context.Context) error) error {
	waiting, cancel := c.WaitContext()
	defer cancel()
	ctx := c.WhileStdoutOpen(waiting)
	bounded := ctx
	if d := c.Duration("for"); d > 0 {
		var stop context.CancelFunc
		bounded, stop = context.WithTimeout(ctx, d)
		defer stop()
	}
	err := follow(bounded)
	switch {
	case errors.Is(err, errCountReached):
		return nil
	case errors.Is(context.Cause(ctx), console.ErrUnread):
		return Exit(128 + int(syscall.SIGPIPE))
	case err != nil && bounded.Err() != nil && ctx.Err() == nil:
		if s.bound {
			return core.Faultf(core.CodeTimeout, "the time ran out with %d records still to come", s.left)
		}
		return nil
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return core.Faultf(core.CodeTimeout, "the time given with --timeout ran out")
	}
	return err
}

// WhileStdoutOpen returns a context that is cancelled when the reader of stdout goes away.
// Otherwise only the next write would notice, perhaps hours later.
func (c *Call) WhileStdoutOpen(ctx context.Context) context.Context {
	f, is := c.App.Writer.(*os.File)
	if !is {
		return ctx
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() { // until the process ends, if nothing happens
		fds := []unix.PollFd{{Fd: int32(f.Fd())}}
		for {
			_, err := unix.Poll(fds, -1)
			switch {
			case err == unix.EINTR:
			case err == nil && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0:
				cancel(console.ErrUnread)
				return
			default:
				return
			}
		}
	}()
	return ctx
}

// WatchInterval is how often a watched view is polled.
const WatchInterval = 500 * time.Millisecond

// Watch polls a view, and shows it whenever it has changed. look returns the state to compare, and
// a function that shows it.
func (c *Call) Watch(look func(ctx context.Context, cl *client.Client) (string, func() error, error)) error {
	s, err := c.NewStream()
	if err != nil {
		return err
	}
	return c.RunStream(s, func(ctx context.Context) error {
		shown, met := "", false
		for {
			state, show, err := look(ctx, s.Client)
			switch {
			case err != nil && (!met || s.Client.NoReconnect || !client.IsTemporary(err)):
				return err
			case err == nil && (!met || state != shown):
				shown, met = state, true
				if err := show(); err != nil {
					return err
				}
				if err := s.Count(); err != nil {
					return err
				}
			}
			select {
			case <-time.After(WatchInterval):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	})
}

// Live shows a view until the user quits. Without a terminal it prints one page, or more with
// --count or --for.
func (c *Call) Live(v live.View, every time.Duration) error {
	s, err := c.NewStream()
	if err != nil {
		return err
	}
	if !s.bound && c.Duration("for") == 0 && c.Width() == 0 {
		s.left = 1
	}
	o := live.Options{Client: s.Client, Every: every, Timeout: RequestTimeout, Updated: s.Count, Last: func() bool { return s.left == 1 }}
	return c.RunStream(s, func(ctx context.Context) error { return live.Run(ctx, c.Console(), v, o) })
}
