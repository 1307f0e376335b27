package work

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/requests"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// explainTimeout is how long a member on a local network waits for the answer to an Explain.
const explainTimeout = 2 * time.Second

// HandleExplain sends the result of Explain to the member that asks, when it has its turn.
func (p *Part) HandleExplain(from core.NodeID, q *wire.Explain) {
	report := requests.Report{Asker: requests.Asker{Member: from, Number: q.Id}, Deadline: p.view.Deadline(explainTimeout)}
	if q.Spec == nil {
		report.Topic = requests.TaskProblems
	}
	report.Compute = func() any { return p.Explain(q) }
	report.Deliver = func(result any) {
		answer := result.(*wire.Explained)
		if answer.Id != q.Id { // it is shared with another question
			answer = proto.CloneOf(answer)
			answer.Id = q.Id
		}
		p.out.Send(from, &wire.Envelope{Body: &wire.Envelope_Explained{Explained: answer}})
	}
	p.clients.Enqueue(report)
}

// Explain returns where the dispatcher would place a task now, or why the task waits. If
// this node does not lead, the answer says only that. Without a spec it returns the problems
// of tasks, and the warnings of machines.
func (p *Part) Explain(q *wire.Explain) *wire.Explained {
	answer := &wire.Explained{Id: q.Id, Leading: p.view.Leading()}
	if !answer.Leading {
		return answer
	}
	if q.Spec == nil {
		answer.Problems, answer.Stalled = p.dispatcher.Problems(p.view.Now()), p.dispatcher.Stalled()
		answer.Warnings = p.host.Warnings()
		return answer
	}
	state := p.view.Ledger()
	if state.Paused() {
		answer.Waits = "the cluster is paused since it was restored or recovered, until hb resume --cluster"
		answer.WaitsCause = string(core.CauseOther)
		return answer
	}
	var task core.TaskID
	copy(task[:], q.Task)
	if t, known := state.Task(task); known && t.Held { // by its exclusive key
		holder, _ := state.Holder(t.Spec.Exclusive)
		answer.Waits = state.WhyKeyIsTaken(t.Spec.Exclusive)
		if holder != nil {
			answer.Holder = ledger.Name(holder)
		}
		return answer
	}
	e := p.dispatcher.Explain(p.view.Now(), q.Spec, task)
	if q.Spec.All && task.IsZero() {
		applyPreview(&e, q.Spec, ledger.Preview(state, q.Spec))
	}
	answer.Choice, answer.DemandNanos = uint64(e.Choice), int64(e.Demand)
	if t, known := state.Task(task); known && t.N > 0 && q.Spec.Turns != nil {
		if why, cause := p.whyStepWaits(t); why != "" {
			e.Waits, e.Cause = why, cause
		}
	}
	answer.Waits, answer.WaitsCause, answer.Holder = e.Waits, string(e.Cause), e.Holder
	answer.Once = state.OnceBy(q.Spec)
	answer.Shortened = ledger.Shortened(state, q.Spec)
	for i := range e.Candidates {
		answer.Candidates = append(answer.Candidates, candidateToWire(&e.Candidates[i]))
	}
	return answer
}

// whyStepWaits says why a step in a turn waits, or returns "" if that is for the dispatcher to say. If it is another
// machine's turn at a rolling run, it says what that machine waits for.
func (p *Part) whyStepWaits(t *wire.Task) (string, core.Cause) {
	state := p.view.Ledger()
	if why := p.host.TurnWaitReason(core.TaskID(t.Parent)); why != "" {
		return why, core.CauseOther
	}
	why, cause := state.WhyNotItsTurn(t)
	if why == "" || !t.Spec.Drains() {
		return why, cause
	}
	for _, step := range state.Elements(core.TaskID(t.Parent)) {
		if own, ownCause := state.WhyNotItsTurn(step); ownCause == core.CauseOther && step.Status == ledger.Queued {
			return own + awaitedTasks(state, step), ownCause
		}
	}
	return why, cause
}

// awaitedTasks names the other tasks that keep the first step of a turn waiting, as the end of a sentence.
func awaitedTasks(state *ledger.State, step *wire.Task) string {
	others := state.OpenOn(core.NodeID(step.Target))
	if len(others) == 0 || ledger.IsCheck(step) && step.Failures > 0 {
		return ""
	}
	text := ", and is drained until task " + ledger.Name(others[0])
	if len(others) > 1 {
		return text + fmt.Sprintf(" and %d more have ended", len(others)-1)
	}
	return text + " has ended"
}

// applyPreview corrects the explanation of a new task for all machines by the reasons of ledger.Preview.
// For hb exec, which ignores slots and health, only those reasons count.
func applyPreview(e *dispatch.Explanation, spec *wire.Spec, reasons map[core.NodeID]string) {
	if spec.Exec {
		e.Candidates = slices.DeleteFunc(e.Candidates, func(c dispatch.Candidate) bool {
			_, selected := reasons[c.Node]
			return !selected
		})
	}
	for i := range e.Candidates {
		c := &e.Candidates[i]
		if why := reasons[c.Node]; why != "" || spec.Exec {
			c.Why = why
			c.Completion = 0
		}
	}
	if reasons[e.Choice] != "" {
		e.Choice = 0
	}
}

// maxCandidateWhy bounds the reason for each member, which may quote the task's options. An
// answer about 10,000 members must fit into a frame.
const maxCandidateWhy = 1 << 10

func candidateToWire(c *dispatch.Candidate) *wire.Candidate {
	return &wire.Candidate{
		Node: uint64(c.Node), Name: c.Name, Slots: uint32(c.Slots), Busy: uint32(c.Busy), Known: c.Known,
		Stress: uint32(c.Stress), OthersPermille: uint32(c.OthersPermille), Slowness: c.Slowness,
		CompletionNanos: int64(c.Completion), Cost: c.Cost, Why: core.Shorten(c.Why, maxCandidateWhy), FreeMemoryMib: c.FreeMemoryMiB, Evidence: c.Evidence,
		Obstacle: string(c.Obstacle),
	}
}
