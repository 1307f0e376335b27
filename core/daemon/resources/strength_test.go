package resources

import (
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestTheStrengthIsMeasuredOnceAndRemembered(t *testing.T) {
	dir := t.TempDir()
	s := loadStrength(dir)
	if s.round <= 0 || s.permille() == 0 {
		t.Fatalf("a round takes %v, strength %d", s.round, s.permille())
	}
	if again := loadStrength(dir); again != s {
		t.Fatalf("it was %v and is %v", s, again)
	}
	if err := os.WriteFile(filepath.Join(dir, "strength"), []byte("-7 lies"), 0o600); err != nil {
		t.Fatal(err)
	}
	mended := loadStrength(dir)
	if mended.round <= 0 {
		t.Fatalf("nonsense in the file is taken for %v", mended)
	}
	// It was measured while the machine was busy; now there is a task.
	mended.round = time.Hour
	if got := mended.slowdown(); got != 1000 || mended.round == time.Hour {
		t.Errorf("a machine that is faster than ever says %d, and remembers %v", got, mended.round)
	}
	if again := loadStrength(dir); again != mended {
		t.Errorf("it was %v and is %v", mended, again)
	}
}

func TestStrengthIsRelativeToTheReferenceCore(t *testing.T) {
	for round, want := range map[time.Duration]uint16{referenceRound: 1000, referenceRound / 2: 2000, 10 * referenceRound: 100, 1: math.MaxUint16, 0: 0} {
		if got := (strength{round: round}).permille(); got != want {
			t.Errorf("%v a round is %d, not %d", round, got, want)
		}
	}
	// At its best a round took a nanosecond, so the machine has become slow.
	if got := (&strength{round: 1}).slowdown(); got < 1000*slowFrom {
		t.Errorf("a slow machine says %d", got)
	}
}

func TestPressureIsReadInPermille(t *testing.T) {
	for text, want := range map[string]uint16{
		"some avg10=12.34 avg60=0.00 avg300=0.00 total=7\nfull avg10=1.00": 123,
		"some avg10=0.00 avg60=9.00":                                       0, "some avg10=250.00 ": 1000, "": 0, "some avg10=x ": 0, "full avg10=5.00": 0,
	} {
		if got := parsePressure(text); got != want {
			t.Errorf("%q is %d, not %d", text, got, want)
		}
	}
}

func TestSlotsAreTheProcessorsThatMayBeUsed(t *testing.T) {
	for _, c := range []struct {
		cores   int
		granted float64
		want    int
	}{{8, math.Inf(1), 8}, {8, 2.5, 3}, {8, 0.2, 1}, {2, 4, 2}} {
		if got := slotsFor(c.cores, c.granted); got != c.want {
			t.Errorf("%d cores, %v granted: %d slots, not %d", c.cores, c.granted, got, c.want)
		}
	}
}
