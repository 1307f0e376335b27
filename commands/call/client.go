package call

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"hb/commands/call/sshrelay"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/config/paths"
)

// RequestTimeout is the default timeout of a request that the node answers at once.
const RequestTimeout = 10 * time.Second

// RequestContext returns a context for one request, with the user's timeout or the default.
func (c *Call) RequestContext() (context.Context, context.CancelFunc, error) {
	return c.requestContextWithin(RequestTimeout)
}

// requestContextWithin is like RequestContext with another default.
func (c *Call) requestContextWithin(limit time.Duration) (context.Context, context.CancelFunc, error) {
	limit, err := c.Timeout(limit)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := c.WithTimeout(limit)
	return ctx, cancel, nil
}

// Timeout returns the value of --timeout or HB_TIMEOUT, or else usual.
func (c *Call) Timeout(usual time.Duration) (time.Duration, error) {
	if c.IsSet("timeout") {
		return c.Duration("timeout"), nil
	}
	env := os.Getenv("HB_TIMEOUT")
	if env == "" {
		return usual, nil
	}
	d, err := core.ParseDuration(env)
	if err != nil || d < 0 {
		return 0, Usagef("HB_TIMEOUT=%s: must be a duration, like 10s", env)
	}
	return d, nil
}

// WaitContext returns a context that has a deadline only if --timeout is given.
func (c *Call) WaitContext() (context.Context, context.CancelFunc) { return c.WithTimeout(0) }

// WithTimeout returns a context that ends after --timeout, or else after limit. Zero means no
// deadline.
func (c *Call) WithTimeout(limit time.Duration) (context.Context, context.CancelFunc) {
	if c.IsSet("timeout") {
		limit = c.Duration("timeout")
	}
	if limit == 0 {
		return context.WithCancel(c.Context.Context)
	}
	return context.WithTimeout(c.Context.Context, limit)
}

// Client returns the client of the node that the flags and the environment select. All requests of a
// command share it, and so reuse its connections and its ssh process.
func (c *Call) Client() (*client.Client, error) {
	if cl := c.client.Load(); cl != nil {
		return cl, nil
	}
	cl, err := c.newClient()
	if err != nil {
		return nil, err
	}
	c.client.Store(cl)
	return cl, nil
}

func (c *Call) newClient() (*client.Client, error) {
	host, err := c.Via()
	if err != nil {
		return nil, err
	}
	if host != "" {
		limit, err := c.Timeout(RequestTimeout)
		if err != nil {
			return nil, err
		}
		tunnel := sshrelay.Open(host, c.String("socket"), cmp.Or(limit, RequestTimeout))
		cl := client.New()
		cl.Dial, cl.Gone, cl.AwaitLeader = tunnel.Dial, c.reportNodeGone, c.awaitsLeader()
		return cl, nil
	}
	sockets, err := c.Sockets()
	if err != nil {
		return nil, err
	}
	cl := client.New(sockets...)
	cl.Starting = c.startHint
	cl.Gone, cl.AwaitLeader = c.reportNodeGone, c.awaitsLeader()
	return cl, nil
}

// awaitsLeader reports whether a change waits for a leader for as long as the user's timeout allows.
// The holder of a lock has its own timers, and must learn at once that there is no leader.
func (c *Call) awaitsLeader() bool {
	holds := c.Name() == "hb lock" && !c.IsSet("move") || c.Name() == "hb leader run"
	return !holds && (c.IsSet("timeout") || os.Getenv("HB_TIMEOUT") != "")
}

// reportNodeGone tells a waiting user that the node is unreachable.
func (c *Call) reportNodeGone(err error) {
	if !c.Quiet {
		fmt.Fprintf(c.Stderr, "hb: waiting for the node: %s\n", render.Safe(err.Error()))
	}
}

// Connect returns a client and a context for one request. The caller must call done.
func (c *Call) Connect() (ctx context.Context, cl *client.Client, done context.CancelFunc, err error) {
	return c.ConnectWithin(RequestTimeout)
}

// ConnectWithin is like Connect with another default timeout.
func (c *Call) ConnectWithin(limit time.Duration) (ctx context.Context, cl *client.Client, done context.CancelFunc, err error) {
	if cl, err = c.Client(); err != nil {
		return nil, nil, nil, err
	}
	ctx, done, err = c.requestContextWithin(limit)
	return ctx, cl, done, err
}

// Ask calls ask with a context for one request.
func Ask[T any](c *Call, ask func(context.Context) (T, error)) (T, error) {
	ctx, done, err := c.RequestContext()
	if err != nil {
		var none T
		return none, err
	}
	defer done()
	return ask(ctx)
}

// WithNode calls ask with a client and a context for one request.
func (c *Call) WithNode(ask func(context.Context, *client.Client) error) error {
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	return ask(ctx, cl)
}

// Sockets returns the paths at which to look for a node. If the user named a socket, it is the only
// one: asking the wrong node is worse than failing.
func (c *Call) Sockets() ([]string, error) {
	for _, named := range []string{c.String("socket"), os.Getenv("HB_SOCKET")} {
		if named != "" {
			return []string{named}, nil
		}
	}
	path, explicit := c.ConfigPath()
	if explicit {
		_, findings := config.Load(path)
		if findings = slices.DeleteFunc(findings, func(f config.Finding) bool { return f.Private }); len(findings) > 0 {
			return nil, ConfigFault(path, findings[0])
		}
	}
	sockets, _ := paths.Sockets(path) // a faulty default file must not lock the user out
	return sockets, nil
}

// ReadLog is like Client.Log, but goes on after a gap, which it passes to warn and marks in the next entry.
func ReadLog(ctx context.Context, cl *client.Client, from uint64, follow bool, warn func(*client.GapError), each func(*api.Entry) error) error {
	var missing *string
	for {
		err := cl.Log(ctx, from, follow, func(e *api.Entry) error {
			e.MissingFrom, missing = missing, nil
			return each(e)
		})
		gap, is := errors.AsType[*client.GapError](err)
		if !is {
			return err
		}
		warn(gap)
		from, missing = gap.Next, cmp.Or(missing, new(strconv.FormatUint(gap.From, 10)))
	}
}
