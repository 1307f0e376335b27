package locks_test

import (
	"fmt"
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

// withDescendants starts a child in its process group and a daemon, both deaf to signals that hb
// passes on, and then does what its second argument says. It notes each signal that it handles.
const withDescendants = `cd "$1"; ulimit -c 0
deaf='trap "" HUP INT QUIT USR1 USR2 ABRT ALRM PWR; echo $$ >$0.new; mv $0.new $0; exec sleep 600'
sh -c "$deaf" child & setsid sh -c "$deaf" daemon &
until test -e child -a -e daemon; do sleep 0.01; done
handle() { for s in HUP INT QUIT TERM USR1 USR2 ABRT ALRM PWR WINCH; do trap "echo $s >got; exit $1" $s; done; }
read -r _ _ _ hb _ </proc/$PPID/stat
eval "$2"; wait`

// TestWhatEndsWithTheCommandOfALock checks, when the next holder starts, which descendants of a
// command are left: never its process group, and a daemon only if the command ended by itself.
func TestWhatEndsWithTheCommandOfALock(t *testing.T) {
	type ending struct {
		do, got    string
		code       int // of hb; -1: killed
		daemonRuns bool
	}
	endings := []ending{
		{do: "exit 0", daemonRuns: true},
		{do: "exit 143", code: 143, daemonRuns: true},
		{do: "kill -KILL $hb", code: -1},
		{do: "kill -KILL $PPID", code: 137},
	}
	for _, sig := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGSEGV, syscall.SIGPIPE, syscall.SIGUSR1} {
		endings = append(endings, ending{do: fmt.Sprintf("kill -%d $$", sig), code: 128 + int(sig)})
	}
	for _, to := range []string{"$hb", "$PPID"} {
		for i, name := range strings.Fields("HUP INT QUIT TERM USR1 USR2 ABRT ALRM PWR WINCH") {
			endings = append(endings, ending{do: fmt.Sprintf("handle %d; kill -%s %s", i%3, name, to), got: name, code: i % 3, daemonRuns: i >= 4})
		}
		endings = append(endings, ending{do: "kill -ALRM " + to, code: 128 + int(syscall.SIGALRM)})
	}
	socket := aNode(t)
	for i, e := range endings {
		t.Run(e.do, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			lock := func(command ...string) *exec.Cmd {
				args := []string{"--default-signal", "bash", "-c", `exec -a hb "$0" "$@"`, apptest.Program(), "--socket", socket, "lock", fmt.Sprint("l", i), "-w", "60", "--"}
				cmd := exec.CommandContext(t.Context(), "env", append(args, command...)...)
				cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
				return cmd
			}
			first := lock("bash", "-c", withDescendants, "bash", dir, e.do)
			err := first.Run()
			if first.ProcessState.ExitCode() != e.code {
				t.Errorf("hb ended with %v, want %d", err, e.code)
			}
			if out, err := lock("true").CombinedOutput(); err != nil {
				t.Errorf("the next holder: %v: %s", err, out)
			}
			read := func(name string) string {
				b, _ := os.ReadFile(filepath.Join(dir, name))
				return strings.TrimSpace(string(b))
			}
			for name, want := range map[string]bool{"child": false, "daemon": e.daemonRuns} {
				pid, err := strconv.Atoi(read(name))
				if err != nil {
					t.Fatalf("the %s has not started: %v", name, err)
				}
				s, found := proc.StatOf(pid)
				runs := found && s.State != 'Z'
				if runs != want {
					t.Errorf("the %s runs: %t, want %t", name, runs, want)
				}
				if runs {
					_ = syscall.Kill(pid, syscall.SIGKILL)
				}
			}
			if got := read("got"); got != e.got {
				t.Errorf("the command got the signal %q, want %q", got, e.got)
			}
		})
	}
}

func TestTheWaitForALockIncludesSSH(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	hangs := "#!/bin/sh\nexec >/dev/null 2>&1\nwhile test -e " + dir + "/ssh; do sleep 0.1; done\n"
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(hangs), 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), apptest.Program(), "--via", "nowhere.invalid", "lock", "x", "-w", "0.1", "--", "true")
	cmd.Args[0], cmd.SysProcAttr = "hb", &syscall.SysProcAttr{Setsid: true}
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "XDG_RUNTIME_DIR="+dir, "HB_TIMEOUT=1m")
	stderr, err := os.Create(filepath.Join(dir, "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	cmd.Stderr = stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	nettest.Eventually(t, "hb gives up", func() bool {
		said, _ := os.ReadFile(stderr.Name())
		return strings.Contains(string(said), "no connection to the node within 5.1s")
	})
	err = cmd.Wait()
	if cmd.ProcessState.ExitCode() != 125 {
		t.Errorf("hb ended with %v", err)
	}
}
