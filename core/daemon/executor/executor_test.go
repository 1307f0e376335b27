package executor

import (
	"os"
	"slices"
	"testing"

	"hb/core"
	"hb/core/daemon/service/servicetest"
	"hb/core/daemon/taskfiles"
	"hb/core/linux/proc"
	"hb/core/node"
	"hb/core/tasks/runnerd"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// TestMain lets the test binary act as a runner process and its watchdog.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == proc.Word {
		os.Exit(proc.Main(os.Args[2:]))
	}
	if len(os.Args) > 1 && os.Args[1] == runnerlink.Word {
		os.Exit(runnerd.Main(os.Args[2:]))
	}
	os.Exit(m.Run())
}

func TestAdoptedAndWaitingAttemptsAreLive(t *testing.T) {
	env, _ := servicetest.NewEnv(t, nil)
	e := New(env, Options{Runner: runnerlink.Options{DataDir: t.TempDir()}, Files: taskfiles.New(taskfiles.Options{})})
	check := func(wantKnown bool, want ...core.Fence) {
		t.Helper()
		got, known := e.LiveFences()
		slices.Sort(got)
		if known != wantKnown || !slices.Equal(got, want) {
			t.Errorf("got %v, %v; want %v, %v", got, known, want, wantKnown)
		}
	}
	check(false)
	e.live.set(2, 0) // its files are here, and it waits for a slot
	e.live.set(3, 77)
	e.adopt(&wire.ToRunner_Adopt{Adopt: &wire.RunnerAdopt{Attempts: []*wire.Started{{Fence: 1}}}})
	check(true, 1, 2)
	e.Observe(node.RunnerAnswer{Body: &wire.FromRunner_Gone{Gone: 1}})
	e.Order(node.RunnerOrder{Body: &wire.ToRunner_Release{Release: 2}})
	check(true)
}
