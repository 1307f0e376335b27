package commands

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"hb/commands/console"
	"hb/commands/live"
	"hb/core"
	"hb/core/client"
)

// streamFlags are those of every command that goes on by itself.
func streamFlags() []cli.Flag {
	return []cli.Flag{
		&cli.IntFlag{Name: "count", Usage: "end after `N` records"},
		&cli.DurationFlag{Name: "for", Usage: "end after `DURATION`"},
		&cli.BoolFlag{Name: "no-reconnect", Usage: "end when the node stops, instead of waiting for its restart"},
	}
}

// errEnough ends a stream that has given as many records as were asked for.
var errEnough = errors.New("enough")

// stream is one run of a command that goes on by itself.
type stream struct {
	client *client.Client
	left   int // records until the end; negative: no end
	bound  bool
}

// newStream reads the flags.
func (c *call) newStream() (*stream, error) {
	s := &stream{left: -1}
	if c.IsSet("count") {
		if s.left = c.Int("count"); s.left < 1 {
			return nil, usage("--count %d: must be 1 or more", s.left)
		}
		s.bound = true
	}
	if c.IsSet("for") && c.Duration("for") <= 0 {
		return nil, usage("--for %v: must be positive", core.FormatDuration(c.Duration("for")))
	}
	cl, err := c.client()
	if err != nil {
		return nil, err
	}
	cl.NoReconnect = c.Bool("no-reconnect")
	s.client = cl
	return s, nil
}

// counted is called after each record.
func (s *stream) counted() error {
	if s.left--; s.left == 0 {
		return errEnough
	}
	return nil
}

// run carries the stream out. That --for is over is a good end, unless --count
// asked for more records than came.
func (c *call) runStream(s *stream, follow func(ctx context.Context) error) error {
	waiting, cancel := c.waitContext()
	defer cancel()
	ctx := c.whileRead(waiting)
	bounded := ctx
	if d := c.Duration("for"); d > 0 {
		var stop context.CancelFunc
		bounded, stop = context.WithTimeout(ctx, d)
		defer stop()
	}
	err := follow(bounded)
	switch {
	case errors.Is(err, errEnough):
		return nil
	case errors.Is(context.Cause(ctx), console.ErrUnread):
		return exit(128 + int(syscall.SIGPIPE))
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

// whileRead ends with errUnread when nobody reads the output any more. Without it
// only the next record would show that, which may be hours away.
func (c *call) whileRead(ctx context.Context) context.Context {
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

// watchPause is how often a watched view is looked at.
const watchPause = 500 * time.Millisecond

// watch looks at a view again and again, and shows it whenever it is another.
// look gives what to show as a string to compare, and how to show it.
func (c *call) watch(look func(ctx context.Context, cl *client.Client) (string, func() error, error)) error {
	s, err := c.newStream()
	if err != nil {
		return err
	}
	return c.runStream(s, func(ctx context.Context) error {
		shown, met := "", false
		for {
			state, show, err := look(ctx, s.client)
			switch {
			case err != nil && (!met || s.client.NoReconnect || !client.IsTemporary(err)):
				return err
			case err == nil && (!met || state != shown):
				shown, met = state, true
				if err := show(); err != nil {
					return err
				}
				if err := s.counted(); err != nil {
					return err
				}
			}
			select {
			case <-time.After(watchPause):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	})
}

// live shows a view until the user quits. Without a terminal it prints one page, or more with
// --count or --for.
func (c *call) live(v live.View, every time.Duration) error {
	s, err := c.newStream()
	if err != nil {
		return err
	}
	if !s.bound && c.Duration("for") == 0 && c.width() == 0 {
		s.left = 1
	}
	o := live.Options{Client: s.client, Every: every, Timeout: answerTime, Updated: s.counted, Last: func() bool { return s.left == 1 }}
	return c.runStream(s, func(ctx context.Context) error { return live.Run(ctx, c.console(), v, o) })
}
