package dispatch

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// Whoever submits a task while somebody's thousands of lines run waits for those that are open,
// and not for all.
func TestATaskHasItsTurnBeforeLinesThatAreOpenedLater(t *testing.T) {
	d := newDesk(t, 1)
	lines := job()
	lines.Array, lines.Items = 2000, &wire.Blob{Id: make([]byte, 32)}
	d.submit(1, lines)
	d.settle()
	d.after(time.Second)
	d.submit(2, job())
	d.settle()
	for ended := 0; d.on(2) == 0; ended++ {
		if ended > 1000 {
			t.Fatal("it waits for all lines")
		}
		d.after(time.Second)
		line := d.state.OpenGrants()[0]
		d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{
			Task: line.Id, Fence: ledger.OpenAttempt(line).Fence, Result: &wire.Result{StartedNanos: 1, EndedNanos: 1e9},
		}}})
		d.settle()
	}
}
