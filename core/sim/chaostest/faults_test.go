package chaostest

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"hb/core/membership/detect/kinds"
	"hb/core/sim"
)

func TestEveryKindOfFaultIsSurvivedAlone(t *testing.T) {
	skipIfShort(t)
	all := reflect.ValueOf(sim.AllFaults())
	for i := range all.NumField() {
		name := all.Type().Field(i).Name
		if name == "Every" || name == "Length" {
			continue
		}
		if all.Field(i).IsZero() {
			t.Errorf("AllFaults has no %s", name)
		}
		t.Run(name, func(t *testing.T) {
			f := sim.Faults{Every: 700 * time.Millisecond}
			field := reflect.ValueOf(&f).Elem().Field(i)
			if field.CanFloat() {
				// An ambush needs elections: somebody must stop now and then.
				f.Stop = 1
				f.Ambush = 50
			} else if name == "Disaster" {
				// It is a percentage of runs, and strikes once, after the other faults.
				f.Stop = 1
				f.Disaster = 100
			} else {
				field.SetInt(1)
			}
			report, err := sim.Run(sim.Options{Seed: uint64(100 + i), Time: 30 * time.Second, Faults: f})
			if err != nil {
				t.Fatal(err)
			}
			if report.Faults < 10 || report.Tasks == 0 {
				t.Fatalf("%+v", report)
			}
		})
	}
}

func TestTheSeedsHoldUnderEveryDetectorAndDissemination(t *testing.T) {
	skipIfShort(t)
	var variants []sim.Options
	for _, kind := range kinds.Names()[1:] { // the other tests have the default
		variants = append(variants, sim.Options{Detector: kind})
	}
	variants = append(variants,
		sim.Options{Spread: "unicast"},
		sim.Options{Spread: "multicast"},
		sim.Options{Detector: "ring", Spread: "unicast"},
		sim.Options{Detector: "central", Spread: "multicast"},
	)
	for i, o := range variants {
		o.Seed = uint64(100 + i)
		o.Faults = sim.AllFaults()
		o.Time = 30 * time.Second
		t.Run(o.Detector+","+o.Spread, func(t *testing.T) {
			report, err := sim.Run(o)
			if err != nil {
				t.Fatal(err)
			}
			if report.Tasks == 0 {
				t.Errorf("nothing happened: %+v", report)
			}
		})
	}
}

func TestClustersOfAnySizeRun(t *testing.T) {
	skipIfShort(t)
	for _, n := range []int{1, 2, 3, 4, 7, 12} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			report, err := sim.Run(sim.Options{Seed: uint64(n), Nodes: n, Time: 40 * time.Second, Faults: sim.AllFaults()})
			if err != nil {
				t.Fatal(err)
			}
			if report.Tasks == 0 || report.Starts < n {
				t.Fatalf("%+v", report)
			}
		})
	}
}

func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED by -short: this slow simulation is NOT tested in this run")
	}
}
