package follow

import (
	"context"
	"sync"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/client"
)

// ShowCopying returns a context for requests that may copy files to other members. A terminal shows the
// progress of that until end is called.
func ShowCopying(ctx context.Context, c *console.Console) (_ context.Context, end func()) {
	bar := c.NewBar()
	if !bar.Visible() {
		return ctx, func() {}
	}
	var mu sync.Mutex
	ctx = client.WithCopyProgress(ctx, func(copied, total int64) {
		mu.Lock()
		defer mu.Unlock()
		if total > 0 {
			bar.Show(min(max(float64(copied)/float64(total), 0), 1), "copied "+render.Size(copied)+" to other members")
		}
	})
	return ctx, func() {
		mu.Lock()
		defer mu.Unlock()
		bar.Clear()
		bar = new(console.Bar) // a report may still be on its way
	}
}
