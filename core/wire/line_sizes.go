package wire

import (
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// maxSizesBytes bounds the encoded length of LineSizes.Units.
const maxSizesBytes = 16 << 10

// MeasureLines returns Spec.LineSizes for lines that share common bytes, and whose own files have these sizes.
// The sizes are exact for a few thousand lines. For more, the unit grows, to about a hundredth of the
// largest size. For lines that are too many even then, it records only the smallest size.
func MeasureLines(common uint64, sizes []uint64) *LineSizes {
	if len(sizes) == 0 {
		return &LineSizes{Common: common}
	}
	if smallest := slices.Min(sizes); len(sizes) > maxSizesBytes || smallest == slices.Max(sizes) {
		sizes = []uint64{smallest}
	}
	measured := &LineSizes{Common: common, Unit: 1, Units: make([]uint32, len(sizes))}
	for !measured.fill(sizes) {
		measured.Unit *= 2
	}
	return measured
}

// fill sets the units. It returns false if they need a larger unit.
func (x *LineSizes) fill(sizes []uint64) bool {
	encoded := 0
	for i, size := range sizes {
		units := size / x.Unit
		if size%x.Unit > 0 {
			units++
		}
		encoded += protowire.SizeVarint(units)
		if units > math.MaxUint32 || encoded > maxSizesBytes {
			return false
		}
		x.Units[i] = uint32(units)
	}
	return true
}

// Bounds returns how many bytes of files element n gets at least and at most, counting from 1.
func (x *LineSizes) Bounds(n uint32) (least, most uint64) {
	var units uint64
	switch {
	case len(x.Units) == 1:
		units = uint64(x.Units[0])
	case n >= 1 && int64(n) <= int64(len(x.Units)):
		units = uint64(x.Units[n-1])
	}
	if units == 0 || x.Unit == 0 {
		return x.Common, x.Common
	}
	most = x.Common + units*x.Unit
	return most - x.Unit + 1, most
}
