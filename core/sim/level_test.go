package sim

import (
	"testing"

	"hb/core/node/values"
	"hb/core/wire"
)

// A node that is founding or joining a cluster does not have its feature level yet.
func TestANewMemberDoesNotTakeTheClusterForOlder(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 3})
	t.Cleanup(w.Close)
	for i := range 3 {
		w.Restart(i)
		answer[values.View](t, w, w.Ask(i, values.Set{Command: &wire.SetValue{Key: "x"}}))
	}
}
