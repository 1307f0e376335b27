package follow

import (
	"slices"
	"strings"
	"testing"

	"hb/core/api"
)

func TestTheTailDoesNotDependOnThePieces(t *testing.T) {
	for _, text := range []string{"", "a", "a\n", "\n\n", "one\ntwo\n\nthree", "one\ntwo\nthree\n"} {
		lines := slices.Collect(strings.Lines(text))
		for most := range 6 {
			want := strings.Join(lines[max(0, len(lines)-most):], "")
			for size := 1; size <= len(text); size++ {
				var kept tail
				offset := 0
				for data := range slices.Chunk([]byte(text), size) {
					kept.add(api.Output{Data: data, Offset: uint64(offset)}, most)
					offset += len(data)
				}
				got := ""
				for _, piece := range kept.pieces {
					if int(piece.Offset) != len(text)-len(want)+len(got) {
						t.Errorf("%q, last %d, pieces of %d: %q has offset %d", text, most, size, piece.Data, piece.Offset)
					}
					got += string(piece.Data)
				}
				if got != want {
					t.Errorf("%q, last %d, pieces of %d: got %q, want %q", text, most, size, got, want)
				}
			}
		}
	}
}
