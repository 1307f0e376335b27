package follow

import "testing"

func TestABusThatDoesNotAnswerMeansShutdown(t *testing.T) {
	for _, c := range []struct {
		state        string
		hasBus, want bool
	}{
		{"stopping", false, true},
		{"unknown", true, true},
		{"", true, true},
		{"", false, false},
		{"offline", true, false},
		{"degraded", true, false},
	} {
		if got := meansShutdown(c.state, c.hasBus); got != c.want {
			t.Errorf("state %q, bus %v: got %v, want %v", c.state, c.hasBus, got, c.want)
		}
	}
}
