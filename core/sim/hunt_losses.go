package sim

import (
	"slices"
	"time"

	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// A random reset seldom finds a frame that matters in its connection. These faults put one there first.

// lossRounds is how often a frame is put at risk. It may survive the reset (stragglers.go).
const lossRounds = 5

// resetWith breaks the leader's connections to a peer, after send has put frames into them.
func (h *hunt) resetWith(peer int, send func()) {
	const stall = 50 * time.Millisecond
	link := blow{kind: blowLinkTCP, host: h.leader, peer: peer}
	if peer == h.leader {
		return
	}
	h.faults.begin(link, 2*stall)
	send()
	h.wait(stall)
	link.kind = blowLinkReset
	h.faults.begin(link, stall)
}

// loseAppends loses large entries on their way to a voter, while the cluster cannot do without that voter.
func (h *hunt) loseAppends() {
	followers := slices.DeleteFunc(slices.Clone(h.oracle.voters), func(voter int) bool { return voter == h.leader })
	if len(followers) == 0 || len(h.faults.active) > 0 {
		return
	}
	followers = someOf(h.luck, followers, len(followers))
	for _, voter := range followers[1 : 1+len(followers)/2] {
		h.faults.begin(blow{kind: oneOf(h.luck, []blowKind{blowKill, blowPower}), host: voter}, 40*time.Second)
	}
	for range lossRounds {
		h.wait(time.Duration(h.luck.Int64N(int64(3 * time.Second))))
		h.resetWith(followers[0], func() { h.w.Ask(h.leader, node.AppendNote{Text: make([]byte, 2000<<h.luck.IntN(5))}) })
	}
	h.waitFor(h.faults.haveHealed, time.Minute)
}

// loseOrders loses the grants of endless tasks, or the orders to end them.
func (h *hunt) loseOrders() {
	w := h.w
	for range lossRounds {
		peer := (h.leader + 1 + h.luck.IntN(w.members()-1)) % w.members()
		id := w.mintTask()
		spec := &wire.Spec{Name: "endless", Argv: []string{Work, forever.String()}, On: w.hosts[peer].name}
		submit := func() { h.clients.submitSpec(h.leader, id, spec, func(*Call) {}) }
		if h.luck.IntN(3) == 0 {
			h.resetWith(peer, submit)
		} else {
			submit()
		}
		h.wait(time.Second)
		h.resetWith(peer, func() { w.Ask(h.leader, tasks.Cancel{Task: id}) })
		h.wait(time.Duration(h.luck.Int64N(int64(5 * time.Second))))
	}
}
