package ledger

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A scheduled run is reported at once if its machines lack the account of its submitter. It goes on
// waiting, because an account may also be missing only while a directory server starts.

// lacksAccounts reports whether a member cannot run the commands of some submitter.
func (g Outages) lacksAccounts() bool {
	s := g.Of
	return s.features >= core.FeaturesMissingAccounts && slices.ContainsFunc(s.directory.MemberIDs(), func(id core.NodeID) bool {
		return len(s.directory.Find(id).Offer.GetUnknownUsers()) > 0
	})
}

// missingAccount returns the reason to report a run that no machine may run, if the submitter's account is
// all that one of them lacks. Otherwise it returns "".
func (g Outages) missingAccount(t *wire.Task) string {
	if g.Of.features < core.FeaturesMissingAccounts {
		return ""
	}
	why := ""
	for _, m := range serving(g.Of.Directory(), t.Spec) {
		if m.State == directory.Left || !MeantFor(t.Spec, m.Row) {
			continue
		}
		objection, near := unfit(t.Spec, m.Offer)
		if objection == "" {
			return ""
		}
		if near == userless && why == "" {
			why = fmt.Sprintf("the run %s waits, because %s has no account on %s or on another machine that could run it", Name(t), t.Spec.By, m.Row.Name)
		}
	}
	return why
}

// lacksAccount reports whether a machine would run a command if it had the account of the submitter.
func (s *State) lacksAccount(spec *wire.Spec, m *wire.Agreed) bool {
	_, near := unfit(spec, m.Offer)
	return near == userless && s.features >= core.FeaturesMissingAccounts
}
