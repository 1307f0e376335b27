package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/commands/render"
	"hb/core/api"
)

func TestStatusKeepsTheStateOnAScreenOf24Lines(t *testing.T) {
	threeLines := strings.Repeat("word ", 30)
	for _, problems := range []int{2, 9} {
		s := &api.Status{Health: "degraded", Unconfined: &threeLines}
		for n := range problems {
			s.Problems = append(s.Problems, api.Problem{
				Code: fmt.Sprint("code-", n), Severity: api.Warning, What: threeLines, Cause: threeLines, Remedy: []string{"hb doctor", "hb forget web3"},
			})
		}
		page := statusPage(s)
		if !slices.Equal(fitScreen(page, 0, 0), page) {
			t.Error("the page is shortened without a terminal")
		}
		var out strings.Builder
		err := render.Pairs(&out, fitScreen(page, 80, 24), 80, false)
		if err != nil {
			t.Fatal(err)
		}
		lines := slices.Collect(strings.Lines(out.String()))
		if problems == 2 && len(lines) > 23 || strings.Count(out.String(), "[code-") != problems {
			t.Errorf("%d problems, in %d lines:\n%s", problems, len(lines), &out)
		}
		screen := strings.Join(lines[max(0, len(lines)-23):], "")
		for _, want := range []string{"degraded", "members", "leader", "voters"} {
			if !strings.Contains(screen, want) {
				t.Errorf("the screen lacks %q:\n%s", want, screen)
			}
		}
	}
}
