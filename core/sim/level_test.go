package sim

import (
	"testing"

	"hb/core/node"
	"hb/core/wire"
)

// A node that is founding or joining a cluster does not have its feature level yet.
func TestANewMemberDoesNotTakeTheClusterForOlder(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 3})
	t.Cleanup(w.Close)
	for i := range 3 {
		w.Restart(i)
		answer[node.ValuesView](t, w, w.Ask(i, node.SetValue{Command: &wire.SetValue{Key: "x"}}))
	}
}
