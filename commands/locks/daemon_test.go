package locks_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"hb/commands/apptest"
	"hb/core/linux/proc"
	"hb/netutil/nettest"
)

// forkingServer starts a daemon in the way of nginx, and exits with the code in its second argument. The
// daemon notes a reload, and exits with code 7 once the file "fail" exists.
const forkingServer = `cd "$1"
serve='trap "echo >reloaded" HUP; echo $$ >pid.new; mv pid.new pid; until test -e fail; do sleep 0.02; done; exit 7'
(setsid sh -c "$serve" </dev/null >/dev/null 2>&1 &)
until test -e pid; do sleep 0.01; done
exit $2`

// A forkingRun is hb with forkingServer as its command.
type forkingRun struct {
	*testing.T
	hb     *exec.Cmd
	dir    string
	daemon int
}

func hbAt(t *testing.T, socket string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), apptest.Program(), append([]string{"--socket", socket}, args...)...)
	cmd.Args[0] = "hb"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

// startForking returns once the daemon has started.
func startForking(t *testing.T, socket, words, code string) *forkingRun {
	r := &forkingRun{T: t, dir: t.TempDir()}
	r.hb = hbAt(t, socket, append(strings.Fields(words), "--", "sh", "-c", forkingServer, "sh", r.dir, code)...)
	stderr, err := os.Create(filepath.Join(r.dir, "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	r.hb.Stderr = stderr
	if err := r.hb.Start(); err != nil {
		t.Fatal(err)
	}
	nettest.Eventually(t, "the daemon starts", func() bool {
		r.daemon, err = strconv.Atoi(strings.TrimSpace(r.read("pid")))
		return err == nil
	})
	t.Cleanup(func() {
		if r.daemonRuns() {
			_ = syscall.Kill(-r.daemon, syscall.SIGKILL)
		}
	})
	return r
}

func (r *forkingRun) read(name string) string {
	b, _ := os.ReadFile(filepath.Join(r.dir, name))
	return string(b)
}

func (r *forkingRun) daemonRuns() bool {
	s, found := proc.StatOf(r.daemon)
	return found && s.Alive()
}

func (r *forkingRun) awaitAdoption() {
	nettest.Eventually(r.T, "hb follows the daemon", func() bool { return strings.Contains(r.read("stderr"), "has left a daemon") })
}

func (r *forkingRun) wantExit(code int) {
	r.Helper()
	err := r.hb.Wait()
	if r.hb.ProcessState.ExitCode() != code {
		r.Errorf("hb ended with %v, want code %d; it said %q", err, code, r.read("stderr"))
	}
}

func TestADaemonKeepsTheLockOfAService(t *testing.T) {
	socket := aNode(t)
	endings := map[string]func(*forkingRun){
		"fails": func(r *forkingRun) {
			if err := os.WriteFile(filepath.Join(r.dir, "fail"), nil, 0o600); err != nil {
				r.Fatal(err)
			}
			r.wantExit(7)
		},
		"SIGTERM": func(r *forkingRun) { r.signalAndWait(syscall.SIGTERM) },
		"SIGKILL": func(r *forkingRun) { r.signalAndWait(syscall.SIGKILL) },
		"SIGINT":  func(r *forkingRun) { r.signalAndWait(syscall.SIGINT) }, // which the shell has made the daemon ignore
		"reload": func(r *forkingRun) {
			_ = r.hb.Process.Signal(syscall.SIGHUP)
			nettest.Eventually(r.T, "the daemon reloads", func() bool { return r.read("reloaded") != "" })
			r.signalAndWait(syscall.SIGTERM)
		},
	}
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startForking(t, socket, "lock --service "+name, "0")
			r.awaitAdoption()
			second := hbAt(t, socket, "lock", name, "-n", "-E", "9", "--", "true")
			err := second.Run()
			if second.ProcessState.ExitCode() != 9 || !r.daemonRuns() {
				t.Errorf("a second client got %v, and the daemon runs: %t; want a conflict with a daemon that runs", err, r.daemonRuns())
			}
			end(r)
			if out, err := hbAt(t, socket, "lock", name, "-w", "60", "--", "true").CombinedOutput(); err != nil || r.daemonRuns() {
				t.Errorf("the next holder got %v (%s), and the daemon runs: %t; want the lock without a daemon", err, out, r.daemonRuns())
			}
		})
	}
}

func (r *forkingRun) signalAndWait(sig syscall.Signal) {
	_ = r.hb.Process.Signal(sig)
	_ = r.hb.Wait() // the caller looks at the daemon
}

func TestEveryKindOfServiceFollowsItsDaemon(t *testing.T) {
	socket := aNode(t)
	for _, words := range []string{"lock a --check true", "lock b --prefer a", "lock c -n --standby true", "leader run --wait", "leader run --service"} {
		t.Run(words, func(t *testing.T) {
			t.Parallel()
			r := startForking(t, socket, words, "0")
			r.awaitAdoption()
			r.signalAndWait(syscall.SIGTERM)
			if r.daemonRuns() {
				t.Error("the daemon has outlived hb")
			}
		})
	}
}

func TestAFailedServiceLeavesNoDaemon(t *testing.T) {
	r := startForking(t, aNode(t), "lock x --service", "3")
	r.wantExit(3)
	if r.daemonRuns() {
		t.Error("the daemon has outlived hb")
	}
}

func TestAPlainLockSaysThatItLeavesADaemon(t *testing.T) {
	socket := aNode(t)
	for _, words := range []string{"lock x", "leader run"} {
		r := startForking(t, socket, words, "0")
		r.wantExit(0)
		if said := r.read("stderr"); !r.daemonRuns() || !strings.Contains(said, "running without the lock") {
			t.Errorf("hb %s said %q, and the daemon runs: %t; want a note on a daemon that runs", words, said, r.daemonRuns())
		}
	}
}
