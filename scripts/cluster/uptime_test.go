package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/netutil/nettest"
)

// A client with --via counts its lease on its own clock, whichever machine was started first:
// when its link to the node stalls, its command ends before the next holder's starts.
func TestALockThroughViaHoldsWhateverTheUptimes(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	older := []string{"unshare", "--time", "--boottime", "86400", "--monotonic", "86400"}
	if out, err := exec.Command(older[0], append(older[1:], "true")...).CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: no time namespaces here, so machines with different uptimes are NOT tested in this run: %v: %s", err, out)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, first := range []string{"node", "client"} {
		t.Run("the "+first+" is a day older", func(t *testing.T) {
			t.Parallel()
			c, dir := loopback(t, 1), t.TempDir()
			n := c.nodes[0]
			nodeClock, clientClock := older, []string{"env"}
			if first == "client" {
				nodeClock, clientClock = clientClock, nodeClock
			}
			with := func(clock []string, args ...string) []string { return append(append([]string{}, clock...), args...) }
			n.Instead = with(nodeClock, binary(t), "node", "--dev", "--name", n.Name, "--bind", n.Addr, "--data", n.Data(), "--socket", n.Socket)
			c.start(n)
			c.must(n, "wait", "ready", "leader", "--timeout", "60s")

			// This ssh notes its process ID, and hangs once the link has stalled.
			ssh := "#!/bin/sh\ncase \"$*\" in *relay) ;; *) exit 0 ;; esac\necho $$ >>" + dir + "/relays\n" +
				"test ! -e " + dir + "/stalled || exec sleep 60\nexec " + binary(t) + " --socket " + n.Socket + " relay\n"
			k := &contest{file: filepath.Join(dir, "fences")}
			for file, text := range map[string]string{filepath.Join(dir, "ssh"): ssh, k.file + "-happening": ""} {
				if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			hold := func(argv []string) *exec.Cmd {
				cmd := exec.Command(argv[0], append(argv[1:], "lock", "deploy", "--", self)...)
				cmd.Env = append(os.Environ(), lockFile+"="+k.file, "PATH="+dir+":"+os.Getenv("PATH"))
				cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
				said, err := os.CreateTemp(dir, "stderr")
				if err != nil {
					t.Fatal(err)
				}
				defer said.Close()
				cmd.Stderr = said
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() {
					if text, err := os.ReadFile(said.Name()); err == nil && t.Failed() {
						t.Logf("%s said: %s", cmd, text)
					}
				})
				t.Cleanup(func() { _, _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL), cmd.Wait() }) // it may have ended
				return cmd
			}
			remote := hold(with(clientClock, binary(t), "--via", "web1"))
			nettest.Eventually(t, "the remote command starts", func() bool { lines, _ := k.lines(t); return lines > 0 })
			firstEnd := time.Now().Add(core.Lease)
			nettest.Eventually(t, "the remote command outlives its first lease", func() bool {
				info, err := os.Stat(k.file)
				return err == nil && info.ModTime().After(firstEnd)
			})

			stall := exec.Command("sh", "-c", `touch stalled; kill -STOP $(cat relays) 2>/dev/null; true`)
			if stall.Dir = dir; stall.Run() != nil {
				t.Fatal("cannot stall the link")
			}
			t.Cleanup(func() { _ = exec.Command("sh", "-c", "kill -KILL $(cat "+dir+"/relays)").Run() }) // some have ended
			hold(with(nodeClock, binary(t), "--socket", n.Socket))
			nettest.Eventually(t, "the next holder works", func() bool { _, fences := k.late(t); return fences == 2 })
			if err := remote.Wait(); remote.ProcessState.ExitCode() != 125 {
				t.Errorf("the remote hb lock ended with %v, want exit status 125", err)
			}
			if late, _ := k.late(t); len(late) > 0 {
				t.Errorf("the remote command wrote %d lines after its successor had begun", len(late))
			}
		})
	}
}
