package values

import (
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

type (
	// Get is answered by a ValuesView: of what this node has applied or, Agreed, of
	// all that a quorum had agreed on when asked. Without keys it is of all values.
	Get struct {
		request
		Keys   []string
		Agreed bool
	}

	// Set is answered by a View of that value once the log has it; one that was
	// unset is not in it. A Secret is sealed before it goes into the log.
	Set struct {
		request
		Command *wire.SetValue
		Secret  bool
		// Admin and OwnersOnly are as in wire.Command.
		Admin, OwnersOnly bool
	}

	// Watch is answered by a View at once and, with Follow, by another each time
	// that one of the keys is set or unset, until the client goes.
	Watch struct {
		request
		Keys   []string
		Follow bool
	}

	// View is some values by key. Those that are not set are not in it, and of secrets
	// (Generation) not what they are.
	View struct {
		Values []*wire.Value // read only
		// Applied is how far the node has applied the log of Cluster.
		Applied uint64
		Cluster core.ClusterID
		Age     time.Duration // how long ago they were known to be what the cluster has; 0: now
	}
)

func (n *Part) valuesView(keys []string) View {
	v := View{Age: n.view.LastLeaderView().Age, Applied: n.view.Ledger().Applied(), Cluster: n.view.Self().Cluster}
	if len(keys) == 0 {
		v.Values = veiled(n.view.Ledger().Values())
		return v
	}
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		if found, ok := n.view.Ledger().Value(key); ok {
			v.Values = append(v.Values, found)
		}
	}
	v.Values = veiled(v.Values)
	return v
}

func (n *Part) getValues(id uint64, q Get) {
	if !q.Agreed && n.view.HasLog() {
		n.clients.Reply(id, n.valuesView(q.Keys))
		return
	}
	n.commit.ReadFor(id, func() { n.clients.Reply(id, n.valuesView(q.Keys)) })
}

func (n *Part) setValue(id uint64, q Set) {
	if n.view.Ledger().Features() < core.FeaturesValues {
		n.clients.Reply(id, cluster.Unsupported("shared values"))
		return
	}
	set := q.Command
	if q.Secret {
		var f *core.Fault
		if set, f = n.host.Seal(set); f != nil {
			n.clients.Reply(id, f)
			return
		}
	}
	c := &wire.Command{Admin: q.Admin, OwnersOnly: q.OwnersOnly, Body: &wire.Command_SetValue{SetValue: set}}
	n.commit.ProposeFor(id, c, func(a commit.Result) {
		// Whoever sets a value and then asks for it here shall get that one.
		n.commit.WhenApplied(a.Fence.Index(), func() {
			if n.clients.IsOpen(id) {
				n.clients.Reply(id, n.valuesView([]string{q.Command.Key}))
			}
		})
	})
}

// valueWatch is a client that is told of changes.
type valueWatch struct {
	requests.Pending
	n    *Part
	keys []string
	seen map[string]uint64 // the index of each that it was told of
	at   uint64            // up to where it has seen the changes
}

func (n *Part) watchValues(id uint64, q Watch) {
	if !q.Follow {
		n.getValues(id, Get{Keys: q.Keys})
		return
	}
	n.clients.Wait(&valueWatch{Pending: requests.Pending{ID: id}, n: n, keys: q.Keys})
}

func (w *valueWatch) Serve() core.Instant {
	n := w.n
	if w.seen == nil && !n.view.HasLog() || w.seen != nil && w.at == n.view.Ledger().ValuesChanged() {
		return core.Never
	}
	w.at = n.view.Ledger().ValuesChanged()
	view, now := n.valuesView(w.keys), map[string]uint64{}
	for _, v := range view.Values {
		now[v.Key] = v.Index
	}
	if w.seen == nil || !maps.Equal(w.seen, now) {
		n.clients.Stream(w.ID, view)
	}
	w.seen = now
	return core.Never
}

// veiled are values as clients see them: of a secret only that there is one.
func veiled(list []*wire.Value) []*wire.Value {
	for i, v := range list {
		if v.Generation != 0 {
			list[i] = &wire.Value{Key: v.Key, Index: v.Index, SetNanos: v.SetNanos, By: v.By, Generation: v.Generation}
		}
	}
	return list
}
