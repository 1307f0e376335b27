package daemon

import "testing"

func TestTheRunQueueIsCountedForEachCore(t *testing.T) {
	for text, want := range map[string]int{
		"0.20 0.18 0.12 1/80 11206\n":   0,
		"0.20 0.18 0.12 4/80 11206\n":   0,
		"99.00 9.18 0.12 84/900 112\n":  20,
		"0.20 0.18 0.12 -50/80 11206\n": 0,
		"":                              0,
	} {
		if got := waitingPerCore(text, 4); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}
