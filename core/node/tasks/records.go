package tasks

import (
	"math"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// Get is answered by a *wire.Task, read linearizably.
type Get struct {
	request
	Task core.TaskID
}

// withTask reads a task linearizably, so that "never heard of it" is true
// everywhere.
func (n *Part) withTask(id uint64, task core.TaskID, then func(*wire.Task)) {
	n.commit.ReadFor(id, func() { n.findTask(id, task, then) })
}

// noRecord says why there is no record of a task: it was dropped, or never was.
func (n *Part) noRecord(task core.TaskID) *core.Fault {
	if n.view.Ledger().Expired(task) {
		return core.Faultf(core.CodeUnheard, "the record of task %s has expired", task)
	}
	return noSuchTask(task)
}

func noSuchTask(task core.TaskID) *core.Fault {
	return core.Faultf(core.CodeUnheard, "there is no task %s", task)
}

// ended says whether a task has its final record.
func ended(t *wire.Task) bool { return t.Final != 0 }

// Wait is answered by a *wire.Task when the task has ended.
type Wait struct {
	request
	Task core.TaskID
}

// taskWait is one client that waits for the end of a task.
type taskWait struct {
	requests.Pending
	n    *Part
	task core.TaskID
	seen uint64 // how far the log was when this was last looked at
}

func (n *Part) waitTask(id uint64, t *wire.Task) {
	if ended(t) {
		n.clients.Reply(id, t)
		return
	}
	n.clients.Wait(&taskWait{Pending: requests.Pending{ID: id}, n: n, task: core.TaskID(t.Id)})
}

func (w *taskWait) Serve() core.Instant {
	n := w.n
	if w.seen >= n.view.Ledger().Applied() {
		return core.Never
	}
	w.seen = math.MaxUint64 // until the record is found
	n.findTask(w.ID, w.task, func(t *wire.Task) {
		if w.seen = n.view.Ledger().Applied(); ended(t) {
			n.clients.Reply(w.ID, t)
		}
	})
	return core.Never
}

// List is answered by a ListView of what this node has applied.
type List struct {
	request
	ledger.Query
}

// ListView is a list of tasks, oldest first. With More it goes on after Next.
type ListView struct {
	Tasks []*wire.Task
	Next  ledger.Cursor
	More  bool
	// Incomplete reports that older records are still to come from other members.
	Incomplete bool
}

func (n *Part) listTasks(client uint64, q ledger.Query) {
	records := n.view.Ledger().View()
	n.later(client, func(h History) (any, error) { return mergeTasks(q, records.Find(q), h) })
}

// mergeTasks returns a page of the ledger's matches and those of h, which may be nil.
func mergeTasks(q ledger.Query, recent []*wire.Task, h History) (v ListView, err error) {
	var older []*wire.Task
	if h != nil {
		v.Incomplete = h.Fetching()
		older, err = h.Find(q)
	}
	v.Tasks, v.Next, v.More = q.Merge(recent, older)
	return v, err
}

// Cancel is answered by a *wire.Task once the wish is in the log.
type Cancel struct {
	request
	Task core.TaskID
}

// cancel puts the wish in the log.
func (n *Part) cancel(id uint64, t *wire.Task) {
	if _, recent := n.view.Ledger().Task(core.TaskID(t.Id)); !recent {
		if t.Status == ledger.Cancelled {
			n.clients.Reply(id, t)
			return
		}
		n.clients.Reply(id, core.Faultf(core.CodeNo, "task %v has already ended: %s", core.TaskID(t.Id), t.Status))
		return
	}
	c := &wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: t.Id, By: n.view.Self().Name}}}
	n.commit.ProposeFor(id, c, func(commit.Result) {
		var task core.TaskID
		copy(task[:], t.Id)
		n.withTask(id, task, func(now *wire.Task) { n.clients.Reply(id, now) })
	})
}

// Delete is answered by the *wire.Task that has expired through it.
type Delete struct {
	request
	Task core.TaskID
}

func (n *Part) deleteTask(client uint64, t *wire.Task) {
	if n.view.Ledger().Features() < core.FeaturesHistory {
		n.clients.Reply(client, cluster.Unsupported("how to delete a task"))
		return
	}
	if f := ledger.Undeletable(t).Fault(); f != nil {
		n.clients.Reply(client, f)
		return
	}
	c := &wire.Command{Body: &wire.Command_DeleteTask{DeleteTask: &wire.DeleteTask{Task: t.Id}}}
	n.commit.ProposeFor(client, c, func(commit.Result) { n.clients.Reply(client, t) })
}

// GetBlobs is answered by a BlobsView, read linearizably: after a restart this node may
// not know the last tasks yet.
type GetBlobs struct{ request }

// BlobsView has the IDs of all that open tasks and schedules bring along.
type BlobsView struct{ Wanted map[string]bool }

// GetRetention is answered by a RetentionView of what this node has applied.
// Brief leaves out Records, Schedules and Members.
type GetRetention struct {
	request
	Brief bool
}

// RetentionView is what decides how long this node keeps what tasks have left.
type RetentionView struct {
	Self      core.NodeID
	Applied   uint64
	Records   ledger.View
	Schedules []*wire.Schedule
	Members   []*wire.Agreed
	Keys      int
	// Ended and Since are those of ledger.State.EndedRecords.
	Ended int
	Since int64
	// Now is the cluster's Unix time in nanoseconds, or 0 while the clocks disagree.
	Now int64
}

func (n *Part) retentionView(q GetRetention) RetentionView {
	n.Archive()
	v := RetentionView{Self: n.view.ID(), Applied: n.view.Ledger().Applied(), Keys: n.view.Ledger().Keys()}
	if v.Ended, v.Since = n.view.Ledger().EndedRecords(); !q.Brief {
		v.Records, v.Schedules, v.Members = n.view.Ledger().View(), n.view.Ledger().Schedules(), n.view.Ledger().Members()
	}
	if !n.view.ClocksDisputed() && !n.view.ClockPending() {
		v.Now = n.view.ClusterWall()
	}
	return v
}
