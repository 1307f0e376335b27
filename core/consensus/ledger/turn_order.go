package ledger

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// sortTargets puts the machines of a task into the order of their turns: that of --on, or else by name.
// names has the name of each.
func sortTargets(spec *wire.Spec, targets []core.NodeID, names map[core.NodeID]string) {
	place := map[core.NodeID]int{}
	for i, id := range slices.Backward(spec.Among) {
		place[core.NodeID(id)] = i
	}
	slices.SortFunc(targets, func(a, b core.NodeID) int {
		return cmp.Or(cmp.Compare(place[a], place[b]), cmp.Compare(names[a], names[b]), cmp.Compare(a, b))
	})
}

// WithoutTurnOrder returns spec with its machines sorted by ID, as clusters below core.FeaturesTurnOrder
// store them. It returns a copy if that changes anything.
func WithoutTurnOrder(spec *wire.Spec) *wire.Spec {
	if slices.IsSorted(spec.GetAmong()) {
		return spec
	}
	spec = proto.CloneOf(spec)
	slices.Sort(spec.Among)
	return spec
}
