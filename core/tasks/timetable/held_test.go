package timetable

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// submitAt has a task wait for a time that is so far from now.
func (c *clerk) submitAt(n int, in time.Duration) core.TaskID {
	id := core.MintTaskID(int64(n), [10]byte{byte(n)})
	spec := &wire.Spec{Name: "x", Argv: []string{"x"}, AtNanos: c.wall() + int64(in)}
	c.apply(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: spec}}})
	return id
}

func (c *clerk) wantHeld(n int, when string) {
	c.Helper()
	if got := c.state.Held(); got != n {
		c.Fatalf("%s %d tasks are held, not %d", when, got, n)
	}
}

func TestTasksBeginWhenTheirTimeComes(t *testing.T) {
	c := newClerk(t)
	c.submitAt(1, 10*time.Minute)
	c.submitAt(2, 5*time.Minute)
	c.submitAt(3, 5*time.Minute)
	c.pass(5*time.Minute - time.Millisecond)
	c.wantHeld(3, "before the time")
	c.pass(time.Millisecond)
	c.wantHeld(1, "at the time of two")
	c.pass(5 * time.Minute)
	c.wantHeld(0, "after all times")
	if c.Next() != core.Never {
		t.Fatalf("something is due at %v", c.Next())
	}
}

func TestTheNextLeaderLetsThoseBeginWhoseTimeCameWhileNobodyLed(t *testing.T) {
	c := newClerk(t)
	c.submitAt(1, time.Minute)
	c.do(Deposed{})
	c.pass(time.Hour)
	c.wantHeld(1, "without a leader")
	c.do(Led{})
	c.wantHeld(0, "under the next one")
}

func TestAReleaseThatTheLogLostIsProposedAgain(t *testing.T) {
	c := newClerk(t)
	c.submitAt(1, time.Minute)
	c.deaf = true
	c.pass(time.Minute + time.Second)
	c.wantHeld(1, "while the log takes nothing")
	c.deaf = false
	c.pass(fireAgain)
	c.wantHeld(0, "a moment later")
}
