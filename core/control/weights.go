package control

import (
	"context"
	"crypto/sha256"

	"google.golang.org/protobuf/proto"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// weighLines sets the weights and the sizes of a list by its lines' files. Without weights, the lines start in
// order. Without sizes, the leader estimates how much room each line needs.
func (s server) weighLines(ctx context.Context, spec *wire.Spec) {
	spec.LineWeights = nil
	spec.LineSizes = nil
	files, ok := s.backend.(Files)
	hasBlobs := len(spec.GetItems().GetId()) == sha256.Size && len(spec.GetFiles().GetId()) > 0
	if !ok || !hasBlobs {
		return
	}
	list, err := files.Items(ctx, spec.Items)
	if err != nil {
		return // the elements report that
	}
	sizes := make([]uint64, min(spec.Array, ledger.MaxItems))
	for i := range sizes {
		item, _ := list.At(uint32(i + 1))
		sizes[i] = item.Size
	}
	weights := wire.WeighLines(sizes)
	if proto.Size(spec)+len(weights) <= ledger.MaxSpecBytes/2 { // they must never make a task too large
		spec.LineWeights = weights
	}
	measured := wire.MeasureLines(list.Common, sizes)
	if proto.Size(spec)+proto.Size(measured) <= ledger.MaxSpecBytes*3/4 {
		spec.LineSizes = measured
	}
}
