package commit

import (
	"time"

	"hb/core"
)

// An offer is one batch in this leader's log.
type offer struct {
	last     uint64       // the index of its last entry
	accepted core.Instant // when the first of its commands came
}

// Lag returns for how long the oldest command that this leader has accepted has waited to be applied, or 0.
//
// Such a command cannot get lost while the leader stays in office. So the leader's machines propose
// nothing again that is younger: on a thin link, the copies would keep the log from ever catching up.
func (p *Pipeline) Lag() time.Duration {
	p.forgetApplied()
	switch {
	case len(p.offers) > 0:
		return p.view.Now().Sub(p.offers[0].accepted)
	case len(p.batch.commands) > 0:
		return p.view.Now().Sub(p.batch.accepted)
	}
	return 0
}

// noteOffer records when the batch that was just appended was accepted, for use by Lag.
func (p *Pipeline) noteOffer(accepted core.Instant) {
	p.offers = append(p.offers, offer{p.view.Log().LastIndex(), accepted})
	p.forgetApplied()
}

func (p *Pipeline) forgetApplied() {
	for len(p.offers) > 0 && p.offers[0].last <= p.view.Ledger().Applied() {
		p.offers = p.offers[1:]
	}
}
