package nettest

import (
	"testing"
	"time"
)

// Within polls a condition until it holds, and reports whether it did within the limit. It looks once
// more after the limit, in case the test itself was not scheduled for that long.
func Within(limit time.Duration, holds func() bool) bool {
	deadline := time.Now().Add(limit)
	for pause := 5 * time.Millisecond; time.Now().Before(deadline); pause = min(2*pause, 100*time.Millisecond) {
		if holds() {
			return true
		}
		time.Sleep(pause)
	}
	return holds()
}

// Eventually waits until a condition holds. It ends the test if that takes longer than it should
// even on a very busy machine.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !Within(time.Minute, holds) {
		t.Fatalf("not within a minute: %s", what)
	}
}
