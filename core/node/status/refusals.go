package status

import (
	"cmp"
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
	"slices"
)

// maxRefusals is how many refused commands are remembered.
const maxRefusals = 1000

// refusals remembers which recent commands were refused, which the log does not say.
type refusals struct {
	since core.Fence   // of the first command whose outcome is known; 0 before any
	list  []core.Fence // ascending
}

func (r *refusals) add(o *ledger.Outcome) {
	r.since = cmp.Or(r.since, o.Fence)
	if o.Verdict.GetCode() != 0 {
		r.list = append(r.list, o.Fence)
	}
	if len(r.list) > maxRefusals {
		r.since, r.list = r.list[0]+1, r.list[1:]
	}
}

// outcome returns the Outcome of a CommandFacts.
func (r *refusals) outcome(fence core.Fence) string {
	if _, found := slices.BinarySearch(r.list, fence); found {
		return "refused"
	}
	if r.since == 0 || fence < r.since {
		return "unknown"
	}
	return ""
}

// CommandFacts is what the node knows about a command beyond its entry.
type CommandFacts struct {
	Outcome string // refused, unknown, or "" if it took effect
	Element string // ID.N, if it is about an element that is still in the ledger
}

func (p *Part) factsOf(index uint64, commands []*wire.Command) []CommandFacts {
	facts := make([]CommandFacts, len(commands))
	for i, c := range commands {
		facts[i].Outcome = p.refusals.outcome(core.NewFence(index, i))
		for _, id := range [][]byte{c.GetAssign().GetTask(), c.GetFinish().GetTask(), c.GetRequeue().GetTask(), c.GetResumeAttempt().GetTask(), c.GetCancel().GetTask()} {
			if len(id) != len(core.TaskID{}) {
				continue
			}
			if t, ok := p.view.Ledger().Task(core.TaskID(id)); ok && t.N > 0 {
				facts[i].Element = ledger.Name(t)
			}
		}
	}
	return facts
}
