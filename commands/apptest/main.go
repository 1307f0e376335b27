package apptest

import (
	"flag"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"hb/commands/fakenode"
)

// Main runs the tests, with the programs hb and withtips in PATH. If the test binary was started
// under the name hb, Main calls hb instead and exits with its result.
func Main(m *testing.M, hb func(version string, args []string) int) {
	if filepath.Base(os.Args[0]) != "hb" {
		catchIgnoredSignals()
		flag.Parse()
		if err := flag.Set("test.parallel", "4"); err != nil { // the tests mostly wait
			panic(err)
		}
	}
	testscript.Main(m, map[string]func(){
		"hb":       func() { os.Exit(hb("0.1.0", os.Args)) },
		"withtips": withTips,
	})
}

// catchIgnoredSignals catches SIGHUP and SIGINT if they are ignored, as under nohup. A child
// inherits an ignored signal, but gets the default action for one that its parent catches.
func catchIgnoredSignals() {
	for _, sig := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} {
		if signal.Ignored(sig) {
			signal.Notify(make(chan os.Signal, 1), sig)
		}
	}
}

// Program returns the path in HB_UNDER_TEST, whose file must be called hb, or else that of the
// test binary. scripts/test sets the variable to a build without the race detector, which would
// make each short process three times slower. [StartChild] and [StartOnTerminal] always run the
// test binary, so that the detector sees the code for signals, screens and streams.
func Program() string {
	if named := os.Getenv("HB_UNDER_TEST"); named != "" {
		return named
	}
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	return self
}

// WriteProgram writes an executable script. It keeps other tests from starting a process
// meanwhile: that would inherit the open file, and running it would fail with "text file busy".
func WriteProgram(path, text string) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, []byte(text), 0o700)
}

// FakeSocket starts a fake node in the given mode and returns its socket. The node stops when the
// test ends.
func FakeSocket(t *testing.T, mode string) string {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	_, stop, err := fakenode.Start(mode, socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return socket
}
