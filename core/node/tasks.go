package node

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// submit puts a task in the log and answers once it is durable.
func (n *Node) submit(id uint64, q SubmitTask) {
	if err := wire.CheckText(q.Spec); err != nil {
		n.clients.Reply(id, core.Faultf(core.CodeBadInput, "task: %v", err))
		return
	}
	n.runnable(id, q.Spec, func(spec *wire.Spec) {
		n.submitRunnable(id, SubmitTask{Task: q.Task, Spec: n.ledger.AtMostOnce(spec)})
	})
}

// runnable goes on with what some member may run, and refuses anything else: it
// would wait for ever. Where that seems so, what the log says by now counts.
func (n *Node) runnable(id uint64, spec *wire.Spec, then func(*wire.Spec)) {
	if f := n.unknown(spec); f != nil {
		n.clients.Reply(id, f)
		return
	}
	if f := n.placeable(spec); f != nil {
		n.clients.Reply(id, f)
		return
	}
	if spec.GetRerun() && n.ledger.Features() < core.FeaturesRunOnce { // nothing there says otherwise
		spec = proto.CloneOf(spec)
		spec.Rerun = false
	}
	judge := func() *core.Fault {
		v := n.ledger.Hopeless(spec)
		if v == nil && n.ledger.RunsOnce(spec) && !spec.Once {
			if spec.Retries > 0 {
				return core.Faultf(core.CodeBadInput, "the task %s must not run a second time, since hb.toml says idempotent = false", spec.Name)
			}
			spec = proto.CloneOf(spec)
			spec.Once = true
		}
		return v.Fault()
	}
	if judge() == nil {
		then(spec)
		return
	}
	n.commit.ReadFor(id, func() {
		if f := judge(); f != nil {
			n.clients.Reply(id, f)
			return
		}
		then(spec)
	})
}

// unknown refuses a task with something that members of an older hb would leave out.
func (n *Node) unknown(spec *wire.Spec) *core.Fault {
	what := ""
	switch {
	case spec.GetEscaped() && n.ledger.Features() < core.FeaturesEscaped:
		what = "how to run words that are not UTF-8"
	case spec.GetItems() != nil && n.ledger.Features() < core.FeaturesItems:
		what = "how to run a line each"
	case (spec.GetFiles() != nil || spec.GetInput() != nil) && n.ledger.Features() < core.FeaturesBlobs:
		what = "how to bring files to tasks"
	case len(spec.GetNeed())+len(spec.GetAtMost()) > 0 && n.ledger.Features() < core.FeaturesNeeds:
		what = "what tasks can need"
	case spec.GetNoTruncate() && n.ledger.Features() < core.FeaturesBlobs:
		what = "how to hold a task back for who reads its output"
	case spec.GetTurns() != nil && n.ledger.Features() < core.FeaturesTurns:
		what = "how to go over the members in turns"
	case ledger.Waits(spec) && n.ledger.Features() < core.FeaturesOrder:
		what = "how tasks wait for others, or for a time"
	case len(spec.GetAmong()) > 0 && n.ledger.Features() < core.FeaturesItems:
		what = "how to run a task on some of all members"
	default:
		return nil
	}
	return cluster.Unsupported(what)
}

// placeable refuses a task that --on and --where let run on no member, alive or down.
// One whose members are all down is taken, and waits. Members count of which the log
// does not know yet.
func (n *Node) placeable(spec *wire.Spec) *core.Fault {
	if spec.On == "" && len(spec.Where) == 0 {
		return nil
	}
	if spec.On != "" && spec.On != ledger.OnLeader {
		view := n.membersView(n.view.Lookup(spec.On))
		if _, f := view.Find(spec.On); f != nil {
			return f
		}
	}
	meant := func(id core.NodeID) bool {
		m, ok := n.viewOf(id)
		return ok && m.Status != core.Left && ledger.MeantFor(spec, &wire.Row{Id: uint64(m.ID), Name: m.Name, Tags: m.Tags})
	}
	if len(spec.Where) == 0 || slices.ContainsFunc(n.view.Lookup(""), meant) {
		return nil
	}
	return core.Faultf(core.CodeDenied, "no member may run it: no member matches --where %s", strings.Join(spec.Where, " ")).
		WithHint("to give a member a tag, type hb tag disk=big there, or set tags = {disk = \"big\"} under [node] in its hb.toml")
}

// submitRunnable puts it there.
func (n *Node) submitRunnable(id uint64, q SubmitTask) {
	c := &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: q.Task[:], Spec: q.Spec}}}
	n.commit.ProposeAs(id, c, func(a commit.Result) {
		switch refusal := a.Err(); {
		case refusal == nil:
			n.submitted(id, q.Task, a)
		case n.needsHistory(q, refusal):
			n.commit.ReadFor(id, func() { n.submitVouched(id, q, refusal) })
		default:
			n.clients.Reply(id, refusal)
		}
	})
}

// submitted tells a client which task its submit has made or found.
func (n *Node) submitted(id uint64, task core.TaskID, a commit.Result) {
	if len(a.Task) == len(task) {
		copy(task[:], a.Task)
	}
	n.clients.Reply(id, Submitted{Task: task, Index: a.Fence.Index(), Node: a.Node, Name: n.view.Name(a.Node)})
}

// withTask reads a task linearizably, so that "never heard of it" is true
// everywhere.
func (n *Node) withTask(id uint64, task core.TaskID, then func(*wire.Task)) {
	n.commit.ReadFor(id, func() { n.findTask(id, task, then) })
}

// noRecord says why there is no record of a task: it was dropped, or never was.
func (n *Node) noRecord(task core.TaskID) *core.Fault {
	if n.ledger.Expired(task) {
		return core.Faultf(core.CodeUnheard, "the record of task %s has expired", task)
	}
	return noSuchTask(task)
}

func noSuchTask(task core.TaskID) *core.Fault {
	return core.Faultf(core.CodeUnheard, "there is no task %s", task)
}

// ended says whether a task has its final record.
func ended(t *wire.Task) bool { return t.Final != 0 }

// taskWait is one client that waits for the end of a task.
type taskWait struct {
	requests.Pending
	n    *Node
	task core.TaskID
	seen uint64 // how far the log was when this was last looked at
}

func (n *Node) waitTask(id uint64, t *wire.Task) {
	if ended(t) {
		n.clients.Reply(id, t)
		return
	}
	n.clients.Wait(&taskWait{Pending: requests.Pending{ID: id}, n: n, task: core.TaskID(t.Id)})
}

func (w *taskWait) Serve() core.Instant {
	n := w.n
	if w.seen >= n.ledger.Applied() {
		return core.Never
	}
	w.seen = math.MaxUint64 // until the record is found
	n.findTask(w.ID, w.task, func(t *wire.Task) {
		if w.seen = n.ledger.Applied(); ended(t) {
			n.clients.Reply(w.ID, t)
		}
	})
	return core.Never
}

// countEnded counts a task that has ended, and not one that the log tells again at a
// start.
func (n *Node) countEnded(t *wire.Task) {
	if ended(t) && t.EndedNanos >= n.view.WallAt(n.self.Started) {
		n.counted.ended[t.Status]++
	}
}

// cancel puts the wish in the log.
func (n *Node) cancel(id uint64, t *wire.Task) {
	if _, recent := n.ledger.Task(core.TaskID(t.Id)); !recent {
		if t.Status == ledger.Cancelled {
			n.clients.Reply(id, t)
			return
		}
		n.clients.Reply(id, core.Faultf(core.CodeNo, "task %v has already ended: %s", core.TaskID(t.Id), t.Status))
		return
	}
	c := &wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: t.Id, By: n.self.Name}}}
	n.commit.ProposeFor(id, c, func(commit.Result) {
		var task core.TaskID
		copy(task[:], t.Id)
		n.withTask(id, task, func(now *wire.Task) { n.clients.Reply(id, now) })
	})
}

// retry submits the content of a task anew, once it has ended. What the first had to wait
// for does not matter any more: whoever asks wants it run now.
func (n *Node) retry(id uint64, q RetryTask, t *wire.Task) {
	spec, fault := Anew(t)
	if fault != nil {
		n.clients.Reply(id, fault)
		return
	}
	if spec.Turns != nil {
		f := core.Faultf(core.CodeNo, "task %s went over the members one after the other, and cannot start again with all of them", ledger.Name(t))
		n.clients.Reply(id, f.WithHint("hb task retry --failed %s continues with the remaining members", ledger.Name(t)))
		return
	}
	n.submit(id, SubmitTask{Task: q.As, Spec: spec})
}

// Anew is what a task that has ended is submitted with once more.
func Anew(t *wire.Task) (*wire.Spec, *core.Fault) {
	switch {
	case !ended(t):
		return nil, core.Faultf(core.CodeNo, "task %s has not ended: it is %s", ledger.Name(t), t.Status)
	case t.N > 0:
		return nil, core.Faultf(core.CodeNo, "%s is an element of a task: only the whole task can be submitted again", ledger.Name(t))
	}
	spec := proto.CloneOf(t.Spec)
	spec.Key = "" // which names the first
	spec.After, spec.AfterEnded, spec.AtNanos = nil, nil, 0
	return spec, nil
}
