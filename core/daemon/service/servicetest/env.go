// Package servicetest lets a service be tested without a node.
package servicetest

import (
	"context"
	"sync"
	"testing"

	"hb/core/daemon/service"
	"hb/core/node"
	"hb/netutil/nettest"
)

// NewEnv returns an Env that ends with the test, and the events that are sent to it. Each
// request gets the result of answer, which may be nil if there are no requests.
func NewEnv(t testing.TB, answer func(node.Request) any) (service.Env, <-chan node.Event) {
	var group sync.WaitGroup
	t.Cleanup(group.Wait)
	events := make(chan node.Event, 1000)
	return service.Env{
		Context: t.Context(), Go: group.Go,
		Log:  func(_ bool, text string) { t.Log(text) },
		Tell: func(ev node.Event) bool { events <- ev; return true },
		Ask: func(_ context.Context, q node.Request) <-chan node.Reply {
			reply := make(chan node.Reply, 1)
			reply <- node.Reply{Body: answer(q), Last: true}
			close(reply)
			return reply
		},
	}, events
}

// AwaitEvent returns the next event of type T, and skips others.
func AwaitEvent[T node.Event](t *testing.T, events <-chan node.Event) T {
	t.Helper()
	for {
		if ev, is := nettest.Await(t, events, "an event").(T); is {
			return ev
		}
	}
}
