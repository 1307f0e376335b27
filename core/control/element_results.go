package control

import (
	"context"
	"maps"
	"slices"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/files/copies"
	"hb/core/node/status"
	"hb/core/wire"
)

// A resultTally counts where the results of a task's elements are.
type resultTally struct {
	found map[*wire.Task]copies.Census // where it has an element, it overrules the record

	handedOver, away, lost uint32
	onlyOn                 map[core.NodeID]uint32
}

// add counts an element of a task with this spec, if it has ended with results that its machine
// should hand over. It reports whether the members lack some of those.
func (c *resultTally) add(spec *wire.Spec, element *wire.Task) (uncopied bool) {
	r := element.Result
	if !ledger.IsFinal(element.Status) || len(element.Attempts) == 0 || r == nil || r.Lost {
		return false
	}
	last := element.Attempts[len(element.Attempts)-1]
	if last.Pool == "" && spec.GetPool() == "" && !spec.GetReplicate() {
		return false
	}
	// A record from before feature level 10 has neither copies nor a reason.
	copied := r.NotCopied == "" && (r.Copies > 0 || !ledger.NeedsCopy(spec, r))
	if census, ok := c.found[element]; ok {
		switch census.Fate() {
		case copies.Away:
			c.away++
			return true
		case copies.Lost:
			c.lost++
			return true
		}
		partial := r.Copies > 0 && r.NotCopied != ""
		copied = census.Fate() == copies.Copied && !partial
	}
	if copied {
		c.handedOver++
		return false
	}
	if c.onlyOn == nil {
		c.onlyOn = map[core.NodeID]uint32{}
	}
	c.onlyOn[core.NodeID(last.Node)]++
	return true
}

// elementResults returns the sums of a tally, or nil if it has counted nothing.
func (s server) elementResults(ctx context.Context, c resultTally) (*api.ElementResults, error) {
	if c.handedOver+c.away+c.lost == 0 && len(c.onlyOn) == 0 {
		return nil, nil
	}
	var machines status.MembersView
	if len(c.onlyOn) > 0 {
		var err error
		machines, err = one[status.MembersView](ctx, s, status.GetMembers{Of: slices.Collect(maps.Keys(c.onlyOn))})
		if err != nil {
			return nil, err
		}
	}
	return c.sums(machines.Members), nil
}

// sums returns the counts, given the machines that the cluster still knows.
func (c *resultTally) sums(machines []status.MemberView) *api.ElementResults {
	out := &api.ElementResults{HandedOver: c.handedOver, Away: c.away, Lost: c.lost, OnlyOn: []string{}}
	for _, n := range c.onlyOn {
		out.Lost += n
	}
	for _, m := range machines {
		if n := c.onlyOn[m.ID]; n > 0 && m.Status != core.Left {
			out.Lost -= n
			out.Uncopied += n
			out.OnlyOn = append(out.OnlyOn, m.Name)
		}
	}
	return out
}
