package node

import (
	"cmp"
	"io"
	"math"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// This file answers requests about tasks whose records may have moved from the ledger to the
// history. The history is on the disk, so it is read only beside the steps: by a Recall, or in a
// Later.

// History has the records that Archive effects gave it. It is safe for concurrent use.
type History interface {
	// Task returns the record of a task or an element, or nil.
	Task(id core.TaskID) (*wire.Task, error)
	// Never reports whether a task that it lacks has certainly never moved: it misses nothing,
	// and no task as old has expired.
	Never(id core.TaskID) bool
	// Find collects the tasks of a query.
	Find(q ledger.Query) ([]*wire.Task, error)
	// Elements returns up to most elements of a task, after the first skip. Ended does the
	// same in the order of their ends.
	Elements(id core.TaskID, skip, most int) ([]*wire.Task, error)
	Ended(id core.TaskID, skip, most int) ([]*wire.Task, error)
	// Fetching reports whether records are still to come from other members.
	Fetching() bool
	// Export writes the records that were archived at the log indexes in (after, upTo].
	Export(w io.Writer, after, upTo uint64) error
}

type (
	// Archive gives records to the history. They must be on disk before a later SaveSnapshot of
	// this node's own is.
	Archive ledger.Moved

	// Recall asks for a Recalled event, which Read makes.
	Recall struct {
		Ticket uint64
		Tasks  []core.TaskID
	}

	// Recalled has a record, or nil, for each task of a Recall.
	Recalled struct {
		Ticket   uint64
		Tasks    []*wire.Task
		Never    bool // History.Never of the first
		Fetching bool
		Err      error
	}

	// GetRetention is answered by a RetentionView of what this node has applied.
	// Brief leaves out Records, Schedules and Members.
	GetRetention struct {
		requests.Base
		Brief bool
	}

	// DeleteTask is answered by the *wire.Task that has expired through it.
	DeleteTask struct {
		requests.Base
		Task core.TaskID
	}

	// RetentionView is what decides how long this node keeps what tasks have left.
	RetentionView struct {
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
)

func (Archive) effect() {}
func (Recall) effect()  {}
func (Recalled) event() {}

// Read looks the tasks up. It may be called from any goroutine.
func (f Recall) Read(h History) Recalled {
	ev := Recalled{Ticket: f.Ticket, Tasks: make([]*wire.Task, len(f.Tasks)), Fetching: h.Fetching()}
	for i, id := range f.Tasks {
		if ev.Tasks[i], ev.Err = h.Task(id); ev.Err != nil {
			return ev
		}
	}
	ev.Never = !ev.Fetching && h.Never(f.Tasks[0])
	return ev
}

// manyMoved is from how many records on a move shrinks the ledger, instead of making room for
// those that have just ended.
const manyMoved = 1000

// archive hands over the records that have left the ledger. It comes before every look at the
// history, and before the ledger is saved or replaced.
func (n *Node) archive() {
	moved, ok := n.ledger.TakeMoved()
	if !ok {
		return
	}
	n.put(Archive(moved))
	if count := moved.Count(); count >= manyMoved {
		n.replog.Shed(count)
	}
}

// recall looks tasks up in the history, for a client.
func (n *Node) recall(client uint64, tasks []core.TaskID, then func(Recalled)) {
	n.archive()
	ticket := n.clients.Ticket()
	n.recalls[ticket] = func(ev Recalled) {
		if ev.Err != nil {
			n.clients.Reply(client, unreadableHistory(ev.Err))
		} else if n.clients.IsOpen(client) {
			then(ev)
		}
	}
	n.put(Recall{Ticket: ticket, Tasks: tasks})
}

func (n *Node) recalled(ev Recalled) {
	if then := n.recalls[ev.Ticket]; then != nil {
		delete(n.recalls, ev.Ticket)
		then(ev)
	}
}

func unreadableHistory(err error) *core.Fault {
	return core.Faultf(core.CodeIO, "this node cannot read its history of tasks: %v", err).WithHint("ask another member")
}

func stillFetching(task core.TaskID) *core.Fault {
	return core.Faultf(core.CodeBusy, "this node has no record of task %s, but it has not got all older records from the other members yet", task).
		WithHint("try again, or ask another member")
}

// findTask goes on with the record of a task as this node has it, or tells the client why there
// is none.
func (n *Node) findTask(client uint64, task core.TaskID, then func(*wire.Task)) {
	if t, ok := n.ledger.Task(task); ok {
		then(t)
		return
	}
	fault := n.noRecord(task)
	if !n.ledger.HasArchived() {
		n.clients.Reply(client, fault)
		return
	}
	moved := n.ledger.Archived(task)
	n.recall(client, []core.TaskID{task}, func(ev Recalled) {
		switch {
		case ev.Tasks[0] != nil:
			then(ev.Tasks[0])
		case moved && ev.Fetching:
			n.clients.Reply(client, stillFetching(task))
		case moved && ev.Never:
			n.clients.Reply(client, noSuchTask(task))
		default:
			n.clients.Reply(client, fault)
		}
	})
}

// archived returns the history for use beside the node, or nil if no record has moved there.
func (n *Node) archived() History {
	if n.archive(); !n.ledger.HasArchived() {
		return nil
	}
	return n.opts.History
}

// later answers a client with what read returns, off the loop. History is nil if there is none.
func (n *Node) later(client uint64, read func(History) (any, error)) {
	h := n.archived()
	n.clients.Reply(client, requests.Later(func() any {
		answer, err := read(h)
		if err != nil {
			return unreadableHistory(err)
		}
		return answer
	}))
}

func (n *Node) listTasks(client uint64, q ledger.Query) {
	records := n.ledger.View()
	n.later(client, func(h History) (any, error) { return mergeTasks(q, records.Find(q), h) })
}

// mergeTasks returns a page of the ledger's matches and those of h, which may be nil.
func mergeTasks(q ledger.Query, recent []*wire.Task, h History) (v TasksView, err error) {
	var older []*wire.Task
	if h != nil {
		v.Incomplete = h.Fetching()
		older, err = h.Find(q)
	}
	v.Tasks, v.Next, v.More = q.Merge(recent, older)
	return v, err
}

func (n *Node) listElements(client uint64, q ListElements) {
	most := cmp.Or(q.Limit, math.MaxInt32)
	_, _, known := n.ledger.Ended(q.Task)
	list := n.ledger.ElementsLater(q.Task, q.After, most)
	n.later(client, func(h History) (any, error) {
		if known || h == nil {
			return TasksView{Tasks: list()}, nil
		}
		elements, err := h.Elements(q.Task, q.After, most)
		return TasksView{Tasks: elements}, err
	})
}

// listArchivedEnds answers a ListEnded about a task that the ledger does not have.
func (n *Node) listArchivedEnds(client uint64, q ListEnded) {
	n.findTask(client, q.Task, func(t *wire.Task) {
		n.later(client, func(h History) (_ any, err error) {
			var v EndedView
			if v.Elements, err = h.Ended(q.Task, q.After, endedMost); q.After+len(v.Elements) >= int(t.Elements) {
				v.Task = t
			}
			return v, err
		})
	})
}

// vouch adds to a submit what the history knows of its ID and of the tasks that it waits for. It
// goes on with the earlier task of that ID, or nil, or refuses the client.
func (n *Node) vouch(client uint64, c *wire.Submit, then func(earlier *wire.Task)) {
	ids := []core.TaskID{core.TaskID(c.Task)}
	for _, id := range slices.Concat(c.Spec.After, c.Spec.AfterEnded) {
		if len(id) == len(core.TaskID{}) {
			ids = append(ids, core.TaskID(id))
		}
	}
	known := make([]*wire.Task, len(ids))
	for i, id := range ids {
		known[i], _ = n.ledger.Task(id)
	}
	applied := n.ledger.Applied()
	n.recall(client, ids, func(ev Recalled) {
		if earlier := cmp.Or(known[0], ev.Tasks[0]); earlier != nil {
			then(earlier)
			return
		}
		if ev.Never {
			c.AbsentAt = applied
		}
		for i := 1; i < len(ids); i++ {
			switch t := cmp.Or(known[i], ev.Tasks[i]); {
			case t == nil && ev.Fetching:
				n.clients.Reply(client, stillFetching(ids[i]))
				return
			case t == nil || !ended(t):
			case i <= len(c.Spec.After) && t.Status != ledger.Succeeded:
				n.clients.Reply(client, ledger.NotAfter(t).Fault())
				return
			default:
				c.Met = append(c.Met, t.Id)
			}
		}
		then(nil)
	})
}

// needsHistory reports whether a submit may have been refused only because the ledger cannot see
// the history.
func (n *Node) needsHistory(q SubmitTask, refusal *core.Fault) bool {
	return n.ledger.Features() >= core.FeaturesHistory &&
		(refusal.Code == core.CodeUnheard && ledger.Waits(q.Spec) || refusal.Message == ledger.TooOld(q.Task).Message)
}

// submitVouched resubmits a task with what the history knows about it.
func (n *Node) submitVouched(client uint64, q SubmitTask, refusal *core.Fault) {
	if !n.ledger.HasArchived() {
		n.clients.Reply(client, refusal)
		return
	}
	c := &wire.Submit{Task: q.Task[:], Spec: q.Spec}
	n.vouch(client, c, func(earlier *wire.Task) {
		switch {
		case earlier == nil && c.AbsentAt == 0 && len(c.Met) == 0:
			n.clients.Reply(client, refusal)
		case earlier == nil:
			n.commit.ProposeFor(client, &wire.Command{Body: &wire.Command_Submit{Submit: c}}, func(a commit.Result) { n.submitted(client, q.Task, a) })
		case ledger.JudgeRepeat(earlier, q.Spec) != nil:
			n.clients.Reply(client, ledger.JudgeRepeat(earlier, q.Spec).Fault())
		default:
			n.submitted(client, q.Task, commit.Result{Fence: core.Fence(earlier.Order)})
		}
	})
}

func (n *Node) deleteTask(client uint64, t *wire.Task) {
	if n.ledger.Features() < core.FeaturesHistory {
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

func (n *Node) retentionView(q GetRetention) RetentionView {
	n.archive()
	v := RetentionView{Self: n.self.ID, Applied: n.ledger.Applied(), Keys: n.ledger.Keys()}
	if v.Ended, v.Since = n.ledger.EndedRecords(); !q.Brief {
		v.Records, v.Schedules, v.Members = n.ledger.View(), n.ledger.Schedules(), n.ledger.Members()
	}
	if !n.view.ClocksDisputed() && !n.view.ClockPending() {
		v.Now = n.view.ClusterWall()
	}
	return v
}
