package proc

import (
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/netutil/nettest"
)

// startFollowed starts scatter as a service, and returns once the watchdog follows its daemons.
func startFollowed(t *testing.T, c Command) (w *Watchdog, pids []int, ended <-chan Result) {
	t.Helper()
	c.DaemonsUntil = now().Add(time.Hour)
	w, pids = startScattered(t, c, "env -i", "exit 0")
	return w, pids, awaitFollowed(t, w)
}

func awaitFollowed(t *testing.T, w *Watchdog) <-chan Result {
	t.Helper()
	followed := make(chan bool, 1)
	ended := make(chan Result, 1)
	go func() { ended <- w.Wait(func(r Report) { followed <- r.Daemonized }) }()
	select {
	case <-followed:
	case r := <-ended:
		t.Fatalf("the tree has ended with %+v, want its daemons to be followed", r)
	}
	return ended
}

func TestFollowedDaemonsEndLikeACommand(t *testing.T) {
	for name, end := range map[string]func(*Watchdog){
		"killed":     (*Watchdog).Kill,
		"deadline":   func(w *Watchdog) { w.SetDeadline(soon()) },
		"owner dies": func(w *Watchdog) { _ = w.channel.CloseWrite() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, pids, ended := startFollowed(t, Command{noCgroup: true})
			if alive := living(pids); len(alive) != len(pids) {
				t.Errorf("%v of %v are alive, want all", alive, pids)
			}
			end(w)
			<-ended
			if alive := living(pids); len(alive) > 0 {
				t.Errorf("%v live on, want none", alive)
			}
		})
	}
}

func TestTheKernelKillsDaemonsWithTheirWatchdog(t *testing.T) {
	w, pids, ended := startFollowed(t, Command{noCgroup: true}) // the owner cannot find the one without an environment
	send(w.pid, syscall.SIGKILL)
	<-ended
	nettest.Eventually(t, "all processes end", func() bool { return len(living(pids)) == 0 })
}

func TestAServiceLeavesNothingAfterAnyOtherExit(t *testing.T) {
	for then, within := range map[string]time.Duration{"exit 3": time.Hour, "exit 0": 0} {
		t.Run(then, func(t *testing.T) {
			t.Parallel()
			w, pids := startScattered(t, Command{DaemonsUntil: now().Add(within)}, "env -i", then)
			r := w.Wait(func(r Report) {
				t.Errorf("got the report %+v, want none", r)
				w.Kill()
			})
			if alive := living(pids); len(alive) > 0 || r.Cleared < len(pids) || r.Left != 0 {
				t.Errorf("got %+v, and %v live on; want all of %v cleared", r, alive, pids)
			}
		})
	}
}

func TestAServiceLastsUntilItsLastDaemonHasEnded(t *testing.T) {
	// The second daemon is replaced by its own child when it gets SIGUSR1. That one has a worker.
	const script = `note='echo $$ >>"$0"'
last="$note; sleep 600 & echo \$! >>\"\$0\"; wait"
setsid sh -c "$note; exec sleep 600" "$0" &
until test -s "$0"; do sleep 0.01; done
setsid sh -c "trap 'sh -c \"\$1\" \"\$0\" & exit 0' USR1; $note; while :; do sleep 0.01; done" "$0" "$last" &
until [ "$(wc -l <"$0")" = 2 ]; do sleep 0.01; done`
	file := emptyFile(t)
	w, err := Start(Command{
		Path: "/bin/sh", Args: []string{"sh", "-c", script, file}, Env: os.Environ(), Stdio: [3]int{0, 1, 2},
		OwnGroup: true, DaemonsUntil: now().Add(time.Hour),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Kill)
	pid := func(n int) (pid int) {
		nettest.Eventually(t, "a process starts", func() bool {
			b, _ := os.ReadFile(file)
			if words := strings.Fields(string(b)); len(words) > n {
				pid, _ = strconv.Atoi(words[n])
			}
			return pid != 0
		})
		return pid
	}
	awaitReaped := func(pid int) {
		nettest.Eventually(t, "a daemon is reaped", func() bool {
			_, found := StatOf(pid)
			return !found
		})
	}
	ended := awaitFollowed(t, w)
	send(pid(1), syscall.SIGUSR1)
	worker := pid(3)
	awaitReaped(pid(1))
	send(pid(0), syscall.SIGTERM)
	awaitReaped(pid(0))
	send(pid(2), syscall.SIGKILL)
	if r := <-ended; r.Status.Signal() != syscall.SIGKILL || len(living([]int{worker})) > 0 {
		t.Errorf("got %v, and the worker %v; want the last daemon's SIGKILL, and no worker", r.Status.Signal(), living([]int{worker}))
	}
}

func TestWhichBackgroundJobsAreDaemons(t *testing.T) {
	for _, c := range []struct {
		script        string
		service, want bool
	}{
		{"nohup sleep 600 >/dev/null 2>&1 &", true, true},
		{"(sleep 600 | cat &)", true, true},
		{"exec > >(cat >/dev/null); echo the lines", true, false},
		{"nohup sleep 600 >/dev/null 2>&1 &", false, false},
	} {
		w, err := Start(Command{
			Path: "/bin/bash", Args: []string{"bash", "-c", c.script}, Env: os.Environ(), Stdio: [3]int{0, 1, 2},
			OwnGroup: true, Service: c.service, DaemonsUntil: now().Add(time.Hour),
		})
		if err != nil {
			t.Fatal(err)
		}
		followed := false
		w.Wait(func(r Report) {
			followed = r.Daemonized
			w.Signal(syscall.SIGTERM)
		})
		if left := w.tree.Pids(); followed != c.want || len(left) > 0 {
			t.Errorf("%+v: followed %t, and %v live on; want none", c, followed, left)
		}
	}
}

func TestABackgroundJobDoesNotSucceedADaemon(t *testing.T) {
	const script = `sleep 600 &
setsid sh -c 'echo up >"$0"; while [ -s "$0" ]; do sleep 0.01; done' "$0" &
until [ -s "$0" ]; do sleep 0.01; done`
	file := emptyFile(t)
	w, err := Start(Command{
		Path: "/bin/sh", Args: []string{"sh", "-c", script, file}, Env: os.Environ(), Stdio: [3]int{0, 1, 2},
		OwnGroup: true, Service: true, DaemonsUntil: now().Add(time.Hour),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Kill)
	ended := awaitFollowed(t, w)
	if err := os.Truncate(file, 0); err != nil {
		t.Fatal(err)
	}
	nettest.Eventually(t, "the service ends with its daemon", func() bool { return len(ended) > 0 })
	if r := <-ended; r.Status != 0 || r.Cleared == 0 {
		t.Errorf("got %+v, want the daemon's success, and the background job cleared", r)
	}
}
