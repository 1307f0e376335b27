package combine

import (
	"flag"
	"path/filepath"
	"runtime/debug"
	"testing"

	"github.com/cespare/xxhash/v2"

	"hb/core"
	"hb/core/sim/replay"
)

var (
	recordTo = flag.String("record", "", "write drawn logs to this `file`, for core/sim/replay")
	logCount = flag.Int("logs", 2, "how many logs to record")
)

// record draws the log of a seed, and returns it with the hashes of this build.
func record(t *testing.T, seed uint64) replay.Log {
	w := newWorld(seed, coverage{})
	w.log = &replay.Log{Seed: seed, Bounds: w.bounds}
	// Large states would take most of the time and the room.
	w.bulky = 0
	w.Large = 0
	// Half of the logs begin below the newest level, and half of those stay there.
	if seed%2 == 0 {
		lowest := core.FeaturesCredentials
		w.level = lowest + core.Features(seed/4%uint64(core.FeaturesNow-lowest))
		w.keepsLevel = seed%4 == 0
	}
	if err := w.run(); err != nil {
		t.Errorf("seed %d, level %d: %v", seed, w.level, err)
	}
	var last replay.Hashes
	err := w.log.Play(func(step int, r replay.Result) error {
		last = r.Hashes()
		w.log.Steps[step].Want = last
		return nil
	})
	if want := xxhash.Sum64(w.state.Encode()); err != nil || last.State != want {
		t.Errorf("seed %d: the replay ends in the state %x, want %x (%v)", seed, last.State, want, err)
	}
	return *w.log
}

func TestRecordedLogsReplay(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	var logs []replay.Log
	for i := range *logCount {
		logs = append(logs, record(t, *firstSeed+uint64(i)))
	}
	name := *recordTo
	if name == "" {
		name = filepath.Join(t.TempDir(), "logs")
	}
	if err := replay.WriteFile(name, logs); err != nil {
		t.Fatal(err)
	}
	read, err := replay.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := read[0].Verify(); err != nil {
		t.Error(err)
	}
}
