package dispatch

import (
	"testing"
	"time"
)

// However long one of the fast members is busy, the other will soon be free.
func TestALoneLongTaskWaitsForAFastMember(t *testing.T) {
	d := newDesk(t, 1, 1, 1)
	d.teach(1, 9, "a", "web1", 4*time.Second)
	d.teach(20, 9, "a", "web2", 4*time.Second)
	d.teach(40, 9, "a", "web3", 10*time.Second)
	for n, on := range []string{"web1", "web2"} {
		runs := weighted([]float64{320, 10}[n])
		runs.On = on
		d.submit(60+n, runs)
		d.settle()
	}
	d.submit(70, weighted(100))
	if d.settle(); d.on(70) != 0 {
		t.Fatalf("it is on member %d", d.on(70))
	}
	d.apply(finish(61, d.fence(61), took(10*time.Second)))
	if d.settle(); d.on(70) != 2 {
		t.Errorf("in the end it is on member %d", d.on(70))
	}
}
