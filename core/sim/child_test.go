package sim

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/node"
	"hb/core/wire"
)

// run starts an attempt on a host. The log grants nothing to toys, so the
// executions stay unproven; no book objects to that before the end.
func run(w *World, host int, fence core.Fence, argv ...string) {
	adopt(w, host)
	task := core.TaskID{byte(fence)}
	tell(w, host, node.StartAttempt{
		Grant: &wire.Grant{Fence: uint64(fence), Task: task[:], Attempt: 1, Spec: &wire.Spec{Argv: argv}},
	})
}

// adopt begins a session with the runner process, once.
func adopt(w *World, host int, left ...*wire.Started) {
	if w.hosts[host].children.session == nil {
		order(w, host, &wire.ToRunner_Adopt{Adopt: &wire.RunnerAdopt{Attempts: left}})
	}
}

func order(w *World, host int, o wire.RunnerOrder) { tell(w, host, node.RunnerOrder{Body: o}) }

// said are the answers of one kind that a toy got from its runner process.
func said[A wire.RunnerAnswer](m *toy) (found []A) {
	for _, ev := range of[node.RunnerAnswer](m) {
		if a, ok := ev.Body.(A); ok {
			found = append(found, a)
		}
	}
	return found
}

func endsOf(m *toy) []*wire.Result {
	var all []*wire.Result
	for _, e := range said[*wire.FromRunner_Ended](m) {
		all = append(all, e.Ended.Result)
	}
	return all
}

const early = core.Fence(1 << 40)

func TestAProcessRunsAndEnds(t *testing.T) {
	w, ms := toys(t, Options{Nodes: 1}, nil)
	run(w, 0, early, Work, "2s", "exit=7", "out=hello", "err=oh")
	pass(t, w, time.Second)
	started := said[*wire.FromRunner_Started](ms[0])
	if len(started) != 1 || started[0].Started.Pid == 0 || started[0].Started.Boot == "" || len(endsOf(ms[0])) != 0 {
		t.Fatalf("%v %v", started, endsOf(ms[0]))
	}
	pass(t, w, 2*time.Second)
	ends := endsOf(ms[0])
	if len(ends) != 1 || ends[0].Exit != 7 || string(ends[0].StdoutTail) != "hello" || string(ends[0].StderrTail) != "oh" {
		t.Fatalf("%v", ends)
	}
	if d := time.Duration(ends[0].EndedNanos - ends[0].StartedNanos); d < 2*time.Second || d > 2200*time.Millisecond {
		t.Fatalf("it ran for %s", d)
	}
}

func TestAProgramThatIsNotThereExits127(t *testing.T) {
	w, ms := toys(t, Options{Nodes: 1}, nil)
	run(w, 0, early, "wrok")
	pass(t, w, time.Second)
	if ends := endsOf(ms[0]); len(ends) != 1 || ends[0].Exit != 127 || ends[0].Error == "" {
		t.Fatalf("%v", ends)
	}
}

func TestTermEndsAProcessUnlessItIsDeaf(t *testing.T) {
	w, ms := toys(t, Options{Nodes: 1}, nil)
	run(w, 0, early, Work, "1h")
	run(w, 0, early+1, Work, "1h", "deaf")
	pass(t, w, time.Second)
	for f := range core.Fence(2) {
		order(w, 0, &wire.ToRunner_Terminate{Terminate: &wire.RunnerTerminate{Fence: uint64(early + f), GraceNanos: int64(3 * time.Second)}})
	}
	pass(t, w, time.Second)
	if ends := said[*wire.FromRunner_Ended](ms[0]); len(ends) != 1 || ends[0].Ended.Fence != uint64(early) || ends[0].Ended.Result.Signal != 15 {
		t.Fatalf("%v", ends)
	}
	pass(t, w, 3*time.Second)
	if ends := said[*wire.FromRunner_Ended](ms[0]); len(ends) != 2 || ends[1].Ended.Result.Signal != 9 || !ends[1].Ended.Result.Cancelled {
		t.Fatalf("%v", ends)
	}
}

func TestAProcessOutlivesItsNodeAndIsAdopted(t *testing.T) {
	w, ms := toys(t, Options{Nodes: 1}, nil)
	run(w, 0, early, Work, "3s", "exit=4")
	pass(t, w, 100*time.Millisecond)
	run(w, 0, early+1, Work, "1h")
	pass(t, w, 900*time.Millisecond)
	s := said[*wire.FromRunner_Started](ms[0])
	w.Kill(0)
	w.Restart(0)
	adopt(w, 0, &wire.Started{Fence: s[0].Started.Fence}, &wire.Started{Fence: 77})
	stranger := w.hosts[0].children.byFence[early+1]
	pass(t, w, time.Second)
	if again := said[*wire.FromRunner_Started](ms[0]); len(again) != 1 || !proto.Equal(again[0].Started, s[0].Started) {
		t.Fatalf("it started as %v and is adopted as %v", s[0], again)
	}
	gone := []uint64{}
	for _, g := range said[*wire.FromRunner_Gone](ms[0]) {
		gone = append(gone, g.Gone)
	}
	if slices.Sort(gone); !slices.Equal(gone, []uint64{77, uint64(early + 1)}) || stranger.alive {
		t.Fatalf("gone: %v; what nobody knows runs: %t", gone, stranger.alive)
	}
	pass(t, w, 3*time.Second)
	if ends := endsOf(ms[0]); len(ends) != 1 || ends[0].Exit != 4 {
		t.Fatalf("%v", ends)
	}
}

func TestAnEndWithoutANodeIsKept(t *testing.T) {
	w, ms := toys(t, Options{Nodes: 1}, nil)
	run(w, 0, early, Work, "3s", "exit=4")
	pass(t, w, time.Second)
	w.Kill(0)
	pass(t, w, time.Minute)
	for range 2 { // it is told until it was released
		w.Restart(0)
		adopt(w, 0, &wire.Started{Fence: uint64(early)})
		pass(t, w, time.Second)
		if ends := endsOf(ms[0]); len(ends) != 1 || ends[0].Exit != 4 {
			t.Fatalf("%v", ends)
		}
		w.Kill(0)
	}
	w.Restart(0)
	adopt(w, 0, &wire.Started{Fence: uint64(early)})
	order(w, 0, &wire.ToRunner_Release{Release: uint64(early)})
	pass(t, w, time.Second)
	w.Kill(0)
	w.Restart(0)
	adopt(w, 0, &wire.Started{Fence: uint64(early)})
	pass(t, w, time.Second)
	if gone := said[*wire.FromRunner_Gone](ms[0]); len(gone) != 1 || len(endsOf(ms[0])) != 0 {
		t.Fatalf("after its release: %v", ms[0].got)
	}
}

func TestWithItsRunnerProcessEverythingOfAnAttemptEnds(t *testing.T) {
	w, ms := toys(t, Options{Nodes: 1}, nil)
	for f := range core.Fence(32) { // of some, something outlives their runner process
		run(w, 0, early+f, Work, "1h")
	}
	pass(t, w, time.Second)
	var left []*wire.Started
	for _, s := range said[*wire.FromRunner_Started](ms[0]) {
		left = append(left, s.Started)
	}
	w.KillRunner(0)
	pass(t, w, time.Second)
	if n := len(of[node.Orphaned](ms[0])); n != 1 {
		t.Fatalf("the node was told %d times", n)
	}
	ghosts := 0
	for _, k := range w.hosts[0].children.byFence {
		if k.alive {
			ghosts++
		}
	}
	if ghosts == 0 {
		t.Fatal("nothing is left to be looked for")
	}
	order(w, 0, &wire.ToRunner_Adopt{Adopt: &wire.RunnerAdopt{Attempts: left}})
	pass(t, w, time.Second)
	for f, k := range w.hosts[0].children.byFence {
		if k.alive {
			t.Errorf("of %v something is left", f)
		}
	}
	if n := len(said[*wire.FromRunner_Gone](ms[0])); n != 32 {
		t.Fatalf("%d of 32 are reported", n)
	}
}

func TestWithoutANodeTasksGoOnAsLongAsTheyMay(t *testing.T) {
	w, _ := toys(t, Options{Nodes: 1, Linger: time.Minute}, nil)
	run(w, 0, early, Work, "1h")
	pass(t, w, time.Second)
	k := w.hosts[0].children.byFence[early]
	w.Kill(0)
	pass(t, w, 59*time.Second)
	if !k.alive {
		t.Fatal("it ended too early")
	}
	pass(t, w, 2*time.Second)
	if k.alive || w.hosts[0].children.runner != nil {
		t.Fatalf("alive %t, runner %v", k.alive, w.hosts[0].children.runner)
	}
}

func TestPowerTakesTheProcesses(t *testing.T) {
	w, _ := toys(t, Options{Nodes: 1}, nil)
	run(w, 0, early, Work, "1h")
	pass(t, w, time.Second)
	k := w.hosts[0].children.byFence[early]
	boot := w.hosts[0].children.boot()
	w.PowerCut(0)
	w.Restart(0)
	if k.alive || w.hosts[0].children.boot() == boot {
		t.Fatal("the host was not without power")
	}
}

func read(w *World, q *wire.RunnerRead) { order(w, 0, &wire.ToRunner_Read{Read: q}) }

func TestASpoolIsReadAsItGrows(t *testing.T) {
	w, ms := toys(t, Options{Nodes: 1}, nil)
	run(w, 0, early, Work, "2s", "out=ab", "err=c")
	pass(t, w, 100*time.Millisecond)
	read(w, &wire.RunnerRead{Ticket: 1, Fence: uint64(early), MaxBytes: 100})
	read(w, &wire.RunnerRead{Ticket: 2, Fence: uint64(early), From: 6, MaxBytes: 100})
	read(w, &wire.RunnerRead{Ticket: 3, Fence: 99})
	pass(t, w, 50*time.Millisecond)
	got := said[*wire.FromRunner_Output](ms[0])
	slices.SortFunc(got, func(a, b *wire.FromRunner_Output) int { return int(a.Output.Ticket) - int(b.Output.Ticket) }) // files are read in any order
	if len(got) != 2 || string(got[0].Output.Data) != "\x01\x00\x00\x02ab" || got[0].Output.Eof || got[1].Output.Ticket != 3 || got[1].Output.Error == "" {
		t.Fatalf("%v", got)
	}
	pass(t, w, time.Second)
	got = said[*wire.FromRunner_Output](ms[0])
	if len(got) != 3 || got[2].Output.Ticket != 2 || len(got[2].Output.Data) != 0 || got[2].Output.Eof {
		t.Fatalf("a silent spool: %v", got)
	}
	read(w, &wire.RunnerRead{Ticket: 4, Fence: uint64(early), From: 6, MaxBytes: 100})
	pass(t, w, 400*time.Millisecond)
	pass(t, w, time.Second)
	read(w, &wire.RunnerRead{Ticket: 5, Fence: uint64(early), From: 6, MaxBytes: 100})
	pass(t, w, 50*time.Millisecond)
	got = said[*wire.FromRunner_Output](ms[0])
	if last := got[len(got)-1]; string(last.Output.Data) != "\x02\x00\x00\x01c" || !last.Output.Eof {
		t.Fatalf("the end: %v", last.Output)
	}
}
