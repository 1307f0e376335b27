package apptest

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A program writes these sequences when it takes over the screen, and when it restores it.
const (
	EnterScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[H\x1b[2J"
	leaveScreen = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l"
)

// A Terminal is a process on a pseudo-terminal of its own.
type Terminal struct {
	*Child
	Control *os.File // the master side: the process reads what is written to it
	Seen    string   // the output that Until has read and not yet returned

	t      *testing.T
	pieces chan string  // the output; closed at its end
	before unix.Termios // the mode before the process started
}

// StartOnTerminal starts hb on a terminal, as a client of the node at socket. kind is the value
// of TERM.
func StartOnTerminal(t *testing.T, socket, kind string, width, height uint16, args ...string) *Terminal {
	t.Helper()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return StartProgram(t, binary, socket, kind, width, height, args...)
}

// StartProgram is like [StartOnTerminal], but runs the given build of hb.
func StartProgram(t *testing.T, binary, socket, kind string, width, height uint16, args ...string) *Terminal {
	t.Helper()
	cmd := exec.Command(binary, args...)
	cmd.Args[0] = "hb"
	cmd.Env = append(os.Environ(), "HB_SOCKET="+socket, "TERM="+kind, "LC_ALL=C.UTF-8", "NO_COLOR=1")
	return OnTerminal(t, width, height, cmd)
}

// OnTerminal starts cmd with a new controlling terminal, and kills it when the test ends. It skips
// the test if the machine has no terminals.
func OnTerminal(t *testing.T, width, height uint16, cmd *exec.Cmd) *Terminal {
	t.Helper()
	control, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("SKIPPED: no terminals here, so what draws on one is NOT tested in this run: %v", err)
	}
	t.Cleanup(func() { _ = control.Close() }) // the test may have closed it
	p := &Terminal{Child: &Child{Cmd: cmd}, Control: control, t: t, pieces: make(chan string, 1000)}
	device := p.openDevice()
	defer device.Close()
	p.Resize(width, height)
	p.before = p.termios()
	p.Stdin = device
	p.Stdout = device
	p.Stderr = device
	p.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Process.Kill() }) // it may have ended
	go p.read()
	return p
}

// openDevice unlocks and opens the side of the terminal that the process uses.
func (p *Terminal) openDevice() *os.File {
	p.t.Helper()
	p.Ioctl(func(fd int) error { return unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0) })
	var n int
	p.Ioctl(func(fd int) (err error) {
		n, err = unix.IoctlGetInt(fd, unix.TIOCGPTN)
		return err
	})
	device, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		p.t.Fatal(err)
	}
	return device
}

// read sends the output to p.pieces until the terminal is closed.
func (p *Terminal) read() {
	defer close(p.pieces)
	var b [64 << 10]byte
	for {
		n, err := p.Control.Read(b[:])
		if err != nil { // Linux can report the hangup ahead of output that was written just before it
			n, err = p.Control.Read(b[:])
		}
		if err != nil {
			return
		}
		p.pieces <- string(b[:n])
	}
}

// Resize sets the size of the terminal, in columns and rows.
func (p *Terminal) Resize(width, height uint16) {
	p.Ioctl(func(fd int) error {
		return unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Col: width, Row: height})
	})
}

// termios returns the mode of the terminal.
func (p *Terminal) termios() unix.Termios {
	var mode *unix.Termios
	p.Ioctl(func(fd int) (err error) {
		mode, err = unix.IoctlGetTermios(fd, unix.TCGETS)
		return err
	})
	return *mode
}

// Ioctl calls do with the descriptor of p.Control, and fails the test on an error. It avoids
// File.Fd, after which the file could not be closed during a read.
func (p *Terminal) Ioctl(do func(fd int) error) {
	p.t.Helper()
	raw, err := p.Control.SyscallConn()
	if err != nil {
		p.t.Fatal(err)
	}
	var doErr error
	err = raw.Control(func(fd uintptr) { doErr = do(int(fd)) })
	if err != nil || doErr != nil {
		p.t.Fatal(err, doErr)
	}
}

// Press types keys on the terminal.
func (p *Terminal) Press(keys string) {
	p.t.Helper()
	if _, err := p.Control.WriteString(keys); err != nil {
		p.t.Fatal(err)
	}
}

// Until waits until the output since the last call contains all words, and returns that output.
// It fails the test if the output ends first, or after two minutes.
func (p *Terminal) Until(words ...string) string {
	p.t.Helper()
	limit := time.After(2 * time.Minute)
	missing := func(word string) bool { return !strings.Contains(p.Seen, word) }
	for slices.ContainsFunc(words, missing) {
		select {
		case piece, ok := <-p.pieces:
			if !ok {
				p.t.Fatalf("it ended; %q was not all shown in %q", words, p.Seen)
			}
			p.Seen += piece
		case <-limit:
			p.t.Fatalf("%q was not all shown in %q", words, p.Seen)
		}
	}
	seen := p.Seen
	p.Seen = ""
	return seen
}

// Rest waits for the end of the output, and returns what Until has not read.
func (p *Terminal) Rest() string {
	var rest strings.Builder
	for piece := range p.pieces {
		rest.WriteString(piece)
	}
	return rest.String()
}

// Ended checks that the process restores the screen and the terminal's mode, and exits with code.
func (p *Terminal) Ended(code int) {
	p.t.Helper()
	p.Until(leaveScreen)
	if got := p.Code(); got != code {
		p.t.Errorf("exit code %d, want %d", got, code)
	}
	after := p.termios()
	sameMode := after.Lflag == p.before.Lflag && after.Oflag == p.before.Oflag && after.Iflag == p.before.Iflag
	if !sameMode {
		p.t.Errorf("the terminal was left in another mode: %+v, was %+v", after, p.before)
	}
}
