package executor

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"hb/core/daemon/policy"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
	"hb/netutil/nettest"
	"hb/netutil/stream"
)

// fakeRunner is a runner process of another program, which says so and notes what it is
// told. It ends when it is asked to.
func fakeRunner(t *testing.T, dir string, hello *wire.RunnerHello) (told chan *wire.ToRunner) {
	t.Helper()
	l, err := net.Listen("unix", filepath.Join(dir, "tasks.sock"))
	if err != nil {
		t.Fatal(err)
	}
	told = make(chan *wire.ToRunner, 10)
	serve := func(conn net.Conn) {
		defer conn.Close()
		_, _ = conn.Write(stream.AppendFrame(nil, wire.Marshal(&wire.FromRunner{Body: &wire.FromRunner_Hello{Hello: hello}})))
		frames := stream.NewFrameReader(conn)
		for {
			frame, err := frames.Next()
			m := &wire.ToRunner{}
			if err != nil || wire.Unmarshal(frame, m) != nil {
				return
			}
			told <- m
			if m.GetQuit() {
				_ = l.Close()
				return
			}
		}
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false) // the path may be its successor's by then
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serve(conn)
		}
	}()
	t.Cleanup(func() { _ = l.Close() })
	return told
}

func TestANewDaemonKeepsTheTasksOfAnEarlierRunnerProcess(t *testing.T) {
	for _, c := range []struct {
		name     string
		hello    *wire.RunnerHello
		refuses  string // what it says to one that it cannot take
		replaces bool   // it ends it, and starts another
	}{
		{"of the same program", &wire.RunnerHello{Version: runnerlink.Version, Build: "new", Settings: runnerlink.Settings(), Attempts: 1}, "", false},
		{"with other settings", &wire.RunnerHello{Version: runnerlink.Version, Build: "new", Settings: "other"}, "", true},
		{"that it does not understand, with tasks", &wire.RunnerHello{Version: runnerlink.Version + 1, Build: "old", Attempts: 3, Pid: 77},
			"the runner process 77 belongs to another version of hb, which this one does not understand, and still runs 3 tasks", false},
		{"of an earlier one, without tasks", &wire.RunnerHello{Version: runnerlink.Version, Build: "old"}, "", true},
		{"that it does not understand, without tasks", &wire.RunnerHello{Version: runnerlink.Version + 1, Build: "old"}, "", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			told := fakeRunner(t, dir, c.hello)
			tasks := &Executor{runner: runnerlink.Options{DataDir: dir, Build: "new"}}
			link, err := tasks.tryConnect()
			if (err != nil) != (c.refuses != "") || err != nil && !strings.Contains(err.Error(), c.refuses) {
				t.Fatalf("it finds %v, %v", link, err)
			}
			if m := nettest.Await(t, told, "a hello"); m.GetHello().GetBuild() != "new" {
				t.Fatalf("it begins with %v", m)
			}
			if c.replaces {
				if !nettest.Await(t, told, "its end").GetQuit() {
					t.Fatal("it is not ended")
				}
				link.Send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
				awaitEOF(link)
			} else if link != nil {
				link.Abort()
			}
		})
	}
}

func TestAnEarlierRunnerProcessWithTasksGetsNoNewOnes(t *testing.T) {
	dir := t.TempDir()
	told := fakeRunner(t, dir, &wire.RunnerHello{Version: runnerlink.Version, Build: "old", Attempts: 1})
	tasks := &Executor{runner: runnerlink.Options{DataDir: dir, Build: "new"}}
	link, err := tasks.tryConnect()
	if err != nil {
		t.Fatal(err)
	}
	link.Send(&wire.ToRunner{Body: &wire.ToRunner_Adopt{Adopt: &wire.RunnerAdopt{Attempts: []*wire.Started{{Fence: 1}}}}})
	link.Send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: &wire.RunnerExec{Fence: 2, Argv: policy.ByteSlices([]string{"true"})}}})
	link.Send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
	defer awaitEOF(link)
	adopted := 0
	for m := nettest.Await(t, told, "a hello"); !m.GetQuit(); m = nettest.Await(t, told, "its end") {
		if adopted += len(m.GetAdopt().GetAttempts()); m.GetExec() != nil {
			t.Errorf("it is told %v", m)
		}
	}
	if adopted != 1 {
		t.Errorf("it keeps %d attempts, want 1", adopted)
	}
}
