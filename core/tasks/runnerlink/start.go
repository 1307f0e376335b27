package runnerlink

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hb/core/linux"
	"hb/core/linux/systemd"
	"hb/core/wire"
)

// Options are the arguments of a runner process.
type Options struct {
	// DataDir is the data directory of its node.
	DataDir string
	// Linger is how long tasks go on without a daemon.
	Linger time.Duration
	// Build is the program's own version.
	Build string
	// Settings is what the function of that name returned in the node that started the process.
	Settings string
	// Untuned says that the Go runtime is to watch over this process as closely as over any.
	Untuned bool
	// TakeOver says that a runner process of another version runs, which is to keep its
	// attempts and leave all new ones to this one.
	TakeOver bool
}

// Word is the first argument of a runner process. The program must pass the others to runnerd.Main.
const Word = "runner"

// ReadyFD is the file descriptor on which a runner process reports that it is ready, or why it has failed.
const ReadyFD = 3

// Ready is what it writes there if it is ready.
const Ready = "ready\n"

// startTime is how long a runner process may take until it is ready. It first ends
// what an earlier one has left, which can take 10 seconds.
const startTime = 20 * time.Second

// Start starts a runner process of this program for a data directory, and waits
// until it is ready. Where systemd started this process, the other gets a scope of
// its own, and if that fails, a place beside this one.
func Start(o Options) error {
	args := []string{Word, "-data", o.DataDir, "-linger", o.Linger.String(), "-build", o.Build, "-settings", o.Settings}
	if o.Untuned {
		args = append(args, "-untuned")
	}
	if o.TakeOver {
		args = append(args, "-take-over")
	}
	if s := systemd.OwnScope(args); s != nil {
		path, argv := s.Wrap(executable(), args)
		if path, err := exec.LookPath(path); err == nil && start(path, argv) == nil {
			return nil
		}
	}
	return start(Self, append([]string{"hb"}, args...))
}

// start starts a program that becomes a runner process, and waits until it is ready.
func start(path string, argv []string) error {
	said, say, err := os.Pipe()
	if err != nil {
		return err
	}
	defer said.Close()
	cmd := exec.Command(path)
	cmd.Args = argv
	cmd.Dir = "/"
	cmd.Env = slices.DeleteFunc(os.Environ(), func(kv string) bool { return strings.HasPrefix(kv, "NOTIFY_SOCKET=") })
	cmd.ExtraFiles = []*os.File{say} // ReadyFD; the rest is /dev/null
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = punctual(cmd.Start)
	_ = say.Close() // the child has its own
	if err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // it only reaps the process
	if err = awaitReady(said); err != nil {
		_ = cmd.Process.Kill()
	}
	return err
}

// punctual calls start with the timer slack that this process began with, so that the new process
// and its tasks inherit that. The calling thread may have a larger one by now.
func punctual(start func() error) error {
	runtime.LockOSThread() // the slack is the thread's
	defer runtime.UnlockOSThread()
	linux.SetTimerSlack(linux.TimerSlack())
	return start()
}

// awaitReady returns why a runner process that was just started is not ready.
func awaitReady(said *os.File) error {
	if err := said.SetReadDeadline(time.Now().Add(startTime)); err != nil {
		return err
	}
	line, err := bufio.NewReader(said).ReadString('\n')
	switch {
	case line == Ready:
		return nil
	case line != "":
		return errors.New(strings.TrimSpace(line))
	case errors.Is(err, io.EOF):
		return errors.New("it ended at once")
	}
	return err
}

// firstLockName is LockName in a data directory of hb 0.1.
const firstLockName = "runner.lock"

// Been reports whether a data directory has ever had a runner process, as far as can
// be seen.
func Been(dataDir string) bool {
	for _, name := range []string{LockName, firstLockName} {
		if _, err := os.Stat(filepath.Join(dataDir, name)); !os.IsNotExist(err) {
			return true
		}
	}
	return false
}

// Absent reports whether an error of Dial means that there is no runner process.
func Absent(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && (errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOENT))
}

// Self is the path of this program.
const Self = "/proc/self/exe"

// executable returns a path of this program's own file. Its usual name shows in lists of
// processes, but may be another version's by now.
func executable() string {
	own := "/proc/" + strconv.Itoa(os.Getpid()) + "/exe"
	path, err := os.Executable()
	if err != nil {
		return own
	}
	a, errA := os.Stat(path)
	b, errB := os.Stat(own)
	if errA != nil || errB != nil || !os.SameFile(a, b) {
		return own
	}
	return path
}

// PlaceWord is the argument after Word by which the program puts the files of its
// working directory where they belong: BELOW TO OWNER MODE BACKUP.
const PlaceWord = "place"

// PlaceCommand returns the command that puts a task's files in place. It writes only below the
// given directory, whatever links others make in it.
func PlaceCommand(p *wire.Place, below string) []string {
	return []string{Self, Word, PlaceWord, below, p.To, p.Owner, strconv.FormatUint(uint64(p.Mode), 8), strconv.FormatBool(p.Backup)}
}
