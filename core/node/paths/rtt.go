package paths

import (
	"slices"
	"time"

	"hb/core"
)

// maxRTT limits the round-trip time by which timeouts are extended.
const maxRTT = time.Second

// RTT returns the round-trip time of the streams to a member, or 0 if it is unknown.
func (p *Part) RTT(id core.NodeID) time.Duration { return p.routes.RTT(id) }

// RoundTrip returns the round-trip time to the leader or to a majority of the voters,
// whichever was longer at the last MeasureRoundTrip.
func (p *Part) RoundTrip() time.Duration { return p.roundTrip }

// MeasureRoundTrip updates RoundTrip, and returns the round-trip time to a majority of the voters.
func (p *Part) MeasureRoundTrip() time.Duration {
	quorum := min(p.quorumRTT(), maxRTT)
	p.roundTrip = min(max(quorum, p.routes.RTT(p.view.Leader().ID)), maxRTT)
	return quorum
}

// quorumRTT returns the round-trip time within which this node reaches a majority of the
// voters. If it has measured fewer than a majority, it returns the longest time it knows.
func (p *Part) quorumRTT() time.Duration {
	var all []time.Duration
	for _, id := range p.view.Voters() {
		if id == p.view.ID() {
			all = append(all, 0)
		} else if rtt := p.routes.RTT(id); rtt > 0 && p.Down(id) == 0 {
			all = append(all, rtt)
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[min(len(p.view.Log().Voters())/2, len(all)-1)]
}
