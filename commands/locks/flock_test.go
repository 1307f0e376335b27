package locks_test

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/commands/apptest"
	"hb/netutil/nettest"
)

// aNode starts a node that leads its cluster, and is gone after the test, and gives its
// socket.
func aNode(t *testing.T) string {
	t.Helper()
	node := exec.Command(apptest.Program(), "node", "--dev", "--name", "a", "--slots", "32", "--data", filepath.Join(t.TempDir(), "a"))
	node.Args[0] = "hb"
	out, err := node.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		node.Process.Signal(syscall.SIGTERM)
		node.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	socket, is := strings.CutPrefix(strings.TrimSpace(line), "export HB_SOCKET=")
	if err != nil || !is {
		t.Fatalf("the node said %q, %v", line, err)
	}
	ready := exec.Command(apptest.Program(), "wait", "ready", "leader", "--socket", socket, "--timeout", "60s")
	ready.Args[0] = "hb"
	if out, err := ready.CombinedOutput(); err != nil {
		t.Fatalf("the node is not ready: %v: %s", err, out)
	}
	return socket
}

// threeSteps is a script of three steps that runs the second under what its arguments say,
// and tells on descriptor 3 how far it is. MIDDLE is the second.
const threeSteps = `#!/bin/bash
echo first >&3
MIDDLE
echo second ${PIPESTATUS[*]} >&3
"$@" sh -c 'exit 3'
echo third $? >&3
`

// situation is something that happens to a script whose steps stand behind flock(1) or
// hb on a terminal.
type situation struct {
	middle string
	typed  string // the command line; SCRIPT stands for the script and what it is given
	do     func(s *sitting)
	want   string // what the script tells
}

// untilGo writes its process ID into the file begun, and leaves ended when there is a file
// go, or stopped when a signal ends it before. It starts nothing that would keep it from
// being stopped. It reads once before it begins, because the first read with a timeout makes
// bash catch SIGINT for a moment, even if that signal is ignored.
const untilGo = `"$@" bash -c 'for s in HUP INT TERM; do trap "touch \"$0/stopped\"; trap - $s; kill -$s $$" $s; done
exec 9<> <(:); read -rt 0.001 -u 9
echo $$ >"$0/begun"; echo "be""gun"; until test -e "$0/go"; do read -rt 0.02 -u 9; done; echo >"$0/ended"' "$DIR"`

func situations() map[string]situation {
	const begins, all = "first\n", "first\nsecond 0\nthird 3\n"
	return map[string]situation{
		"an interrupt stops the script": {untilGo, "SCRIPT", func(s *sitting) {
			s.Until("begun")
			s.types("\x03")
			s.awaitFile("stopped")
		}, begins},
		"^Z stops the job, and fg lets it go on": {untilGo, "SCRIPT", func(s *sitting) {
			s.Until("begun")
			s.types("\x1a")
			s.Until("Stopped")
			if s.under != "run" { // whose task runs under the node
				s.awaitStop()
			}
			s.types("touch \"$DIR/go\"; fg\n")
			s.told(all)
		}, all},
		"a terminal that is closed ends it": {untilGo, "SCRIPT", func(s *sitting) {
			s.Until("begun")
			s.hangUp()
			if s.under != "run" {
				s.awaitFile("stopped")
				return
			}
			s.hear(func() bool { return false }) // hb run detaches
			s.release()
			s.awaitFile("ended")
		}, begins},
		"nohup outlives the terminal": {untilGo, "nohup SCRIPT >/dev/null 2>&1 &", func(s *sitting) {
			s.awaitFile("begun")
			s.hangUp()
			s.release()
		}, all},
		"a reader that has enough ends the command": {
			`"$@" yes | head -1`, "SCRIPT", func(s *sitting) { s.told("first\nsecond 141 0\nthird 3\n") }, "first\nsecond 141 0\nthird 3\n",
		},
		"a pager reads its keys": {
			`"$@" seq 3 | { read -rsn1 key </dev/tty; echo "key $key"; cat; }`, "SCRIPT", func(s *sitting) {
				s.types("q")
				s.Until("key q", "3")
				s.told("first\nsecond 0 0\nthird 3\n")
			}, "first\nsecond 0 0\nthird 3\n",
		},
		"an empty input is at its end at once": {
			`"$@" cat </dev/null`, "SCRIPT", func(s *sitting) { s.told(all) }, all,
		},
		"an interrupt leaves a job in the background alone": {untilGo + " &\nwait", "SCRIPT", func(s *sitting) {
			s.Until("begun")
			s.types("\x03")
			s.awaitShell()
			s.release()
			s.awaitFile("ended")
		}, begins},
	}
}

// sitting is somebody at a terminal with an interactive bash.
type sitting struct {
	*apptest.Terminal
	t     *testing.T
	under string // what stands before the steps
	dir   string
	tells chan string
	heard string
}

func (s *sitting) types(keys string) { s.Control.WriteString(keys) }

// hear takes what the script tells until enough says so, or nothing of it runs any more.
func (s *sitting) hear(enough func() bool) {
	s.t.Helper()
	limit := time.After(30 * time.Second)
	for !enough() {
		select {
		case line, ok := <-s.tells:
			if !ok {
				return
			}
			s.heard += line
		case <-limit:
			s.t.Fatalf("the script goes on, and told no more than %q; on the terminal %q", s.heard, s.Seen)
		}
	}
}

// told waits until the script has told this.
func (s *sitting) told(want string) { s.hear(func() bool { return strings.HasPrefix(s.heard, want) }) }

func (s *sitting) awaitFile(name string) {
	s.t.Helper()
	nettest.Eventually(s.t, "the file "+name, func() bool {
		_, err := os.Stat(filepath.Join(s.dir, name))
		return err == nil
	})
}

// release lets the command of untilGo end.
func (s *sitting) release() {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, "go"), nil, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// hangUp closes the terminal, and waits for the shell to end. The kernel signals only the shell,
// which passes SIGHUP on to its jobs before it ends.
func (s *sitting) hangUp() {
	s.t.Helper()
	s.Control.Close()
	nettest.Eventually(s.t, "the shell ends", func() bool {
		status, err := os.ReadFile("/proc/" + strconv.Itoa(s.Process.Pid) + "/status")
		return err != nil || strings.Contains(string(status), "\nState:\tZ")
	})
}

// awaitShell waits until the terminal is the shell's again.
func (s *sitting) awaitShell() {
	s.t.Helper()
	nettest.Eventually(s.t, "the shell has the terminal", func() bool {
		var group int
		s.Ioctl(func(fd int) (err error) {
			group, err = unix.IoctlGetInt(fd, unix.TIOCGPGRP)
			return err
		})
		return group == s.Process.Pid
	})
}

// awaitStop waits until the command of untilGo is stopped.
func (s *sitting) awaitStop() {
	s.t.Helper()
	pid, err := os.ReadFile(filepath.Join(s.dir, "begun"))
	if err != nil {
		s.t.Fatal(err)
	}
	nettest.Eventually(s.t, "the command stops", func() bool {
		status, err := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/status")
		return err == nil && strings.Contains(string(status), "\nState:\tT")
	})
}

// sit starts a bash whose only way to tell something, but for its terminal, is
// descriptor 3.
func sit(t *testing.T, socket string) *sitting {
	t.Helper()
	apptest.Interruptible(t)
	s := &sitting{t: t, dir: t.TempDir(), tells: make(chan string, 100)}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	shell := exec.Command("bash", "--norc", "--noprofile", "-i")
	shell.ExtraFiles = []*os.File{w}
	shell.Env = append(os.Environ(), "HB_SOCKET="+socket, "DIR="+s.dir, "PS1=", "TERM=dumb", "LC_ALL=C", "HISTFILE=")
	s.Terminal = apptest.OnTerminal(t, 80, 24, shell)
	w.Close()
	go func() {
		defer close(s.tells)
		defer r.Close()
		for in := bufio.NewReader(r); ; {
			line, err := in.ReadString('\n')
			if s.tells <- line; err != nil {
				return
			}
		}
	}()
	return s
}

// What stands before a command in a script changes nothing of what happens to the
// script: flock(1) is the measure.
func TestAScriptBehavesAsUnderFlock(t *testing.T) {
	for _, needed := range []string{"bash", "flock"} {
		if _, err := exec.LookPath(needed); err != nil {
			t.Skipf("SKIPPED: scripts behind hb are NOT compared with those behind flock in this run: %v", err)
		}
	}
	socket, hb := aNode(t), filepath.Join(t.TempDir(), "hb")
	if err := os.Symlink(apptest.Program(), hb); err != nil {
		t.Fatal(err)
	}
	for what, is := range situations() {
		for name, under := range map[string]string{"flock": `flock "$DIR/lock"`, "run": "HB run --", "lock": "HB lock $$ --", "leader": "HB leader run --"} {
			t.Run(what+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := sit(t, socket)
				s.under = name
				script := filepath.Join(s.dir, "steps")
				if err := apptest.WriteProgram(script, strings.Replace(threeSteps, "MIDDLE", is.middle, 1)); err != nil {
					t.Fatal(err)
				}
				command := script + " " + strings.Replace(under, "HB", hb, 1)
				s.types(strings.Replace(is.typed, "SCRIPT", command, 1) + "\n")
				is.do(s)
				io.WriteString(s.Control, "exit\n") // where there is a terminal still
				s.hear(func() bool { return false })
				if s.heard != is.want {
					t.Errorf("the script told %q, want %q", s.heard, is.want)
				}
			})
		}
	}
}

func TestWhoWaitsForALockAtATerminalIsToldSo(t *testing.T) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	s := sit(t, aNode(t))
	hb := filepath.Join(s.dir, "hb")
	if err := os.Symlink(binary, hb); err != nil {
		t.Fatal(err)
	}
	s.types(strings.Replace(untilGo, `"$@"`, hb+" lock db --", 1) + " &\n")
	s.awaitFile("begun")
	s.types(hb + " lock db -- echo 'g'ot it\n")
	s.Until("waiting for the lock db")
	s.types("\x03")
	s.awaitShell()
	s.release()
	s.types(hb + " lock db -- echo 'g'ot it\n")
	s.Until("got it")
}
