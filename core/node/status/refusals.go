package status

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// maxRefusals is how many refused commands are remembered.
const maxRefusals = 1000

// refusals remembers why recent commands were refused, which the log does not say.
type refusals struct {
	since core.Fence // of the first command whose outcome is known; 0 before any
	why   map[core.Fence]string
	order []core.Fence
}

func (r *refusals) add(o *ledger.Outcome) {
	if r.since == 0 {
		r.since, r.why = o.Fence, map[core.Fence]string{}
	}
	if o.Verdict.GetCode() == 0 {
		return
	}
	r.why[o.Fence], r.order = o.Verdict.Message, append(r.order, o.Fence)
	if len(r.order) > maxRefusals {
		delete(r.why, r.order[0])
		r.since, r.order = r.order[0]+1, r.order[1:]
	}
}

// remark returns what follows the description of a command that has not, or may not have, taken effect.
func (r *refusals) remark(fence core.Fence, c *wire.Command) string {
	if why, refused := r.why[fence]; refused {
		return " (refused: " + why + ")"
	}
	if (r.since == 0 || fence < r.since) && c.User != "" && c.GetNote() == nil {
		return " (requested)"
	}
	return ""
}
