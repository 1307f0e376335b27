package values

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// Get asks for the values of Keys, or for all values if Keys is empty. The answer is a
// [View] of what this node has applied.
type Get struct {
	request
	Keys []string
	// Agreed makes the read linearizable.
	Agreed bool
}

// A View lists values, sorted by key. Keys that are not set are left out. A secret, which
// is a value whose Generation is not 0, is listed without its content.
type View struct {
	Values []*wire.Value // read only
	// Applied is the index up to which the node has applied the log of Cluster.
	Applied uint64
	Cluster core.ClusterID
	// Age is how long ago the node last knew that the values were current.
	Age time.Duration
}

func (p *Part) handleGet(id uint64, q Get) {
	if !q.Agreed && p.view.HasLog() {
		p.clients.Reply(id, p.lookup(q.Keys))
		return
	}
	p.commit.ReadFor(id, func() { p.clients.Reply(id, p.lookup(q.Keys)) })
}

// lookup returns the view of keys, or of all values if keys is empty.
func (p *Part) lookup(keys []string) View {
	state := p.view.Ledger()
	v := View{Age: p.view.LastLeaderView().Age, Applied: state.Applied(), Cluster: p.view.Self().Cluster}
	if p.view.LastLeader().ID == 0 && state.Wall() != 0 { // no leader since this node started; the values date from the last entry
		v.Age = max(p.view.Now().Sub(p.view.Self().Started), time.Duration(p.view.ClusterWall()-state.Wall()))
	}
	if len(keys) == 0 {
		v.Values = state.Values().All()
	}
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		if value, ok := state.Values().Get(key); ok {
			v.Values = append(v.Values, value)
		}
	}
	redactSecrets(v.Values)
	return v
}

// redactSecrets replaces each secret in list with a copy that has no content.
func redactSecrets(list []*wire.Value) {
	for i, v := range list {
		if v.Generation != 0 {
			list[i] = &wire.Value{Key: v.Key, Index: v.Index, SetNanos: v.SetNanos, By: v.By, Generation: v.Generation}
		}
	}
}
