package tasks

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"cmp"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/wire"
)

// submit puts a task in the log and answers once it is durable.
func (n *Part) submit(id uint64, q Submit) {
	if err := wire.CheckText(q.Spec); err != nil {
		n.clients.Reply(id, core.Faultf(core.CodeBadInput, "task: %v", err))
		return
	}
	n.runnable(id, q.Spec, func(spec *wire.Spec) {
		n.submitRunnable(id, Submit{Task: q.Task, Spec: n.view.Ledger().AtMostOnce(spec)})
	})
}

// runnable goes on with what some member may run, and refuses anything else: it
// would wait for ever. Where that seems so, what the log says by now counts.
func (n *Part) runnable(id uint64, spec *wire.Spec, then func(*wire.Spec)) {
	if f := n.unknown(spec); f != nil {
		n.clients.Reply(id, f)
		return
	}
	if f := n.placeable(spec); f != nil {
		n.clients.Reply(id, f)
		return
	}
	if spec.GetRerun() && n.view.Ledger().Features() < core.FeaturesRunOnce { // nothing there says otherwise
		spec = proto.CloneOf(spec)
		spec.Rerun = false
	}
	judge := func() *core.Fault {
		v := n.view.Ledger().Hopeless(spec)
		if v == nil && n.view.Ledger().RunsOnce(spec) && !spec.Once {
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
func (n *Part) unknown(spec *wire.Spec) *core.Fault {
	what := ""
	switch {
	case spec.GetEscaped() && n.view.Ledger().Features() < core.FeaturesEscaped:
		what = "how to run words that are not UTF-8"
	case spec.GetItems() != nil && n.view.Ledger().Features() < core.FeaturesItems:
		what = "how to run a line each"
	case (spec.GetFiles() != nil || spec.GetInput() != nil) && n.view.Ledger().Features() < core.FeaturesBlobs:
		what = "how to bring files to tasks"
	case len(spec.GetNeed())+len(spec.GetAtMost()) > 0 && n.view.Ledger().Features() < core.FeaturesNeeds:
		what = "what tasks can need"
	case spec.GetNoTruncate() && n.view.Ledger().Features() < core.FeaturesBlobs:
		what = "how to hold a task back for who reads its output"
	case spec.GetTurns() != nil && n.view.Ledger().Features() < core.FeaturesTurns:
		what = "how to go over the members in turns"
	case ledger.Waits(spec) && n.view.Ledger().Features() < core.FeaturesOrder:
		what = "how tasks wait for others, or for a time"
	case len(spec.GetAmong()) > 0 && n.view.Ledger().Features() < core.FeaturesItems:
		what = "how to run a task on some of all members"
	default:
		return nil
	}
	return cluster.Unsupported(what)
}

// placeable refuses a task that --on and --where let run on no member, alive or down.
// One whose members are all down is taken, and waits. Members count of which the log
// does not know yet.
func (n *Part) placeable(spec *wire.Spec) *core.Fault {
	if spec.On == "" && len(spec.Where) == 0 {
		return nil
	}
	if spec.On != "" && spec.On != ledger.OnLeader {
		if f := n.host.CheckMember(spec.On); f != nil {
			return f
		}
	}
	meant := func(id core.NodeID) bool {
		row := n.host.Labels(id)
		return row != nil && ledger.MeantFor(spec, row)
	}
	if len(spec.Where) == 0 || slices.ContainsFunc(n.view.Lookup(""), meant) {
		return nil
	}
	return core.Faultf(core.CodeDenied, "no member may run it: no member matches --where %s", strings.Join(spec.Where, " ")).
		WithHint("to give a member a tag, type hb tag disk=big there, or set tags = {disk = \"big\"} under [node] in its hb.toml")
}

// submitRunnable puts it there.
func (n *Part) submitRunnable(id uint64, q Submit) {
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
func (n *Part) submitted(id uint64, task core.TaskID, a commit.Result) {
	if len(a.Task) == len(task) {
		copy(task[:], a.Task)
	}
	n.clients.Reply(id, Submitted{Task: task, Index: a.Fence.Index(), Node: a.Node, Name: n.view.Name(a.Node)})
}

// retry submits the content of a task anew, once it has ended. What the first had to wait
// for does not matter any more: whoever asks wants it run now.
func (n *Part) retry(id uint64, q Retry, t *wire.Task) {
	spec, fault := RetrySpec(t)
	if fault != nil {
		n.clients.Reply(id, fault)
		return
	}
	if spec.Turns != nil {
		f := core.Faultf(core.CodeNo, "task %s went over the members one after the other, and cannot start again with all of them", ledger.Name(t))
		n.clients.Reply(id, f.WithHint("hb task retry --failed %s continues with the remaining members", ledger.Name(t)))
		return
	}
	n.submit(id, Submit{Task: q.As, Spec: spec})
}

// RetrySpec is what a task that has ended is submitted with once more.
func RetrySpec(t *wire.Task) (*wire.Spec, *core.Fault) {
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

// Submit is answered by a Submitted once the task is durable. The same
// ID again is answered as the first time.
type Submit struct {
	request
	Task core.TaskID
	Spec *wire.Spec
}

// Submitted says where a task stands in the log, and on which member it
// starts if that was decided at once.
type Submitted struct {
	Task  core.TaskID
	Index uint64
	Node  core.NodeID // zero: still queued
	Name  string
}

// Retry is answered by a Submitted: the content of a task that has
// ended is submitted anew, under another ID and without its key.
type Retry struct {
	request
	Task, As core.TaskID
}

// vouch adds to a submit what the history knows of its ID and of the tasks that it waits for. It
// goes on with the earlier task of that ID, or nil, or refuses the client.
func (n *Part) vouch(client uint64, c *wire.Submit, then func(earlier *wire.Task)) {
	ids := []core.TaskID{core.TaskID(c.Task)}
	for _, id := range slices.Concat(c.Spec.After, c.Spec.AfterEnded) {
		if len(id) == len(core.TaskID{}) {
			ids = append(ids, core.TaskID(id))
		}
	}
	known := make([]*wire.Task, len(ids))
	for i, id := range ids {
		known[i], _ = n.view.Ledger().Task(id)
	}
	applied := n.view.Ledger().Applied()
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
func (n *Part) needsHistory(q Submit, refusal *core.Fault) bool {
	return n.view.Ledger().Features() >= core.FeaturesHistory &&
		(refusal.Code == core.CodeUnheard && ledger.Waits(q.Spec) || refusal.Message == ledger.TooOld(q.Task).Message)
}

// submitVouched resubmits a task with what the history knows about it.
func (n *Part) submitVouched(client uint64, q Submit, refusal *core.Fault) {
	if !n.view.Ledger().HasArchived() {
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
