package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"hb/netutil/nettest"
)

// As behind a firewall that was opened for UDP alone: hb doctor names it, and the member is of use.
// More members than those to which it has streams anyway.
func TestAMemberThatLetsNoConnectionsInRunsTasks(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 7)
	l.drop(6, "tcp dport 7117")
	for _, from := range c.nodes {
		began := time.Now()
		if r := c.hb(from, "run", "--on", "n7", "--timeout", "60s", "hello"); r.code != 0 || r.out != "hello\n" {
			t.Errorf("from %s: exit %d, %q, %s", from.Name, r.code, r.out, r.err)
		}
		t.Logf("from %s it took %v", from.Name, time.Since(began).Round(time.Millisecond))
	}
}

func TestFilesComeFromAMemberThatLetsNoConnectionsIn(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 4)
	for _, n := range c.nodes {
		n.takeFiles(t)
	}
	l.drop(3, "tcp dport 7117")
	dir := t.TempDir()
	here, back := filepath.Join(dir, "here"), filepath.Join(dir, "back")
	if err := os.WriteFile(here, []byte("a word\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	sends := func(from *node, on string, more ...string) bool {
		args := append([]string{"run", "--on", on, "--send", here + ":words", "--timeout", "10s"}, more...)
		return c.hb(from, append(args, "hello")...).code == 0
	}
	nettest.Eventually(t, "what it sends arrives", func() bool { return sends(c.nodes[3], "n2") })
	nettest.Eventually(t, "what its task leaves is fetched", func() bool { return sends(c.nodes[1], "n4", "--fetch", "words:"+back) })
	if got, err := os.ReadFile(back); err != nil || string(got) != "a word\n" {
		t.Errorf("%q, %v", got, err)
	}
}

// takeFiles has the task that a node runs take words and files.
func (n *node) takeFiles(t *testing.T) {
	t.Helper()
	f, err := os.OpenFile(n.Config, os.O_APPEND|os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteString("args = true\n")
		err = errors.Join(err, f.Close(), n.Cmd.Process.Signal(syscall.SIGHUP))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A busy machine may cause an election, so the leadership is given back. That the firewall
// alone causes none is tested in the simulator.
func TestALeaderThatLetsNoConnectionsInStillLeads(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 7)
	leader := c.leader(c.nodes[0])
	l.drop(c.at(leader), "tcp dport 7117")
	write := func(from *node) bool { return c.hb(from, "log", "append", "a note").code == 0 }
	var writers sync.WaitGroup // the existing connections must break before others replace them
	for _, from := range c.nodes {
		writers.Go(func() { write(from) })
	}
	writers.Wait()
	for _, from := range c.nodes {
		inARow := 0
		nettest.Eventually(t, from.Name+" writes through "+leader.Name+" without waiting for a dial", func() bool {
			began := time.Now()
			prompt := write(from) && time.Since(began) < time.Second
			if inARow++; !prompt {
				inARow = 0
			}
			if c.leader(from) != leader {
				c.hb(from, "leader", "transfer", leader.Name)
				inARow = 0
			}
			return inARow == 3
		})
	}
}
