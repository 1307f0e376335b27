package synced

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/tasks/workdir"
)

// A machine is a data directory and the daemon that currently uses it.
type machine struct {
	t      *testing.T
	dir    string
	marker *Marker
	live   sync.Map
	kill   func() // ends the daemon without an orderly stop
	// quiet, unless nil, is called in each round before the directories are synced.
	quiet func()
}

// onMachine runs a test in virtual time.
func onMachine(t *testing.T, test func(*machine)) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{t: t, dir: t.TempDir(), kill: func() {}}
		test(m)
		m.kill()
	})
}

func (m *machine) check(errs ...error) {
	m.t.Helper()
	if err := errors.Join(errs...); err != nil {
		m.t.Fatal(err)
	}
}

// start kills the daemon, and starts another, which finds some attempts running.
func (m *machine) start(adopted ...core.Fence) {
	m.kill()
	m.live.Clear()
	for _, f := range adopted {
		m.live.Store(f, true)
	}
	m.marker = NewMarker(Options{
		DataDir: m.dir,
		IsLive: func(f core.Fence) bool {
			_, live := m.live.Load(f)
			return live
		},
		AwaitQuiet: func(core.Fence) {
			if m.quiet != nil {
				m.quiet()
			}
		},
		Warn: func(err error) { m.t.Error(err) },
	})
	quit := make(chan struct{})
	m.kill = sync.OnceFunc(func() { close(quit) })
	go m.marker.Run(quit, adopted)
	synctest.Wait()
}

// reboot kills the daemon, and makes the recorded mount an outdated one.
func (m *machine) reboot() {
	m.kill()
	if exists(mountPath(m.dir)) {
		m.check(os.WriteFile(mountPath(m.dir), []byte("an earlier boot"), 0o600))
	}
}

// write leaves the directory of an attempt, as every release does.
func (m *machine) write(f core.Fence) {
	dir := filepath.Join(workdir.Path(m.dir, f), "Entw\xfcrfe")
	m.check(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/result", []byte("result"), 0o600))
}

func (m *machine) begin(f core.Fence) {
	m.live.Store(f, true)
	m.check(m.marker.Begin(f))
	m.write(f)
}

func (m *machine) end(f core.Fence) {
	m.marker.Add(f)
	m.live.Delete(f)
}

func (m *machine) run(f core.Fence) {
	m.begin(f)
	m.end(f)
}

// idle returns when the background work is done.
func (m *machine) idle() {
	<-time.After(2 * maxRest)
	synctest.Wait()
}

// wantDoubtful checks which of the first ten attempts are doubtful.
func (m *machine) wantDoubtful(when string, want ...core.Fence) {
	m.t.Helper()
	var got []core.Fence
	for f := range core.Fence(10) {
		if IsDoubtful(m.dir, f) {
			got = append(got, f)
		}
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("%s: the doubtful attempts are %v, want %v", when, got, want)
	}
}

func TestWhatWasNotSyncedBeforeAPowerCutStaysDoubtful(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.start()
		m.run(1)
		m.begin(2)
		m.idle()
		m.run(3)
		m.wantDoubtful("before the cut")
		m.reboot()
		m.wantDoubtful("before the daemon has started", 2, 3)
		m.start(2)
		m.end(2)
		m.run(4)
		m.idle()
		m.wantDoubtful("after its start", 2, 3)
		m.check(m.marker.Finish())
		m.reboot()
		m.start()
		m.idle()
		m.wantDoubtful("after an orderly reboot", 2, 3)
		m.run(3)
		m.wantDoubtful("after one has been prepared anew", 2)
	})
}

func TestAKilledDaemonAccusesNothingAndItsSuccessorCatchesUp(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.start()
		m.run(1)
		m.begin(2)
		m.start(2)
		m.wantDoubtful("after the restart")
		m.idle()
		m.reboot()
		m.wantDoubtful("after a later power cut", 2)
	})
}

func TestAnOrderlyStopMarksEverything(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.start()
		m.run(1)
		m.begin(2)
		m.begin(3)
		m.kill()
		m.check(m.marker.Finish())
		m.write(4) // an earlier release runs for a while
		m.reboot()
		m.wantDoubtful("after the reboot")
		m.start(3) // as if it had outlived the daemon
		m.reboot()
		m.wantDoubtful("after a power cut", 3)
	})
}

func TestTheDirectoriesOfEarlierReleasesAreTrusted(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.write(1)
		m.write(2)
		m.write(3)
		m.wantDoubtful("before the upgrade")
		m.start(2, 3) // they run under the old runner process
		m.reboot()
		m.wantDoubtful("after a power cut right after the upgrade", 2, 3)
	})
}

func TestAnAttemptThatBeginsAgainDuringItsSyncIsNotMarked(t *testing.T) {
	for _, endsAgain := range []bool{false, true} {
		onMachine(t, func(m *machine) {
			m.start()
			m.run(1)
			m.kill()
			m.quiet = func() {
				m.begin(1)
				if endsAgain {
					m.end(1)
				}
			}
			m.check(m.marker.markQueued())
			m.reboot()
			m.wantDoubtful("after a power cut", 1)
		})
	}
}

func TestNothingIsMarkedUnderAnotherMount(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.start()
		m.run(1)
		m.reboot() // as when only the disk is mounted again, and the processes live on
		m.check(m.marker.markQueued(), MarkEnded(m.dir, []core.Fence{1}), m.marker.Finish())
		m.wantDoubtful("on the new mount", 1)
	})
}

func TestSmallDirectoriesDoNotWaitForLargeOnes(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.write(1)
		m.write(2)
		m.write(3)
		image, err := os.Create(workdir.Path(m.dir, 3) + "/image")
		m.check(err, image.Truncate(1<<40), image.Close())
		m.check(os.WriteFile(workdir.Path(m.dir, 1)+"/scratch", make([]byte, largeDir+writeStep), 0o600))
		var got [][]core.Fence
		for _, b := range planBatches(m.dir, []core.Fence{1, 2, 3}) {
			m.check(b.sync())
			got = append(got, b.fences)
		}
		if want := [][]core.Fence{{2, 3}, {1}}; !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("the batches are %v, want %v", got, want)
		}
	})
}
