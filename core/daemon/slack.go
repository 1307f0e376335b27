package daemon

import (
	"sync/atomic"
	"time"

	"hb/core/overload"
)

// A sharedSlack lets other goroutines read the slack of the node's gauge, which belongs to
// the loop.
type sharedSlack struct {
	gauge overload.Gauge
	nanos atomic.Int64
}

// publish must be called by the loop.
func (s *sharedSlack) publish() { s.nanos.Store(int64(s.gauge.Slack())) }

func (s *sharedSlack) get() time.Duration { return time.Duration(s.nanos.Load()) }
