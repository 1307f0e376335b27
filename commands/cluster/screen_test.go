package cluster_test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hb/commands/apptest"
	"hb/commands/fakenode"
)

func TestTopDrawsResizesAndGivesTheTerminalBack(t *testing.T) {
	p := apptest.StartOnTerminal(t, apptest.FakeSocket(t, "three"), "xterm", 100, 30, "top", "--every", "100ms")
	p.Until(apptest.EnterScreen, "cluster lab at a degraded", "NAME", "TAGS", "q leave")
	p.Control.WriteString("j")
	p.Until(">a", "0000000000000001")
	p.Control.WriteString("?")
	p.Until("any key goes back")
	p.Control.WriteString("x")
	p.Until("NAME")
	p.Resize(20, 8)
	if seen := p.Until("\x1b[2J", "NAME  STATUS"); strings.Contains(seen, "TAGS") {
		t.Errorf("at 20 columns it still shows %q", seen)
	}
	p.Control.WriteString("s\x1b[Bq")
	p.Ended(0)
}

func TestASignalGivesTheTerminalBack(t *testing.T) {
	for _, c := range []struct {
		sig  syscall.Signal
		args []string
	}{{syscall.SIGTERM, []string{"top"}}, {syscall.SIGHUP, []string{"members", "--watch"}}} {
		p := apptest.StartOnTerminal(t, apptest.FakeSocket(t, "three"), "xterm", 80, 24, c.args...)
		p.Until(apptest.EnterScreen, "NAME")
		if err := p.Process.Signal(c.sig); err != nil {
			t.Fatal(err)
		}
		p.Ended(128 + int(c.sig))
	}
}

func TestControlCLeaves(t *testing.T) {
	p := apptest.StartOnTerminal(t, apptest.FakeSocket(t, "three"), "screen", 80, 24, "members", "--watch")
	p.Until("cluster lab", "4 members", "suspect")
	p.Control.WriteString("\x03")
	p.Ended(0)
}

func TestTopOutlivesTheNode(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	_, stop, err := fakenode.Start("three", socket)
	if err != nil {
		t.Fatal(err)
	}
	p := apptest.StartOnTerminal(t, socket, "xterm", 120, 24, "top", "--every", "100ms")
	p.Until("at a degraded")
	stop()
	p.Until("no answer")
	if _, stop, err = fakenode.Start("three", socket); err != nil {
		t.Fatal(err)
	}
	defer stop()
	p.Until("at a degraded")
	p.Control.WriteString("q")
	p.Ended(0)
}

// A serial console is one.
func TestATerminalThatKnowsNoSizeIsAskedAllTheSame(t *testing.T) {
	p := apptest.StartOnTerminal(t, apptest.FakeSocket(t, "three"), "vt220", 0, 0, "leave")
	p.Until("Go on? [y/N]")
	p.Control.WriteString("n\n")
	if code := p.Code(); code != 1 {
		t.Errorf("exit code %d after a no", code)
	}
}

func TestADumbTerminalGetsPlainPages(t *testing.T) {
	p := apptest.StartOnTerminal(t, apptest.FakeSocket(t, "three"), "dumb", 80, 24, "top", "--every", "100ms", "--count", "2")
	seen := p.Rest()
	if p.Code() != 0 || strings.Count(seen, "cluster lab at a") != 2 || strings.Contains(seen, "\x1b") {
		t.Errorf("exit %d, %q", p.Code(), seen)
	}
}
