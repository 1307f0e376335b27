package live

import (
	"bytes"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"hb/commands/console"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// screen is a terminal in raw mode, on its alternate screen and without a cursor. It has no
// keys if the input is not a terminal.
type screen struct {
	out     *os.File
	in      int
	before  *term.State // of the input; nil: it is no terminal
	once    sync.Once
	keys    chan Key
	changed chan os.Signal // the size, or that the user is back
	ends    chan os.Signal // what ends the process
	shown   []string
	size    [2]int
}

// Escape sequences. A frame is one write, which terminals with mode 2026 show at once. Mode 7
// is off, so that a line that is too wide does not push the others down.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[H\x1b[2J"
	leaveScreen = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l"
	beginFrame  = "\x1b[?2026h"
	endFrame    = "\x1b[?2026l"
)

// usualWidth and usualHeight are used if the terminal reports no size, as on a serial line.
const usualWidth, usualHeight = 80, 24

// openScreen takes the terminal over until close.
func openScreen(c *console.Console, out *os.File) *screen {
	s := &screen{out: out, in: -1, keys: make(chan Key, 16), changed: make(chan os.Signal, 1), ends: make(chan os.Signal, 1)}
	if in, is := c.Stdin.(*os.File); is && term.IsTerminal(int(in.Fd())) {
		s.in = int(in.Fd())
		go s.readKeys(in)
	}
	signal.Notify(s.changed, syscall.SIGWINCH, syscall.SIGCONT)
	console.Notify(s.ends, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	s.enter()
	return s
}

func (s *screen) enter() {
	if s.in >= 0 {
		if before, err := term.MakeRaw(s.in); err == nil {
			s.before = before
		}
	}
	_, _ = s.out.WriteString(enterScreen) // the next draw fails too
	s.shown = nil
}

// leave restores the terminal. It fails only if the terminal is gone.
func (s *screen) leave() {
	_, _ = s.out.WriteString(leaveScreen)
	if s.before != nil {
		_ = term.Restore(s.in, s.before)
	}
}

// close restores the terminal.
func (s *screen) close() {
	s.once.Do(func() {
		signal.Stop(s.changed)
		signal.Stop(s.ends)
		s.leave()
	})
}

// guard restores the terminal before a panic ends the process.
func (s *screen) guard() {
	if r := recover(); r != nil {
		s.close()
		panic(r)
	}
}

// stopTime is how long the kernel may take to stop the process. It does not stop an orphaned
// process group at all.
const stopTime = 200 * time.Millisecond

// suspend stops the process as ^Z does, and returns when it continues.
func (s *screen) suspend() {
	s.leave()
	_ = unix.Kill(0, syscall.SIGTSTP) // the whole job, as the terminal would
	select {
	case <-s.changed: // SIGCONT
	case <-time.After(stopTime):
	}
	s.enter()
}

// measure returns the terminal's size. If that has changed, the next frame is drawn in full.
func (s *screen) measure() (width, height int) {
	width, height, err := term.GetSize(int(s.out.Fd()))
	if err != nil || width <= 0 || height <= 0 {
		width, height = usualWidth, usualHeight
	}
	if size := [2]int{width, height}; size != s.size {
		s.size, s.shown = size, nil
	}
	return width, height
}

// draw writes the lines that have changed.
func (s *screen) draw(lines []string) error {
	b := frame(s.shown, lines)
	s.shown = lines
	if len(b) == 0 {
		return nil
	}
	_, err := s.out.Write(b)
	return err
}

// frame returns the bytes that turn the screen shown into lines; nil means an unknown screen.
// Each line is cleared before it is written, because after a full-width line the cursor is
// still on its last character.
func frame(shown, lines []string) []byte {
	var b bytes.Buffer
	if shown == nil {
		b.WriteString("\x1b[H\x1b[2J")
	}
	for i, line := range lines {
		if i < len(shown) && shown[i] == line {
			continue
		}
		b.WriteString("\x1b[" + strconv.Itoa(i+1) + ";1H\x1b[2K" + line + "\x1b[0m")
	}
	if len(lines) < len(shown) {
		b.WriteString("\x1b[" + strconv.Itoa(len(lines)+1) + ";1H\x1b[J")
	}
	if b.Len() == 0 {
		return nil
	}
	return append(append([]byte(beginFrame), b.Bytes()...), endFrame...)
}

// Key is a character, or one of the constants below.
type Key rune

// The keys that send escape sequences.
const (
	KeyUp Key = -1 - iota
	KeyDown
	KeyPageUp
	KeyPageDown
	KeyHome
	KeyEnd
	KeyEscape
)

const ctrlC, ctrlL, ctrlZ = Key(3), Key(12), Key(26)

// readKeys reads until the process ends.
func (s *screen) readKeys(in *os.File) {
	defer s.guard()
	var buffer [64]byte
	for {
		n, err := in.Read(buffer[:])
		if err != nil {
			return
		}
		for _, k := range decodeKeys(buffer[:n]) {
			s.keys <- k
		}
	}
}

// decodeKeys splits the bytes of one read into keys. Terminals send the bytes of a key
// together.
func decodeKeys(b []byte) (keys []Key) {
	for len(b) > 0 {
		k, n := decodeKey(b)
		if k != 0 {
			keys = append(keys, k)
		}
		b = b[n:]
	}
	return keys
}

// decodeKey returns the first key in b and its length. It returns 0 for a key that is not
// used.
func decodeKey(b []byte) (k Key, n int) {
	if b[0] != 0x1b {
		return Key(b[0]), 1
	}
	if len(b) < 3 || b[1] != '[' && b[1] != 'O' {
		return KeyEscape, 1
	}
	for n = 2; n < len(b) && (b[n] < 0x40 || b[n] > 0x7e); n++ {
	}
	n = min(n+1, len(b))
	switch string(b[2:n]) {
	case "A":
		return KeyUp, n
	case "B":
		return KeyDown, n
	case "H", "1~":
		return KeyHome, n
	case "F", "4~":
		return KeyEnd, n
	case "5~":
		return KeyPageUp, n
	case "6~":
		return KeyPageDown, n
	}
	return 0, n
}

// Move returns the row that k selects, starting from row. -1 means that none is selected.
func Move(k Key, row, rows int) int {
	const page = 10
	switch k {
	case 'j', KeyDown:
		row++
	case 'k', KeyUp:
		row--
	case KeyPageDown, ' ':
		row += page
	case KeyPageUp:
		row -= page
	case 'g', KeyHome:
		row = 0
	case 'G', KeyEnd:
		row = rows - 1
	case KeyEscape:
		return -1
	default:
		return row
	}
	return max(0, min(row, rows-1))
}
