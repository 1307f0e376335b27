package directory

import (
	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// AwaitedWorkers returns the last list of the workers that have not found the leader, or nil.
// It may name workers that are no longer up.
func (v *View) AwaitedWorkers() *wire.AwaitedWorkers { return v.awaited }

// AwaitWorkers replaces that list.
func (t *Table) AwaitWorkers(x subject.Context, list *wire.AwaitedWorkers) *wire.Verdict {
	if x.Features < core.FeaturesAwaitedWorkers {
		return subject.Refuse(core.CodeBadInput, "a list of awaited workers needs feature level %d", core.FeaturesAwaitedWorkers)
	}
	t.awaited = list
	if len(list.GetWorkers()) == 0 {
		t.awaited = nil
	}
	return nil
}
