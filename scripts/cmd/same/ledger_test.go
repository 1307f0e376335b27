package main

import (
	"io"
	"strings"
	"testing"
)

func TestAnotherWordingHidesNoOtherDifference(t *testing.T) {
	before := []string{"7 0 a b c", "7 1 a b c"}
	for _, c := range []struct{ first, second, want string }{
		{"7 0 a b c", "7 1 a b c", ""},
		{"7 0 a b X", "7 1 a b X", "0"},
		{"7 0 a b X", "7 1 a X c", "1"},
		{"7 0 a b X", "7 1 X b c", "1"},
	} {
		if _, step, same := reportHashes(io.Discard, before, []string{c.first, c.second}); step != c.want || same != (c.want == "") {
			t.Errorf("%q, %q: step %q, same: %t; want step %q", c.first, c.second, step, same, c.want)
		}
	}
}

func TestTheFirstFieldThatDiffersFollowsTheCommands(t *testing.T) {
	var got strings.Builder
	reportFirstField(&got, []string{"command[0].id = 1", "a = 1"}, []string{"command[0].id = 1", "a = 1", "b = 2"})
	if want := "  command[0].id = 1\n- (no further field)\n+ b = 2\n"; got.String() != want {
		t.Errorf("got %q, want %q", got.String(), want)
	}
}
