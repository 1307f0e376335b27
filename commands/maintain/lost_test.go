package maintain

import (
	"slices"
	"strings"
	"testing"

	"hb/core/api"
)

func TestForgetListsTheLostResultsThatItsWarningCannotName(t *testing.T) {
	for lost, want := range map[int]int{100: 0, 101: 101, 30_000: 30_000} {
		var out strings.Builder
		listLost(&out, &api.Departure{Results: &api.ResultSet{Tasks: slices.Repeat([]string{"t.1"}, lost)}})
		if got := strings.Count(out.String(), "hb: lost: t.1\n"); got != want {
			t.Errorf("%d are lost: got %d lines, want %d", lost, got, want)
		}
	}
}
