package workerlink

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/daemon/service/servicetest"
	"hb/core/node"
	"hb/core/node/workers"
	"hb/netutil/stream"
)

func TestCallsToASilentWorkerShareOneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, _ := servicetest.NewEnv(t, func(node.Request) any { return workers.Key{} })
		h := NewHub(env, nil)
		check := func(id core.NodeID, want time.Duration) {
			t.Helper()
			start := time.Now()
			if _, err := h.Call(t.Context(), id); !errors.Is(err, errNoAnswer) || time.Since(start) != want {
				t.Errorf("%v after %v, want no answer after %v", err, time.Since(start), want)
			}
		}
		check(1, 20*time.Second)
		check(1, 0)
		check(2, 20*time.Second)
		check(1, 3*time.Second)
		h.answered(t.Context(), identity{id: 1}, stream.Guest{}, 0) // too late for its call
		check(1, 20*time.Second)
	})
}
