package ledger

import (
	"testing"

	"hb/core"
)

func TestNoOtherMachineBeginsWhileOneWaitsForItsRetry(t *testing.T) {
	for _, tt := range []struct {
		parallel    uint32
		maxFailures int32
		waits       bool
	}{{1, 0, true}, {1, 2, true}, {2, 0, false}, {1, -1, false}} {
		b := bookAt(t, core.FeaturesNow)
		s := everywhere()
		s.Once, s.Retries, s.Parallel, s.MaxFailures = false, 1, tt.parallel, tt.maxFailures
		b.yes(submit(1, s))
		b.run(1, 1, 1, exit(1))
		if why := b.AwaitsTurn(b.kid(1, 2)); (why != "") != tt.waits {
			t.Errorf("%+v: the second machine waits for %q", tt, why)
		}
		b.run(1, 1, 1, exit(0))
		b.run(1, 2, 2, exit(0))
		b.wantStatus(1, Succeeded, "")
	}
}
