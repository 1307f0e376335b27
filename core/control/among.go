package control

import (
	"context"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/status"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// specAmong is specOf for a task that is submitted now. With All, its On may be a
// list of the members that it is for.
func (s server) specAmong(ctx context.Context, want Spec) (*wire.Spec, *core.Fault) {
	if !want.All || want.On == "" {
		return specOf(&want)
	}
	names, err := hostlist.Expand(want.On)
	if err != nil {
		return nil, core.Faultf(core.CodeUsage, "on %.80q: %v", want.On, err)
	}
	want.On = ""
	spec, fault := specOf(&want)
	if fault != nil {
		return nil, fault
	}
	view, err := one[status.MembersView](ctx, s, status.GetMembers{Workers: true})
	if err != nil {
		return nil, core.Faultf(core.CodeBusy, "cannot list the members: %v", err)
	}
	for _, name := range names {
		id, fault := findListed(&view, name)
		if fault != nil {
			return nil, fault
		}
		spec.Among = append(spec.Among, uint64(id))
	}
	slices.Sort(spec.Among)
	spec.Among = slices.Compact(spec.Among)
	return spec, nil
}

// findListed returns the member that a word of a list names. The word @leader names the member
// that leads now.
func findListed(view *status.MembersView, word string) (core.NodeID, *core.Fault) {
	if word != ledger.OnLeader {
		return view.Find(word)
	}
	for i := range view.Members {
		if m := &view.Members[i]; m.Role == "leader" {
			return m.ID, nil
		}
	}
	return 0, core.Faultf(core.CodeNoQuorum, "the list names %s, but there is no leader", word).WithHint("hb status says why")
}
