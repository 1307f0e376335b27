package wire

import (
	"maps"
	"math"
	"slices"
)

const (
	// maxWeighed is the most lines of a list that has weights. The order matters little in a longer one.
	maxWeighed = 16 << 10
	// aboutEqual is the ratio up to which sizes get the same weight.
	aboutEqual = 1.25
	// A byte of Spec.LineWeights is meanWeight for the mean size, and grows by weightSteps for twice the size.
	meanWeight  = 160
	weightSteps = 6
)

// WeighLines returns Spec.LineWeights for lines whose own files have these sizes. It returns nil if all are
// about equal, or if there are too many.
func WeighLines(sizes []uint64) []byte {
	if len(sizes) == 0 || len(sizes) > maxWeighed {
		return nil
	}
	if float64(slices.Max(sizes)) <= aboutEqual*float64(slices.Min(sizes)) {
		return nil
	}
	var mean float64
	bySize := map[uint64]byte{}
	for _, size := range sizes {
		mean += float64(size) / float64(len(sizes))
		bySize[size] = 0
	}
	// Each group begins at a size that occurs, because fixed borders would divide files that differ by a byte.
	largest := math.Inf(1)
	for _, size := range slices.Backward(slices.Sorted(maps.Keys(bySize))) {
		if float64(size)*aboutEqual < largest {
			largest = float64(size)
		}
		bySize[size] = byte(max(meanWeight+math.Round(weightSteps*math.Log2(largest/mean)), 0))
	}
	weights := make([]byte, len(sizes))
	for i, size := range sizes {
		weights[i] = bySize[size]
	}
	return weights
}

// LineWeight returns the size of an element's own files over the mean of its list, or 0 if that is unknown.
func (s *Spec) LineWeight(n uint32) float64 {
	if n == 0 || n > uint32(len(s.GetLineWeights())) {
		return 0
	}
	return math.Exp2((float64(s.LineWeights[n-1]) - meanWeight) / weightSteps)
}
