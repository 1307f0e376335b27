package linear

import (
	"errors"
	"fmt"

	"hb/core/sim"
)

// SeedOptions returns the simulation that the tests and scripts/soak run for a seed.
func SeedOptions(seed uint64) sim.Options {
	return sim.DrawOptions(seed)
}

// Simulate runs a simulation and checks that what its clients saw is linearizable.
func Simulate(o sim.Options) (sim.Report, error) {
	var seen Recorder
	o.Watch = seen.Watch
	report, err := sim.Run(o)
	if err == nil {
		err = Check(seen.History())
	}
	var v *sim.Violation
	if err != nil && !errors.As(err, &v) {
		err = fmt.Errorf("seed %d: what clients saw is linearizable: %w", o.Seed, err)
	}
	return report, err
}

// Replay runs a simulation again and returns an error if its report differs from first.
func Replay(o sim.Options, first sim.Report) error {
	second, err := sim.Run(o)
	if err == nil && second != first {
		err = fmt.Errorf("seed %d: two runs differ: something depends on a clock, a map's order or unseeded randomness\n%+v\n%+v",
			o.Seed, first, second)
	}
	return err
}
