package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A member whose drain refuses a job counts as away for that job, like one that is unfit.

// isDrained reports whether a machine is a drained member, at a feature level where that can count as away.
func (g Outages) isDrained(m *wire.Agreed) bool {
	return m.Drained && !directory.IsWorker(m) && g.Of.features >= core.FeaturesDrainedAway
}

// drainRefuses reports whether the drain of a member keeps a queued run or element from starting there.
// Until the drain evicts tasks, it admits those that are meant for this very machine.
func (g Outages) drainRefuses(spec *wire.Spec, m *wire.Agreed) bool {
	if !g.isDrained(m) {
		return false
	}
	addressed := spec.All || isCalled(spec.On, m.Row)
	return m.Evict || !addressed
}

// drainedCandidates returns the members that are no candidates for a task only because they are drained.
func (g Outages) drainedCandidates(spec *wire.Spec) []*wire.Agreed {
	var machines []*wire.Agreed
	for _, m := range serving(g.Of.Directory(), spec) {
		if !g.drainRefuses(spec, m) || Objection(spec, m) == "" {
			continue
		}
		resumed := proto.CloneOf(m)
		resumed.Drained = false
		if Objection(spec, resumed) == "" {
			machines = append(machines, m)
		}
	}
	return machines
}

// Unavailable returns the members that may refuse runs although they are up: the unfit and the drained ones.
func (g Outages) Unavailable() []uint64 {
	ids := g.Of.directory.Unfit()
	for _, id := range g.Of.directory.MemberIDs() {
		if g.isDrained(g.Of.directory.Find(id)) && !slices.Contains(ids, uint64(id)) {
			ids = append(ids, uint64(id))
		}
	}
	return ids
}
