package web

import (
	"testing"

	"hb/core/api"
)

// A task may print faster than a browser can show; the page gets the end of it.
func TestTooMuchOutputLeavesItsBeginningOut(t *testing.T) {
	for size, pieces := range map[int]int{700: 1000, 2 * maxOutput: 1, maxOutput: 1, 1: 5} {
		var r outputBuffer
		for range pieces {
			if err := r.add(&api.Output{Data: make([]byte, size)}); err != nil {
				t.Fatal(err)
			}
		}
		kept, line := 0, r.take()
		for _, p := range line.Pieces {
			kept += len(p.Data)
		}
		if kept != min(size*pieces, maxOutput) || kept+line.Skipped != size*pieces {
			t.Errorf("of %d times %d bytes %d are kept, %d left out", pieces, size, kept, line.Skipped)
		}
		if line = r.take(); len(line.Pieces) != 0 || line.Skipped != 0 {
			t.Errorf("then there are %d pieces, %d bytes left out", len(line.Pieces), line.Skipped)
		}
	}
}

// The page drops what it has already by the offsets, when it follows the output again after an outage.
func TestAPieceThatIsCutKeepsATrueOffset(t *testing.T) {
	var r outputBuffer
	err := r.add(&api.Output{Offset: 7, Data: make([]byte, maxOutput+100)})
	if err != nil {
		t.Fatal(err)
	}
	if got := r.take().Pieces[0].Offset; got != 107 {
		t.Errorf("got the offset %d, want 107", got)
	}
}
