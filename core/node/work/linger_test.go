package work

import (
	"testing"
	"time"

	"hb/core"
)

func TestLinger(t *testing.T) {
	at := func(seconds int) core.Instant { return core.Instant(0).Add(time.Duration(seconds) * time.Second) }
	var l linger
	l.read(at(50))
	if l.until > at(50) {
		t.Errorf("a node that has run nothing stays until %v", l.until)
	}
	l.attemptEnded(at(100))
	if l.until != at(103) {
		t.Errorf("after an attempt: until %v, want %v", l.until, at(103))
	}
	l.read(at(102))
	if l.until != at(105) {
		t.Errorf("after a read: until %v, want %v", l.until, at(105))
	}
	l.read(at(699))
	if l.until != at(700) {
		t.Errorf("after ten minutes of reads: until %v, want %v", l.until, at(700))
	}
}
