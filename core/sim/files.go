package sim

import (
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/wire"
)

// brings says whether a task needs files on the disk of the member that runs it.
func brings(s *wire.Spec) bool {
	return s.GetFiles() != nil || s.GetInput() != nil || s.GetItems() != nil || s.GetEnvironment() != nil
}

// fetch brings the files of a task to a host's disk, after a while, or not. How they come,
// core/files/blobs has tests of its own for; here it matters what waits for them.
func (c *children) fetch(g *wire.Grant) {
	fence, luck := core.Fence(g.Fence), c.h.luck
	c.fetching[fence] = true
	slow := c.h.w.referee.fetchTakes
	c.h.ifRunning(slow+time.Duration(luck.ExpFloat64()*float64(200*time.Millisecond)), func() {
		got := node.FilesFetched{Fence: fence}
		switch n := luck.IntN(12); {
		case c.hasNoRoom:
			got.Why, got.NoRoom = "the disk is full", true
		case slow > 0:
			c.files[fence] = true
		case n == 0:
			got.Why = "its files could not be copied to this member"
		case n == 1:
			got.Why, got.Lost = "no member has its files any more", true
			if c.fetching[fence] { // its end counts as that of a command that is not there
				c.h.w.referee.executed(&child{
					Fence: fence, Task: core.TaskID(g.Task), Attempt: g.Attempt, Spec: g.Spec, host: c.h.i,
					begin: c.h.w.now, end: c.h.w.now, code: int32(core.CodeTaskLost), fileless: true,
				})
			}
		default:
			c.files[fence] = true
		}
		delete(c.fetching, fence)
		c.h.step(got)
	})
}

// DelayFetches makes the files of each task take d longer to reach a machine. They then always arrive.
func (w *World) DelayFetches(d time.Duration) { w.referee.fetchTakes = d }

// RefuseFetches leaves a host no room for the files of any task.
func (w *World) RefuseFetches(i int) { w.hosts[i].children.hasNoRoom = true }
