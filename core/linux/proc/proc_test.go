package proc

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/netutil/nettest"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Word {
		os.Exit(Main(os.Args[2:]))
	}
	// Under nohup, or in a script's background, children would inherit these as ignored, and no
	// shell could trap them. A signal that is caught here has its default action there.
	for _, sig := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} {
		if signal.Ignored(sig) {
			signal.Notify(make(chan os.Signal, 1), sig)
		}
	}
	os.Exit(m.Run())
}

// scatter starts three processes that ignore SIGTERM and write their IDs to the file $0:
// one in its group, one in another group, and a daemon in a session of its own, without
// its environment.
const scatter = `stay='trap "" TERM; echo $$ >>"$0"; exec sleep 600'
sh -c "$stay" "$0" &
timeout 600 sh -c "$stay" "$0" &
(setsid $HIDE sh -c "$stay" "$0" &)
until [ "$(wc -l <"$0")" = 3 ]; do sleep 0.01; done
`

// awaitPids returns the processes of scatter once they run.
func awaitPids(t *testing.T, file string) (pids []int) {
	t.Helper()
	nettest.Eventually(t, "the processes start", func() bool {
		b, err := os.ReadFile(file)
		pids = nil
		for word := range strings.FieldsSeq(string(b)) {
			if pid, err := strconv.Atoi(word); err == nil {
				pids = append(pids, pid)
			}
		}
		return err == nil && len(pids) == 3
	})
	return pids
}

func living(pids []int) (alive []int) {
	for _, pid := range pids {
		if s, ok := StatOf(pid); ok && s.Alive() {
			alive = append(alive, pid)
		}
	}
	return alive
}

func emptyFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "pids")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func startScattered(t *testing.T, c Command, hide, then string) (*Watchdog, []int) {
	t.Helper()
	file := emptyFile(t)
	c.Path, c.Args, c.Env = "/bin/sh", []string{"sh", "-c", scatter + then, file}, append(os.Environ(), "HIDE="+hide)
	c.Stdio, c.OwnGroup = [3]int{0, 1, 2}, true
	w, err := Start(c)
	if err != nil {
		t.Fatal(err)
	}
	return w, awaitPids(t, file)
}

func soon() core.Instant { return now().Add(200 * time.Millisecond) }

func TestTheWholeTreeEnds(t *testing.T) {
	for name, end := range map[string]func(*Watchdog){
		"terminated": func(w *Watchdog) { w.Signal(syscall.SIGTERM) },
		"killed":     (*Watchdog).Kill,
		"deadline":   func(w *Watchdog) { w.SetDeadline(soon()) },
		"owner dies": func(w *Watchdog) { _ = w.channel.CloseWrite() },
		"watchdog stopped": func(w *Watchdog) {
			w.SetDeadline(now().Add(2 * time.Second))
			// The watchdog obeys its orders in turn, so its timer is set once it has stopped the command.
			w.Signal(syscall.SIGSTOP)
			nettest.Within(time.Minute, func() bool {
				s, ok := StatOf(w.command)
				return !ok || s.State == 'T'
			})
			send(w.pid, syscall.SIGSTOP)
		},
		"watchdog killed": func(w *Watchdog) { send(w.pid, syscall.SIGKILL) },
	} {
		for _, bare := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/without cgroup %v", name, bare), func(t *testing.T) {
				t.Parallel()
				hide := "env -i"
				if name == "watchdog killed" {
					hide = "" // only a cgroup finds that, and there may be none
				}
				w, pids := startScattered(t, Command{noCgroup: bare}, hide, "wait")
				end(w)
				r := w.Wait(func(Report) {})
				if left := living(pids); len(left) > 0 || !r.Status.Signaled() || r.Unguarded != (name == "watchdog killed") {
					t.Errorf("%+v, and %v of %v live on", r, left, pids)
				}
				if _, err := os.Stat(string(w.tree.Cgroup)); err == nil {
					t.Errorf("the cgroup %s is left", w.tree.Cgroup)
				}
			})
		}
	}
}

func TestTheWholeTreeEndsAfterASignalWhateverTheExitCode(t *testing.T) {
	for _, c := range []struct {
		name, trap string
		sig        syscall.Signal
	}{
		{"SIGINT, exit 0", "trap 'exit 0' INT", syscall.SIGINT},
		{"SIGINT, exit 1", "trap 'exit 1' INT", syscall.SIGINT},
		{"SIGHUP, exit 0", "trap 'exit 0' HUP", syscall.SIGHUP},
		{"SIGQUIT, exit 0", "trap 'exit 0' QUIT", syscall.SIGQUIT},
		{"SIGTERM, exit 0", "trap 'exit 0' TERM", syscall.SIGTERM},
		{"killed by SIGUSR1", ":", syscall.SIGUSR1},
		{"killed by SIGPIPE", ":", syscall.SIGPIPE},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w, pid := startWithDaemon(t, c.trap)
			w.Signal(c.sig)
			if r := w.Wait(func(Report) {}); len(living([]int{pid})) > 0 {
				t.Errorf("%+v, and process %d lives on", r, pid)
			}
		})
	}
}

// The terminal signals the command and the owner at once, so the command may be gone
// before the owner reports the key.
func TestTheWatchdogWaitsForAKeyThatIsReportedAfterTheExit(t *testing.T) {
	w := &watchdog{child: child{exited: true, group: -1, clearBy: time.Now().Add(time.Hour)}}
	if w.clear() {
		t.Error("the watchdog leaves as soon as the command's group is empty")
	}
	if w.obey(message{op: opInterrupt}); !w.wasEnded() {
		t.Error("the command counts as having ended by itself")
	}
}

// startWithDaemon starts a shell that runs first, starts a daemon and waits. It returns
// the daemon's process ID.
func startWithDaemon(t *testing.T, first string) (w *Watchdog, pid int) {
	t.Helper()
	file := emptyFile(t)
	script := first + `; setsid sh -c 'echo $$ >"$0"; exec sleep 600' "$0" & wait`
	w, err := Start(Command{Path: "/bin/sh", Args: []string{"sh", "-c", script, file}, Env: os.Environ(), Stdio: [3]int{0, 1, 2}, OwnGroup: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { Tree{Env: w.tree.Env}.Kill(time.Minute) })
	nettest.Eventually(t, "the daemon starts", func() bool {
		b, _ := os.ReadFile(file)
		pid, err = strconv.Atoi(strings.TrimSpace(string(b)))
		return err == nil
	})
	return w, pid
}

func TestACommandThatEndsByItselfMayLeaveADaemon(t *testing.T) {
	w, pids := startScattered(t, Command{}, "", "exit 3")
	r := w.Wait(func(Report) {})
	left := living(pids)
	Tree{Env: w.tree.Env}.Kill(time.Minute)
	if r.Status.ExitStatus() != 3 || r.Cleared != 1 || len(left) != 2 {
		t.Errorf("%+v, and %v of %v live on", r, left, pids)
	}
	if _, err := os.Stat(string(w.tree.Cgroup)); err == nil {
		t.Errorf("the cgroup %s is left", w.tree.Cgroup)
	}
}

func TestASuspendedTreeIsFrozenAtItsDeadline(t *testing.T) {
	w, pids := startScattered(t, Command{noCgroup: true}, "", "wait")
	stopped := func() (n int) {
		for _, pid := range pids {
			if s, _ := StatOf(pid); s.State == 'T' {
				n++
			}
		}
		return n
	}
	w.Suspend()
	w.SetDeadline(soon())
	nettest.Eventually(t, "all stop", func() bool { return stopped() == len(pids) })
	w.SetDeadline(0)
	w.Continue()
	nettest.Eventually(t, "all continue", func() bool { return stopped() == 0 && len(living(pids)) == len(pids) })
	w.Kill()
	w.Wait(func(Report) {})
}

// stoppedWithUSR1 matches the status of a stopped process for which SIGUSR1 (0x200) is pending.
var stoppedWithUSR1 = regexp.MustCompile(`(?s)State:\tT.*ShdPnd:\t[0-9a-f]*[2367abef][0-9a-f]{2}\n`)

func TestContinueUndoesOnlyTheStopThatWasSuspended(t *testing.T) {
	for name, between := range map[string][]syscall.Signal{"the same stop": nil, "a later stop": {syscall.SIGCONT, syscall.SIGSTOP}} {
		w, _ := startScattered(t, Command{}, "", "exec sleep 600")
		// A shell whose child is stopped between vfork and exec never shows as stopped itself.
		nettest.Eventually(t, "the shell starts no more children", func() bool {
			name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", w.command))
			return string(name) == "sleep\n"
		})
		signalAndAwait := func(sig syscall.Signal) {
			w.Signal(sig)
			nettest.Eventually(t, "the command follows the signal", func() bool {
				s, _ := StatOf(w.command)
				return (s.State == 'T') == (sig == syscall.SIGSTOP)
			})
		}
		signalAndAwait(syscall.SIGSTOP)
		w.Suspend()
		for _, sig := range between {
			signalAndAwait(sig)
		}
		w.Continue()
		w.Signal(syscall.SIGUSR1) // it ends a command that runs, and stays pending in one that is stopped
		stopped := false
		nettest.Eventually(t, "the signal arrives", func() bool {
			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", w.command))
			stopped = stoppedWithUSR1.Match(status)
			return stopped || err != nil
		})
		if want := between != nil; stopped != want {
			t.Errorf("%s: stopped = %t, want %t", name, stopped, want)
		}
		w.Kill()
		w.Wait(func(Report) {})
	}
}

func TestAnOwnerIsNotLeftStoppedBesideARunningCommand(t *testing.T) {
	w, _ := startScattered(t, Command{}, "", "wait")
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	w.StopOwner() // as if fg had come just after Suspend
	nettest.Eventually(t, "this process is continued", func() bool { return len(continued) > 0 })
	w.Kill()
	w.Wait(func(Report) {})
}

func TestACommandThatCannotStartGivesItsErrno(t *testing.T) {
	for want, c := range map[syscall.Errno]Command{
		syscall.ENOENT: {Path: "/no/such"},
		syscall.ETIME:  {Path: "/bin/sh", Args: []string{"sh", "-c", ":"}, Deadline: 1},
	} {
		c.Stdio = [3]int{0, 1, 2}
		if _, err := Start(c); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", c.Path, err, want)
		}
	}
}

func TestACommandInheritsDescriptorsAndLongArguments(t *testing.T) {
	file := emptyFile(t)
	fd, err := syscall.Open(file, syscall.O_WRONLY, 0) // without O_CLOEXEC
	if err != nil {
		t.Fatal(err)
	}
	defer closeFD(fd)
	long := strings.Repeat("\xff", 100_000)
	script := fmt.Sprintf(`printf %%s "$0$1$2" >/proc/self/fd/%d`, fd)
	w, err := Start(Command{Path: "/bin/sh", Args: []string{"sh", "-c", script, long, long, long}, Stdio: [3]int{0, 1, 2}})
	if err != nil {
		t.Fatal(err)
	}
	r := w.Wait(func(Report) {})
	if got, err := os.ReadFile(file); err != nil || r.Status != 0 || string(got) != long+long+long {
		t.Errorf("%+v, %d bytes, %v", r, len(got), err)
	}
}

func TestAGuardEndsATreeThatItDidNotStart(t *testing.T) {
	file := emptyFile(t)
	tree := Tree{Env: []string{"GUARDED=" + file}}
	w, err := Guard(tree, 0)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", scatter, file)
	cmd.Env = append(os.Environ(), tree.Env...)
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	pids := awaitPids(t, file)
	w.SetDeadline(soon())
	nettest.Eventually(t, "all end", func() bool { return len(living(pids)) == 0 })
	if !w.Dismiss() {
		t.Error("the guard does not say that it has killed them")
	}
}
