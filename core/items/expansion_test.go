package items

import (
	"slices"
	"strings"
	"testing"
)

func TestACommandMayExpandToExactlyItsLimit(t *testing.T) {
	item := Item{N: 12, Line: []byte("dir/" + strings.Repeat("x", 1016) + ".txt")}
	// The marks stand for 1024, 1020, 1020, 3, 1016 and 2 bytes, which makes 4096 with the 11 others.
	words := slices.Repeat([]string{"{}{.}{/}{//}{/.}{#}{0123456789"}, 4096)
	if err := NewExpansion(words).Check(item); err != nil {
		t.Errorf("16 MiB: got %v, want no error", err)
	}
	err := NewExpansion(append(words, "x")).Check(item)
	want := "the command for line 12 would have 16777217 bytes, and the limit is 16 MiB"
	if err == nil || err.Error() != want {
		t.Errorf("one byte more: got %v, want %q", err, want)
	}
}
