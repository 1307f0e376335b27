package control

import (
	"context"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/node/status"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

// countAttempts adds the attempts of tasks to a tally, except those that were cut short or whose files are lost.
func countAttempts(tally exclude.Tally, tasks ...*wire.Task) {
	for _, t := range tasks {
		for _, a := range t.Attempts {
			r := a.Result
			hasEnded := r != nil && !r.Lost && (!r.Cancelled || r.Unstarted)
			if hasEnded && r.Error != core.FilesLost && !ledger.LacksInputs(t.Spec, r) {
				tally.Add(core.NodeID(a.Node), !r.Good())
			}
		}
	}
}

// hasChoice reports whether a task is not bound to its members, and the cluster has several.
func (s server) hasChoice(ctx context.Context, spec *wire.Spec) bool {
	if spec.On != "" || spec.All {
		return false
	}
	view, err := one[status.MembersView](ctx, s, status.GetMembers{Workers: true})
	return err == nil && len(view.Members) > 1
}

// gathered returns the members on which the failures of a task's elements gather.
func (s server) gathered(ctx context.Context, spec *wire.Spec, tally exclude.Tally) ([]core.NodeID, exclude.Count) {
	members, others := tally.Gathered()
	if len(members) == 0 || !s.hasChoice(ctx, spec) {
		return nil, others
	}
	return members[:min(len(members), ledger.MaxAvoided)], others
}

// failuresOn returns the value of [api.Task.FailuresOn].
func (s server) failuresOn(ctx context.Context, spec *wire.Spec, tally exclude.Tally) (list []api.MemberFailures) {
	members, others := s.gathered(ctx, spec, tally)
	if len(members) == 0 {
		return nil
	}
	view, _ := one[status.MembersView](ctx, s, status.GetMembers{Of: members}) // without names, IDs do
	who := namesOf(view)
	for _, id := range members {
		list = append(list, api.MemberFailures{
			Node: who.of(id), Failed: tally[id].Failed, Attempts: tally[id].Attempts,
			OthersFailed: others.Failed, OthersAttempts: others.Attempts,
		})
	}
	return list
}

// toAvoid returns the members that a retry of the failed parts of a task should avoid: those on
// which the failures of its elements gather, or the last one of a task without elements.
func (s server) toAvoid(ctx context.Context, t *wire.Task, elements []*wire.Task) (ids []uint64) {
	if n := len(t.Attempts); n > 0 {
		if t.Status == ledger.Cancelled || !s.hasChoice(ctx, t.Spec) {
			return nil
		}
		return []uint64{t.Attempts[n-1].Node}
	}
	tally := exclude.Tally{}
	countAttempts(tally, elements...)
	members, _ := s.gathered(ctx, t.Spec, tally)
	for _, id := range members {
		ids = append(ids, uint64(id))
	}
	return ids
}
