package sim

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"hb/core/membership/detect/kinds"
	"hb/core/sim/simtest"
)

func TestEveryKindOfFaultIsSurvivedAlone(t *testing.T) {
	skipIfShort(t)
	all := reflect.ValueOf(AllFaults())
	simtest.Each(t, simtest.Counts{Short: 6, Full: uint64(all.NumField())}, func(t *testing.T, row uint64) {
		i := int(row)
		name := all.Type().Field(i).Name
		if name == "Every" || name == "Length" {
			return
		}
		if all.Field(i).IsZero() {
			t.Errorf("AllFaults has no %s", name)
		}
		t.Run(name, func(t *testing.T) {
			f := Faults{Every: 700 * time.Millisecond}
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
			report, err := Run(Options{Seed: uint64(100 + i), Time: 30 * time.Second, Faults: f})
			if err != nil {
				t.Fatal(err)
			}
			if report.Faults < 10 || report.Tasks == 0 {
				t.Fatalf("%+v", report)
			}
		})
	})
}

func TestTheSeedsHoldUnderEveryDetectorAndDissemination(t *testing.T) {
	skipIfShort(t)
	var variants []Options
	for _, kind := range kinds.Names()[1:] { // the other tests have the default
		variants = append(variants, Options{Detector: kind})
	}
	variants = append(variants,
		Options{Spread: "unicast"},
		Options{Spread: "multicast"},
		Options{Detector: "ring", Spread: "unicast"},
		Options{Detector: "central", Spread: "multicast"},
	)
	for i, o := range variants {
		o.Seed = uint64(100 + i)
		o.Faults = AllFaults()
		o.Time = 30 * time.Second
		t.Run(o.Detector+","+o.Spread, func(t *testing.T) {
			report, err := Run(o)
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
			report, err := Run(Options{Seed: uint64(n), Nodes: n, Time: 40 * time.Second, Faults: AllFaults()})
			if err != nil {
				t.Fatal(err)
			}
			if report.Tasks == 0 || report.Starts < n {
				t.Fatalf("%+v", report)
			}
		})
	}
}

// TestSeeds runs the first of the seeds that scripts/soak seeds runs by the thousand.
func TestSeeds(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 1, Full: 8, First: 1}, func(t *testing.T, seed uint64) {
		o := DrawOptions(seed)
		o.Trace = simtest.Trace()
		report, err := Run(o)
		if err != nil {
			t.Fatal(err)
		}
		if report.Tasks == 0 || report.Executions == 0 || report.Terms == 0 {
			t.Errorf("nothing happened: %+v", report)
		}
		o.Trace = nil
		if again, err := Run(o); err != nil || again != report {
			t.Fatalf("two runs differ: %+v and %+v (%v)", report, again, err)
		}
	})
}

func TestWorkersBesideALiar(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 4, Full: 150}, func(t *testing.T, seed uint64) {
		if err := PoolDrill(Options{Seed: 4*(seed/2) + seed%2, Trace: simtest.Trace()}, &Report{}); err != nil {
			t.Fatal(err)
		}
	})
}
