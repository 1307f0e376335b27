package dispatch

import (
	"strings"
	"testing"
	"time"

	"hb/core"
)

func TestLargeGrantsAreRepeatedOnlyOnceALaterOneHasArrived(t *testing.T) {
	d := newDesk(t, 3)
	d.after(time.Second)
	spec := job()
	spec.Env = []string{"X=" + strings.Repeat("x", 5000)}
	d.place(1, spec)
	d.place(2, spec)
	d.place(3, spec)
	if got := shape(d.wait(2 * time.Second)); got != "grant 3 to 1;grant 3 to 1;" {
		t.Errorf("without an answer: got %q, want only the newest", got)
	}
	d.do(Held{Node: 1, Instance: 1, Fences: []core.Fence{d.fence(3)}})
	if got := shape(d.settle()); got != "grant 1 to 1;grant 2 to 1;" {
		t.Errorf("once the newest has arrived: got %q, want the others", got)
	}
}
