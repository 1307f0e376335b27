package tasks

import (
	"slices"
	"testing"

	"hb/core/items"
)

func TestNumbersOfElementsAreReadAsTheyAreWritten(t *testing.T) {
	want := []uint32{1, 2, 3, 7, 9, 10}
	list := items.FormatNumbers(want)
	if got, err := parseNumbers(list); list != "1-3,7,9-10" || err != nil || !slices.Equal(got, want) {
		t.Errorf("%q is read as %v: %v", list, got, err)
	}
	for _, bad := range []string{"", "0", "3-1", "1,", "x", "1-999999999"} {
		if got, err := parseNumbers(bad); err == nil {
			t.Errorf("%q is read as %d numbers", bad, len(got))
		}
	}
}
