package handover

import (
	"context"
	"slices"
	"time"

	"hb/core"
)

const (
	// nearTail is the time in which a member at the same site sends the tail of an archive.
	nearTail = 10 * time.Millisecond
	// minCompared is the size of an archive from which a second tail is worth its bytes.
	minCompared = 4 * tailSize
)

// locateNearest is locate for a reader of many bytes. If the first holder was slow to send the tail, it
// spends as much time again on finding a faster one. Otherwise a result that has been copied to this site
// might cross the link between the sites a second time.
func (s *Service) locateNearest(ctx context.Context, fence core.Fence) (*source, error) {
	src, err := s.locate(ctx, fence)
	if err != nil {
		return nil, err
	}
	isFar := src.holder != nil && src.tailTime > nearTail
	if !isFar || src.size < minCompared {
		return src, nil
	}
	ctx, cancel := context.WithTimeout(ctx, src.tailTime)
	defer cancel()
	for i, peer := range src.untried {
		rival := source{Service: s, ctx: ctx, fence: fence, holder: &peer, size: src.size, tail: src.tail}
		if ctx.Err() == nil && rival.readTail() == nil {
			src.untried = slices.Clone(src.untried)
			src.untried[i] = *src.holder
			src.holder = &peer
			break
		}
	}
	return src, nil
}
