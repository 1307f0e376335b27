package call

import (
	"context"
	"os"
	"time"

	"hb/core/client"
)

// CopyContext is RequestContext for a request that may copy files to other members. The default timeout
// counts only time without progress. One that the user has given limits the whole request.
func (c *Call) CopyContext() (context.Context, context.CancelFunc, error) {
	if c.IsSet("timeout") || os.Getenv("HB_TIMEOUT") != "" {
		return c.RequestContext()
	}
	ctx, cancel := whileCopying(c.Context.Context, RequestTimeout)
	return ctx, cancel, nil
}

// whileCopying returns a context that ends when the node has reported no progress for the time limit.
func whileCopying(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) })
	return client.WithCopyProgress(ctx, func(_, _ int64) { timer.Reset(limit) }), func() {
		timer.Stop()
		cancel(nil)
	}
}
