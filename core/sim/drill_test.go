package sim

import (
	"flag"
	"hb/core/machinekit/mark"
	"testing"
)

var drills = flag.Uint64("drills", 24, "how many seeds TestDrills runs")

func TestDrills(t *testing.T) {
	var r Report
	for seed := range *drills {
		if err := drill(Options{Seed: seed, Sealed: seed%3 == 0}, &r); err != nil {
			t.Error(err)
		}
	}
	for _, m := range []mark.Mark{mark.ReadContradicts, mark.EpochSuperseded} {
		if !r.Marks[m] {
			t.Errorf("no drill in which %v", m)
		}
	}
}
