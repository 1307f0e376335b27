package web

import (
	"context"
	"errors"

	"hb/core/client"
)

// readOrStale calls read. Without a majority, it lets read use the node's own copy, as --stale does.
// It returns the context for related reads, and whether these are stale.
func (p *source) readOrStale(ctx context.Context, read func(context.Context) error) (context.Context, bool, error) {
	if !p.lacksLeader(ctx) {
		if err := read(ctx); !errors.Is(err, client.ErrNoQuorum) {
			return ctx, false, err
		}
	}
	ctx = client.WithStale(ctx)
	return ctx, true, read(ctx)
}

// lacksLeader reports whether the node already knows that a confirmed read would wait in vain.
func (p *source) lacksLeader(ctx context.Context) bool {
	status, err := p.client.Status(ctx)
	return err == nil && status.Leader.Name == nil
}
