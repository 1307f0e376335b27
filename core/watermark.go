package core

// Watermark keeps a watcher of shared values from going back in time. The node that it
// watches may start again with an older log, and the cluster may be restored from a backup.
// The zero Watermark has seen nothing.
type Watermark struct {
	cluster string
	applied uint64
	keys    map[string]uint64 // the highest index seen of each
}

// View reports whether the watcher may look at values that a node of a cluster shows after
// applying the log up to an index. The indexes of another cluster do not compare, so there
// the watcher starts over.
func (w *Watermark) View(cluster string, applied uint64) bool {
	if w.keys == nil || cluster != w.cluster {
		*w = Watermark{keys: map[string]uint64{}}
	}
	if applied < w.applied {
		return false
	}
	w.cluster, w.applied = cluster, applied
	return true
}

// Value reports whether a value of that view, set at an index, is at least as new as every
// one that the watcher has seen of its key.
func (w *Watermark) Value(key string, index uint64) bool {
	if index < w.keys[key] {
		return false
	}
	w.keys[key] = index
	return true
}
