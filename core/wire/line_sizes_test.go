package wire

import (
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
)

func TestMeasuredLinesLieWithinTheirBounds(t *testing.T) {
	const common = 1000
	luck := rand.New(rand.NewPCG(1, 2))
	for _, test := range []struct {
		lines   int
		largest uint64
		isExact bool
	}{
		{1, 1 << 30, true},
		{3000, 1 << 31, true},
		{10, 64 << 30, false},
		{9000, 1 << 30, false},
		{maxSizesBytes, 64 << 30, false},
	} {
		sizes := make([]uint64, test.lines)
		for i := range sizes {
			sizes[i] = luck.Uint64N(test.largest >> luck.IntN(20))
		}
		sizes[0] = test.largest
		measured := MeasureLines(common, sizes)
		if got := proto.Size(measured); got > maxSizesBytes+32 {
			t.Errorf("%d lines take %d bytes, want about %d at most", test.lines, got, maxSizesBytes)
		}
		for i, size := range sizes {
			least, most := measured.Bounds(uint32(i + 1))
			if common+size < least || common+size > most {
				t.Fatalf("%d lines: Bounds(%d) = %d, %d, want %d between them", test.lines, i+1, least, most, common+size)
			}
			if most-least > test.largest/60 || test.isExact && least != most {
				t.Fatalf("%d lines: Bounds(%d) = %d, %d, want them closer", test.lines, i+1, least, most)
			}
		}
	}
}

func TestOneSizeStandsForEqualLinesAndForVeryMany(t *testing.T) {
	equal := slices.Repeat([]uint64{700}, 100_000)
	for _, sizes := range [][]uint64{equal, append(equal, 9000)} {
		measured := MeasureLines(0, sizes)
		if least, most := measured.Bounds(99_999); len(measured.Units) != 1 || least != 700 || most != 700 {
			t.Errorf("%d lines: %d values and Bounds = %d, %d, want one value and 700, 700", len(sizes), len(measured.Units), least, most)
		}
	}
}
