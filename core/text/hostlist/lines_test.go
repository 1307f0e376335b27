package hostlist

import (
	"slices"
	"testing"
)

func TestAListMayHaveLines(t *testing.T) {
	for _, list := range []string{"a\nb1\nb3", "a\r\n\r\n b[1,3]\r\n", "a,\nb1,b3"} {
		if got, err := Expand(list); !IsList(list) || !slices.Equal(got, []string{"a", "b1", "b3"}) {
			t.Errorf("Expand(%q) = %q, %v", list, got, err)
		}
	}
}
