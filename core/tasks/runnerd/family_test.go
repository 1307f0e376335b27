package runnerd

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/linux/proc"
	"hb/core/wire"
	"hb/netutil/nettest"
)

// hidden are ways for a child to get away from its parent. Each script prints the child's ID once
// it has got away.
var hidden = map[string]string{
	"in the background":            `sleep 1000 & echo $!`,
	"with its own output":          `sleep 1000 >/dev/null 2>&1 & echo $!`,
	"in a session of its own":      `setsid sleep 1000 >/dev/null 2>&1 & until grep -qx sleep /proc/$!/comm; do sleep 0.01; done; echo $!`,
	"forked twice":                 `exec 3>&1; echo $(setsid sh -c 'echo $$; exec sleep 1000 >&3' 2>&3 &)`,
	"forked twice, without a name": `exec 3>&1; echo $(env -i setsid sh -c 'sh -c "echo \$\$; exec sleep 1000 >&3" & exit')`,
}

// both tries something with cgroups, where there are any, and without.
func both(t *testing.T, name string, try func(*testing.T, *workshop)) {
	for where, bare := range map[string]bool{"": false, " without cgroups": true} {
		t.Run(strings.ReplaceAll(name+where, " ", "-"), func(t *testing.T) { try(t, newWith(t, options{bare: bare})) })
	}
}

func TestWhatATaskLeavesBehindEndsWithIt(t *testing.T) {
	for how, script := range hidden {
		both(t, how, func(t *testing.T, w *workshop) {
			f := w.start(shell(script + "\nexit 3"))
			if r := w.result(); r.Exit != 3 || r.EndedChildren == 0 {
				t.Fatalf("%v", r)
			}
			if child := w.child(f); runs(child) {
				t.Errorf("process %d lives on", child)
			}
		})
	}
}

// child is the process whose number an attempt that has ended has printed.
func (w *workshop) child(f core.Fence) (pid int) {
	w.t.Helper()
	for _, p := range w.output(f) {
		fmt.Sscan(p.data, &pid)
	}
	if pid == 0 {
		w.t.Fatal("it left nothing")
	}
	return pid
}

func runs(pid int) bool {
	s, ok := proc.StatOf(pid)
	return ok && s.Alive()
}

func TestWhatATaskLeavesBehindMayEndByItself(t *testing.T) {
	both(t, "late", func(t *testing.T, w *workshop) {
		began := time.Now()
		_, dir := w.startScript("{ sleep 0.05; echo all >written; } >/dev/null 2>&1 & echo $! >pid", func(*wire.RunnerExec) {})
		var child int
		nettest.Eventually(t, "the child starts", func() bool {
			child, _ = strconv.Atoi(contentOf(dir, "pid"))
			return child != 0
		})
		awaitGone(t, child)
		lived := time.Since(began)
		r := w.result()
		if r.Exit == 0 && r.EndedChildren > 0 && lived >= 200*time.Millisecond {
			return // the machine is so busy that the child has used up its time
		}
		if text := contentOf(dir, "written"); r.Exit != 0 || r.EndedChildren != 0 || text != "all" {
			t.Errorf("after %v, the child has written %q: %v", lived, text, r)
		}
	})
}

func TestKeptChildrenOutliveTheirTaskAndTheRunnerProcess(t *testing.T) {
	for how, script := range hidden {
		if how == "in the background" {
			continue // it holds the task's output, and would end when it writes
		}
		both(t, how, func(t *testing.T, w *workshop) {
			s := shell(script + "\nexit 3")
			s.keep = true
			f := w.start(s)
			if r := w.result(); r.Exit != 3 || r.EndedChildren != 0 {
				t.Fatalf("%v", r)
			}
			child := w.child(f)
			defer syscall.Kill(child, syscall.SIGKILL) // before the cgroups are removed
			w.start(shell("exit 4"))                   // which must not take it for its own
			if r := w.result(); r.Exit != 4 || r.EndedChildren != 0 {
				t.Fatalf("%v", r)
			}
			w.send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
			await(t, w.ended, "its end")
			w.link.Close()
			w.serve(w.names) // which clears its cgroups
			w.connect()
			if !runs(child) {
				t.Error("it has ended")
			}
		})
	}
}

func TestKeptChildrenEndWithATaskThatIsCancelled(t *testing.T) {
	both(t, "cancelled", func(t *testing.T, w *workshop) {
		s := shell("trap 'exit 5' TERM; (trap '' TERM; exec sleep 1000 >/dev/null 2>&1) & echo $$ $!; wait")
		s.keep = true
		f := w.start(s)
		var command, child int
		fmt.Sscan(w.until(f, func(text string) bool { return text != "" }), &command, &child)
		awaitProgram(t, child, "sleep")
		w.terminate(f, time.Hour)
		awaitGone(t, command)
		w.terminate(f, time.Millisecond) // the child would take the whole hour
		if r := w.result(); r.Exit != 5 || !r.Cancelled || r.EndedChildren != 0 {
			t.Fatalf("%v", r)
		}
		awaitGone(t, child)
	})
}

func TestATaskEndsNoneOfAnothersProcesses(t *testing.T) {
	both(t, "others", func(t *testing.T, w *workshop) {
		f := w.start(shell("(setsid sh -c 'echo $$; exec sleep 1000' 2>&1 &); sleep 1000"))
		var child int
		fmt.Sscan(w.until(f, func(text string) bool { return text != "" }), &child)
		w.start(shell("exit 3"))
		if r := w.result(); r.Exit != 3 || !runs(child) {
			t.Errorf("%v; it runs: %t", r, runs(child))
		}
	})
}

func TestTerminatingReachesEverythingOfATask(t *testing.T) {
	for _, how := range []string{"in the background", "with its own output", "in a session of its own"} {
		both(t, how, func(t *testing.T, w *workshop) {
			// If the child is signalled first, the shell goes on. It must not start a long
			// command then, which would miss the signal and delay the trap.
			f := w.start(shell("trap 'echo TERM; exit 5' TERM\n" + hidden[how] + "\necho ready; wait; while :; do sleep 0.05; done"))
			var child int
			fmt.Sscan(w.until(f, func(text string) bool { return strings.Contains(text, "ready") }), &child)
			awaitProgram(t, child, "sleep")
			w.terminate(f, time.Hour)
			if r := w.result(); r.Exit != 5 || !r.Cancelled {
				t.Fatalf("%v", r)
			}
			awaitGone(t, child)
		})
	}
}

// awaitProgram waits until a shell's child has executed a program. Until then it may still have
// the shell's signal handlers, and a signal that they catch is lost.
func awaitProgram(t *testing.T, pid int, name string) {
	t.Helper()
	nettest.Eventually(t, "the child executes "+name, func() bool { return contentOf(fmt.Sprint("/proc/", pid), "comm") == name })
}

func TestReapEndsTheOldProcessAndNoOther(t *testing.T) {
	boot, err := linux.BootID()
	if err != nil {
		t.Fatal(err)
	}
	leftover := func(env ...string) *exec.Cmd {
		c := exec.Command("sleep", "1000")
		c.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		c.Env = env
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Process.Kill(); c.Wait() })
		return c
	}
	alive := func(c *exec.Cmd) bool {
		return unix.Waitid(unix.P_PID, c.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT|unix.WNOHANG, nil) == nil && !zombie(c.Process.Pid)
	}

	known, reused, otherBoot := leftover(), leftover(), leftover()
	unnoted := leftover("HB_FENCE=4", "HB_NODE_ID="+someNode.String())
	foreign := leftover("HB_FENCE=4", "HB_NODE_ID="+core.NodeID(0x9999).String())
	for _, s := range []*wire.Started{
		{Fence: 1, Pid: int64(known.Process.Pid), StartTicks: startTicks(known.Process.Pid), Boot: boot},
		{Fence: 2, Pid: int64(reused.Process.Pid), StartTicks: startTicks(reused.Process.Pid) + 1, Boot: boot},
		{Fence: 3, Pid: int64(otherBoot.Process.Pid), StartTicks: startTicks(otherBoot.Process.Pid), Boot: "another"},
		{Fence: 4},
	} {
		reap(s, someNode, boot)
	}
	awaitGone(t, known.Process.Pid)
	awaitGone(t, unnoted.Process.Pid)
	for name, c := range map[string]*exec.Cmd{"whose ID was reused": reused, "of another boot": otherBoot, "of another node": foreign} {
		if !alive(c) {
			t.Errorf("the process %s was ended", name)
		}
	}
}

func zombie(pid int) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err != nil || bytes.Contains(b, []byte(") Z "))
}

func TestNoProcessOfATaskIsLeftWhenItsEndIsTold(t *testing.T) {
	both(t, "orphans", func(t *testing.T, w *workshop) {
		f := w.start(shell("for i in 1 2 3; do (true & echo $!); (sleep 1000 >/dev/null 2>&1 & echo $!); done"))
		w.result()
		var text strings.Builder
		for _, p := range w.output(f) {
			text.WriteString(p.data)
		}
		pids := strings.Fields(text.String())
		if len(pids) != 6 {
			t.Fatalf("it says %q", text.String())
		}
		for _, word := range pids {
			if pid, err := strconv.Atoi(word); err != nil || syscall.Kill(pid, 0) != syscall.ESRCH { // nor a zombie
				t.Errorf("process %q is left, %v", word, err)
			}
		}
	})
}
