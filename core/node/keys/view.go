package keys

import (
	"slices"

	"hb/core"
	"hb/core/trust/seal"
)

// Get asks for the generations of the key. The answer is a [View] of what this node has applied.
type Get struct{ request }

// A View describes the generations of the key that the ledger remembers.
type View struct {
	Keys []Key // newest first
	// Missing lists the members for which the log has no copy of the newest key yet.
	Missing []Member
}

// A Key describes one generation.
type Key struct {
	Generation uint32
	// State is "current" for the newest generation, or "unread" if this node does not have
	// it yet. An older one is "accepted" while this node opens datagrams with it, and then
	// "retired".
	State      string
	Index      uint64 // of the log entry that added it
	SinceNanos int64  // the Unix time of that entry
	Members    int    // how many have a copy in the log; 0 for all but the newest
	Why        string // the reason for the rotation
}

// A Member names a member.
type Member struct {
	ID   core.NodeID
	Name string
}

func (p *Part) handleGet(id uint64) {
	if f := p.checkEnabled(); f != nil {
		p.clients.Reply(id, f)
		return
	}
	p.clients.Reply(id, p.describe())
}

// describe returns the current View.
func (p *Part) describe() View {
	var v View
	state := p.view.Ledger()
	for _, k := range slices.Backward(state.Authority().DatagramKeys()) {
		key := Key{Generation: k.Generation, State: "retired", Index: k.Index, SinceNanos: k.SinceNanos, Why: k.Why}
		switch accepted, newest := p.ring.Accepts(seal.Generation(k.Generation)), len(v.Keys) == 0; {
		case newest && accepted:
			key.State = "current"
		case newest:
			key.State = "unread"
		case accepted:
			key.State = "accepted"
		}
		v.Keys = append(v.Keys, key)
	}
	for _, c := range state.Authority().Credentials() {
		if id := core.NodeID(c.Node); state.Authority().WrappedFor(id) == nil {
			v.Missing = append(v.Missing, Member{id, c.Name})
		} else if len(v.Keys) > 0 {
			v.Keys[0].Members++
		}
	}
	return v
}
