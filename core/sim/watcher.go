package sim

import (
	"time"

	"hb/core"
	"hb/core/node/values"
	"hb/core/wire"
)

// Watcher is a client that watches values at one host, over restarts of its node, as
// hb get --watch does. The world fails if it goes back to an older value.
type Watcher struct {
	// Shown are the values that it has passed on, by key, oldest first.
	Shown map[string][]*wire.Value

	host *host
	keys []string
	mark core.Watermark
}

// WatchValues starts a watcher.
func (w *World) WatchValues(host int, keys ...string) *Watcher {
	v := &Watcher{Shown: map[string][]*wire.Value{}, host: w.hosts[host], keys: keys}
	v.connect()
	return v
}

// connect asks the node, and again whenever the call is lost.
func (v *Watcher) connect() {
	h, w := v.host, v.host.w
	again := func(*Call) { w.after(100*time.Millisecond, v.connect) }
	if !h.up() {
		again(nil)
		return
	}
	w.ask(h, values.Watch{Keys: v.keys, Follow: true}, again).each = func(body any) {
		if view, ok := body.(values.View); ok {
			v.take(view)
		}
	}
}

func (v *Watcher) take(view values.View) {
	if !v.mark.View(view.Cluster.String(), view.Applied) {
		return
	}
	for _, value := range view.Values {
		last := v.last(value.Key)
		if !v.mark.Value(value.Key, value.Index) || value.Index == last.GetIndex() {
			continue
		}
		if value.Index < last.GetIndex() {
			v.host.w.fail("no watcher goes back", "%s: %s of entry %d follows that of entry %d", v.host.name, value.Key, value.Index, last.Index)
		}
		v.Shown[value.Key] = append(v.Shown[value.Key], value)
	}
}

// last returns the newest value that was shown of a key, or nil.
func (v *Watcher) last(key string) *wire.Value {
	if shown := v.Shown[key]; len(shown) > 0 {
		return shown[len(shown)-1]
	}
	return nil
}

// watchEverywhere watches the values of the crowd at every second host. A watcher makes a
// member follow the log closely, and the others shall not.
func (w *World) watchEverywhere() (all []*Watcher) {
	for i := 0; i < len(w.hosts); i += 2 {
		all = append(all, w.WatchValues(i, keyOf(0), keyOf(1), keyOf(2)))
	}
	return all
}

// checkWatchers checks, once all nodes have the whole log, that each watcher has the newest values.
func (w *World) checkWatchers(all []*Watcher) {
	if w.broken != nil || w.referee.ledger == nil {
		return
	}
	for _, v := range all {
		current := func() bool {
			for _, key := range v.keys {
				if value, set := w.referee.ledger.Values().Get(key); set && v.last(key).GetIndex() != value.Index {
					return false
				}
			}
			return true
		}
		if w.Until(current, caughtUp) != nil {
			w.fail("every watcher gets the newest value", "that at %s has not", v.host.name)
		}
	}
}
