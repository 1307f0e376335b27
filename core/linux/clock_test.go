package linux

import "testing"

func TestTheBootClockOnlyGrowsAndTheBootHasAName(t *testing.T) {
	a := BootClock()
	if b := BootClock(); a <= 0 || b < a {
		t.Fatalf("%v, then %v", a, b)
	}
	if id, err := BootID(); err != nil || len(id) != 36 {
		t.Fatalf("%q, %v", id, err)
	}
}
