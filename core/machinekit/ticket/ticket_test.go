package ticket

import (
	"math"
	"testing"

	"hb/core"
)

func TestNumbersRiseAcrossInstances(t *testing.T) {
	var last uint64
	for instance := range core.Instance(4) {
		s := NewSource(instance)
		s.Offset(math.MaxUint64 - uint64(instance))
		for range 3 {
			n := s.Next()
			if n <= last {
				t.Fatalf("instance %d: got %#x, want more than %#x", instance, n, last)
			}
			last = n
		}
	}
}

func TestTheHighestBitStaysClear(t *testing.T) {
	s := NewSource(math.MaxUint32)
	s.Offset(math.MaxUint64)
	if n := s.Next(); n>>63 != 0 {
		t.Errorf("got %#x, want bit 63 clear", n)
	}
}
