package daemon

import (
	"runtime"
	"testing"

	"hb/core"
	"hb/core/control"
	"hb/core/node"
)

func TestOnlyAChangeAmongOtherClientsMakesTheLoopYield(t *testing.T) {
	change := input{client: &client{change: &control.Change{}}}
	for _, test := range []struct {
		name    string
		input   input
		clients clients
		want    bool
	}{
		{"a change among others", change, clients{1: nil, 2: nil}, true},
		{"a single change", change, clients{1: nil}, false},
		{"a read", input{client: &client{}}, clients{1: nil, 2: nil}, false},
		{"a frame", input{ev: frame("a")}, clients{1: nil, 2: nil}, false},
	} {
		l := &loop{clients: test.clients}
		if got := l.expectsMoreChanges(test.input); got != test.want {
			t.Errorf("%s: the loop yields: %t, want %t", test.name, got, test.want)
		}
	}
}

func TestTheLoopTakesWhatRunnableGoroutinesBring(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	m := newFake(nil)
	l := &loop{machine: m, now: virtualNow, at: virtualNow(), queue: newQueue(), clients: clients{}, seen: func(node.Event) {}, stepped: func(core.Instant) {}}
	go l.queue.tell(frame("a"))
	const tries = 1000 // the scheduler may return to the caller of Gosched first
	for range tries {
		l.takeImminent()
	}
	if got := len(m.told); got != 1 {
		t.Errorf("the machine has got %d events, want 1", got)
	}
}
