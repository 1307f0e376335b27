package ledger

import (
	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// PostponeOwnersOnly removes owners_only from the specs of a command, for a cluster below core.FeaturesUsersApart.
// At those levels, the setting would hide a user's failures from the alerts of administrators. The setting applies to
// these specs later, once all members have it. A cluster whose older members have chosen the setting keeps it.
func PostponeOwnersOnly(d *directory.View, c *wire.Command) {
	for _, id := range d.MemberIDs() {
		m := d.Find(id)
		isOlder := m.State != directory.Left && m.Row.Features < uint32(core.FeaturesUsersApart)
		if isOlder && m.Offer.GetOwnersOnly() {
			return
		}
	}
	if submit := c.GetSubmit(); submit != nil {
		submit.Spec = withoutOwnersOnly(submit.Spec)
	}
	for _, set := range append([]*wire.SetSchedule{c.GetSetSchedule()}, c.GetChangeSchedules().GetSet()...) {
		if sc := set.GetSchedule(); sc != nil {
			sc.Spec = withoutOwnersOnly(sc.Spec)
		}
	}
}

func withoutOwnersOnly(spec *wire.Spec) *wire.Spec {
	if spec.GetOwnersOnly() {
		spec = proto.CloneOf(spec)
		spec.OwnersOnly = false
	}
	return spec
}
