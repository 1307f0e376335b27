package commands

import (
	"testing"
	"time"
)

func TestTheLastContactIsShownAsAnAge(t *testing.T) {
	now := time.Unix(1000, 0)
	for age, want := range map[time.Duration]string{-time.Second: "0.0s", 340 * time.Millisecond: "0.3s", 49400 * time.Millisecond: "49s"} {
		if got := contactAge(new(now.Add(-age)), now); got != want {
			t.Errorf("%v: %q, want %q", age, got, want)
		}
	}
}
