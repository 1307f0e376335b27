package keys

import (
	"hb/core"
	"hb/core/node/commit"
	"hb/core/trust/seal"
)

// View is what a node knows of the keys that datagrams are sealed with.
type View struct {
	Keys []Key // newest first
	// Missing are members that cannot have the newest from the log yet.
	Missing []Member
}

// Member is a member and what people call it.
type Member struct {
	ID   core.NodeID
	Name string
}

// Key is one generation.
type Key struct {
	Generation uint32
	// State is "current": the newest; "accepted": an older one that this node
	// still opens datagrams with; "unread": the newest, which this node cannot
	// read yet; or "retired".
	State      string
	Index      uint64 // of the entry that brought it
	SinceNanos int64  // Unix time
	Members    int    // that have the newest from the log
	Why        string
}

// askKeys answers what this node knows.
func (n *Part) askKeys(id uint64) {
	if f := n.withoutKeys(); f != nil {
		n.clients.Reply(id, f)
		return
	}
	n.clients.Reply(id, n.keysView())
}

// withoutKeys is why there are none; nil if there are.
func (n *Part) withoutKeys() *core.Fault {
	switch {
	case !n.view.Self().Joined:
		return core.Faultf(core.CodeNo, "this node is not in a cluster yet")
	case n.vault == nil:
		return core.Faultf(core.CodeNo, "this cluster has no credentials, so its datagrams are not encrypted").
			WithHint("hb init creates a cluster with credentials")
	}
	return nil
}

func (n *Part) keysView() (v View) {
	list := n.view.Ledger().DatagramKeys()
	for i := len(list) - 1; i >= 0; i-- {
		k := list[i]
		view := Key{Generation: k.Generation, State: "retired", Index: k.Index, SinceNanos: k.SinceNanos, Why: k.Why}
		switch accepted, newest := n.ring.Accepts(seal.Generation(k.Generation)), i == len(list)-1; {
		case newest && accepted:
			view.State = "current"
		case newest:
			view.State = "unread"
		case accepted:
			view.State = "accepted"
		}
		v.Keys = append(v.Keys, view)
	}
	for _, c := range n.view.Ledger().Credentials() {
		if id := core.NodeID(c.Node); n.view.Ledger().WrappedFor(id) == nil {
			v.Missing = append(v.Missing, Member{id, c.Name})
		} else if len(v.Keys) > 0 {
			v.Keys[0].Members++
		}
	}
	return v
}

// askRotation makes the next generation for a client.
func (n *Part) askRotation(id uint64) {
	f := n.withoutKeys()
	if f == nil && n.view.Leader().ID == 0 {
		f = n.commit.NoQuorum()
	}
	if f == nil && n.wouldLoseSecrets() {
		f = core.Faultf(core.CodeBusy, "this node does not have the cluster's newest key yet, without which secrets would be lost").WithHint("try again in a moment, or on another member")
	}
	if f != nil {
		n.clients.Reply(id, f)
		return
	}
	n.rotateKey(id, "asked for by hb keys rotate", func(f *core.Fault) {
		n.keyProposed(f)
		if f != nil {
			n.clients.Reply(id, f)
			return
		}
		n.commit.Read(func(commit.ReadIndex) { n.clients.Reply(id, n.keysView()) })
	})
}

// Get is answered by a KeysView: of the keys that datagrams are sealed
// with, as this node has applied the log.
type Get struct{ request }

// Rotate makes another such key; answered by a View once the log has
// it.
type Rotate struct{ request }
