package values

import (
	"maps"

	"hb/core"
	"hb/core/node/requests"
)

// Watch asks for the values of Keys, like [Get]. The answer is a [View] and, with Follow,
// another whenever one of the keys is set or unset, until the client goes away.
type Watch struct {
	request
	Keys   []string
	Follow bool
}

func (p *Part) handleWatch(id uint64, q Watch) {
	if !q.Follow {
		p.handleGet(id, Get{Keys: q.Keys})
		return
	}
	p.clients.Wait(&watcher{Pending: requests.Pending{ID: id}, part: p, keys: q.Keys})
}

// A watcher is the waiter of a Watch with Follow.
type watcher struct {
	requests.Pending
	part    *Part
	keys    []string
	sent    map[string]uint64 // the log index of each value in the last View; nil before the first
	checked uint64            // the ledger's ValuesChanged at the last comparison
}

// Serve sends a View if the client has none yet, or its last one is out of date.
func (w *watcher) Serve() core.Instant {
	p, first := w.part, w.sent == nil
	changed := p.view.Ledger().Values().ChangedAt()
	if first && !p.view.HasLog() || !first && w.checked == changed {
		return core.Never
	}
	w.checked = changed
	view, indexes := p.lookup(w.keys), map[string]uint64{}
	for _, v := range view.Values {
		indexes[v.Key] = v.Index
	}
	if first || !maps.Equal(w.sent, indexes) {
		p.clients.Stream(w.ID, view)
	}
	w.sent = indexes
	return core.Never
}
