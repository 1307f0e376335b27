package commands

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/commands/console"
)

// What a program writes when it takes the terminal over, and when it gives it back.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[H\x1b[2J"
	leaveScreen = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l"
)

// pty is an hb process on a terminal of its own.
type pty struct {
	*child
	t       *testing.T
	control *os.File
	pieces  chan string
	seen    string
	before  unix.Termios
}

// startOnTerminal runs hb on a terminal of a size.
func startOnTerminal(t *testing.T, socket, kind string, width, height uint16, args ...string) *pty {
	t.Helper()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return startProgram(t, binary, socket, kind, width, height, args...)
}

// startProgram is startOnTerminal with a given build of hb.
func startProgram(t *testing.T, binary, socket, kind string, width, height uint16, args ...string) *pty {
	t.Helper()
	cmd := exec.Command(binary, args...)
	cmd.Args[0], cmd.Env = "hb", append(os.Environ(), "HB_SOCKET="+socket, "TERM="+kind, "LC_ALL=C.UTF-8", "NO_COLOR=1")
	return onTerminal(t, width, height, cmd)
}

// onTerminal starts a program as the first of a session on a terminal.
func onTerminal(t *testing.T, width, height uint16, cmd *exec.Cmd) *pty {
	t.Helper()
	control, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("SKIPPED: no terminals here, so what draws on one is NOT tested in this run: %v", err)
	}
	t.Cleanup(func() { control.Close() })
	p := &pty{t: t, control: control, pieces: make(chan string, 1000)}
	var n int
	p.ask(func(fd int) error { return unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0) })
	p.ask(func(fd int) (err error) {
		n, err = unix.IoctlGetInt(fd, unix.TIOCGPTN)
		return err
	})
	terminal, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	p.resize(width, height)
	p.before = p.termios()
	p.child = &child{Cmd: cmd}
	p.Stdin, p.Stdout, p.Stderr = terminal, terminal, terminal
	p.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	terminal.Close()
	t.Cleanup(func() { p.Process.Kill() })
	go func() {
		defer close(p.pieces)
		var b [64 << 10]byte
		for {
			n, err := control.Read(b[:])
			if err != nil {
				return
			}
			p.pieces <- string(b[:n])
		}
	}()
	return p
}

func (p *pty) resize(width, height uint16) {
	p.ask(func(fd int) error {
		return unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Col: width, Row: height})
	})
}

func (p *pty) termios() unix.Termios {
	var t *unix.Termios
	p.ask(func(fd int) (err error) {
		t, err = unix.IoctlGetTermios(fd, unix.TCGETS)
		return err
	})
	return *t
}

// ask does something with the terminal's descriptor, which File.Fd would make one that
// cannot be closed while it is read.
func (p *pty) ask(do func(fd int) error) {
	p.t.Helper()
	raw, err := p.control.SyscallConn()
	if err != nil {
		p.t.Fatal(err)
	}
	if failed := raw.Control(func(fd uintptr) { err = do(int(fd)) }); failed != nil || err != nil {
		p.t.Fatal(failed, err)
	}
}

// until waits until all of the words have been shown since the last time.
func (p *pty) until(words ...string) string {
	p.t.Helper()
	limit := time.After(2 * time.Minute)
	for {
		if !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(p.seen, w) }) {
			seen := p.seen
			p.seen = ""
			return seen
		}
		select {
		case piece, ok := <-p.pieces:
			if !ok {
				p.t.Fatalf("it ended; %q was not all shown in %q", words, p.seen)
			}
			p.seen += piece
		case <-limit:
			p.t.Fatalf("%q was not all shown in %q", words, p.seen)
		}
	}
}

// ended wants the process to end with a code, and the terminal as it was.
func (p *pty) ended(code int) {
	p.t.Helper()
	p.until(leaveScreen)
	if got := p.code(); got != code {
		p.t.Errorf("exit code %d, want %d", got, code)
	}
	if after := p.termios(); after.Lflag != p.before.Lflag || after.Oflag != p.before.Oflag || after.Iflag != p.before.Iflag {
		p.t.Errorf("the terminal was left in another mode: %+v, was %+v", after, p.before)
	}
}

func fakeSocket(t *testing.T) string {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	_, stop, err := startFake("three", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return socket
}

func TestTopDrawsResizesAndGivesTheTerminalBack(t *testing.T) {
	p := startOnTerminal(t, fakeSocket(t), "xterm", 100, 30, "top", "--every", "100ms")
	p.until(enterScreen, "cluster lab at a degraded", "NAME", "TAGS", "q leave")
	p.control.WriteString("j")
	p.until(">a", "0000000000000001")
	p.control.WriteString("?")
	p.until("any key goes back")
	p.control.WriteString("x")
	p.until("NAME")
	p.resize(20, 8)
	if seen := p.until("\x1b[2J", "NAME  STATUS"); strings.Contains(seen, "TAGS") {
		t.Errorf("at 20 columns it still shows %q", seen)
	}
	p.control.WriteString("s\x1b[Bq")
	p.ended(0)
}

func TestASignalGivesTheTerminalBack(t *testing.T) {
	for _, c := range []struct {
		sig  syscall.Signal
		args []string
	}{{syscall.SIGTERM, []string{"top"}}, {syscall.SIGHUP, []string{"members", "--watch"}}} {
		p := startOnTerminal(t, fakeSocket(t), "xterm", 80, 24, c.args...)
		p.until(enterScreen, "NAME")
		if err := p.Process.Signal(c.sig); err != nil {
			t.Fatal(err)
		}
		p.ended(128 + int(c.sig))
	}
}

func TestControlCLeaves(t *testing.T) {
	p := startOnTerminal(t, fakeSocket(t), "screen", 80, 24, "members", "--watch")
	p.until("cluster lab", "4 members", "suspect")
	p.control.WriteString("\x03")
	p.ended(0)
}

func TestTopOutlivesTheNode(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	_, stop, err := startFake("three", socket)
	if err != nil {
		t.Fatal(err)
	}
	p := startOnTerminal(t, socket, "xterm", 120, 24, "top", "--every", "100ms")
	p.until("at a degraded")
	stop()
	p.until("no answer")
	if _, stop, err = startFake("three", socket); err != nil {
		t.Fatal(err)
	}
	defer stop()
	p.until("at a degraded")
	p.control.WriteString("q")
	p.ended(0)
}

// A serial console is one.
func TestATerminalThatKnowsNoSizeIsAskedAllTheSame(t *testing.T) {
	p := startOnTerminal(t, fakeSocket(t), "vt220", 0, 0, "leave")
	p.until("Go on? [y/N]")
	p.control.WriteString("n\n")
	if code := p.code(); code != 1 {
		t.Errorf("exit code %d after a no", code)
	}
}

func TestADumbTerminalGetsPlainPages(t *testing.T) {
	p := startOnTerminal(t, fakeSocket(t), "dumb", 80, 24, "top", "--every", "100ms", "--count", "2")
	seen := ""
	for piece := range p.pieces {
		seen += piece
	}
	if p.code() != 0 || strings.Count(seen, "cluster lab at a") != 2 || strings.Contains(seen, "\x1b") {
		t.Errorf("exit %d, %q", p.code(), seen)
	}
}

func TestWhatIsCutIsMarkedAsTheLocaleCanShow(t *testing.T) {
	for locale, want := range map[string]string{"C": "ab~", "de_DE.utf8": "ab…"} {
		t.Setenv("LC_ALL", locale)
		if got := console.ForLocale([]string{"ab…"}); got[0] != want {
			t.Errorf("%s: %q", locale, got)
		}
	}
}
