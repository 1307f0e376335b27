package tasks

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"hb/commands/call"
	"hb/commands/tasks/taskopt"
	"hb/core/linux/proc"
)

// writerPatience is how long a pipeline may take to show that it has no data for hb.
const writerPatience = time.Second

// unusedInput returns hb's standard input if it is a file, pipe or socket that no option reads.
// Otherwise it returns nil.
func unusedInput(c *call.Call, o *taskopt.Options) *os.File {
	in, ok := c.App.Reader.(*os.File)
	if !ok || o.Stdin {
		return nil
	}
	info, err := in.Stat()
	if err != nil || info.Mode()&(os.ModeDevice|os.ModeDir) != 0 {
		return nil
	}
	for _, path := range []string{o.Each, o.Script} {
		other, _ := os.Stat(path) // it may be /dev/stdin
		if path == "-" || os.SameFile(info, other) {
			return nil
		}
	}
	return in
}

// holdsData reports whether a read would return data now. It consumes none.
func holdsData(in *os.File) bool {
	if offset, err := in.Seek(0, io.SeekCurrent); err == nil {
		n, _ := in.ReadAt(make([]byte, 1), offset)
		return n > 0
	}
	waiting, err := unix.IoctlGetInt(int(in.Fd()), unix.TIOCINQ)
	return err == nil && waiting > 0
}

// isExhausted reports whether the input reaches its end within writerPatience, without any data.
func isExhausted(in *os.File) bool {
	for {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(in.Fd()), Events: unix.POLLIN}}, int(writerPatience.Milliseconds()))
		if err != unix.EINTR {
			return ready > 0 && !holdsData(in)
		}
	}
}

// warnOfUnreadInput warns if stdin holds data that the task does not get, and reports whether it has.
func warnOfUnreadInput(c *call.Call, o *taskopt.Options) bool {
	in := unusedInput(c, o)
	if in == nil {
		return false
	}
	if !holdsData(in) && !awaitsWriter(in) {
		return false
	}
	c.Console().Notef("hb: the task does not get the data on hb's standard input\n%s", inputHints)
	return true
}

// awaitsWriter reports whether a shell has made a pipe for hb alone, whose writer may still send data.
// An idle pipe that a whole script has inherited, as from sshd, does not count.
func awaitsWriter(in *os.File) bool {
	job, _ := outermostWrapper()
	if name, _ := commandOf(job.Parent); !slices.Contains(shells, name) {
		return false
	}
	inherited, err := os.Stat(fmt.Sprintf("/proc/%d/fd/0", job.Parent))
	if err != nil {
		return false
	}
	own, err := in.Stat()
	return err == nil && !os.SameFile(own, inherited) && !isExhausted(in)
}

var shells = []string{"bash", "zsh", "sh", "dash", "ash", "ksh"}

// outermostWrapper returns hb's process, or that of a program like sudo which waits for it. It also
// returns the names of all such programs.
func outermostWrapper() (job proc.Stat, wrappers []string) {
	job, _ = proc.StatOf(os.Getpid())
	for {
		name, _ := commandOf(job.Parent)
		if !slices.Contains([]string{"sudo", "doas", "timeout", "time"}, name) {
			return job, wrappers
		}
		wrappers = append(wrappers, name)
		job, _ = proc.StatOf(job.Parent)
	}
}

const inputHints = "hint: to pass the data on, add --stdin\nhint: to run the command without it, add </dev/null"

// refuseTypedInput returns an error if a person has given hb exec input that the command would not get.
// A command like tee would then empty a file on all machines, before anybody could read a warning.
func refuseTypedInput(c *call.Call, o *taskopt.Options) error {
	if !o.Exec {
		return nil
	}
	in := unusedInput(c, o)
	if in == nil || !redirectedAtPrompt(in) || isExhausted(in) {
		return nil
	}
	return call.Usagef("nothing was run, because the command would not get hb's standard input").WithHint("to pass the input on, add --stdin")
}

// redirectedAtPrompt reports whether an interactive shell has started hb, and has redirected the input in
// for this command alone. In a loop like "while read", the shell has that input itself.
func redirectedAtPrompt(in *os.File) bool {
	job, wrappers := outermostWrapper()
	name, args := commandOf(job.Parent)
	shell, _ := proc.StatOf(job.Parent)
	hasJobControl := shell.Group != job.Group
	if !hasJobControl || runsScript(args) {
		return false
	}
	switch name {
	case "bash", "zsh":
		return isTerminalOf(job.Parent, 0) && !replacesScript(wrappers)
	case "sh", "dash", "ash", "ksh":
		// These redirect their own input even for one command. A loop would have read some of the file.
		offset, err := in.Seek(0, io.SeekCurrent)
		unread := err == nil && offset == 0
		return isTerminalOf(job.Parent, 0) || unread && isTerminalOf(job.Parent, 2)
	}
	return false
}

// replacesScript reports whether the command typed in bash or zsh was a script that has become hb by exec.
func replacesScript(wrappers []string) bool {
	typed := os.Getenv("_") // these shells set it to the program that they start, and the exec of bash removes it
	switch {
	case slices.Contains(wrappers, "doas"): // it leaves no trace of the command
		return false
	case slices.Contains(wrappers, "sudo"):
		typed, _, _ = strings.Cut(os.Getenv("SUDO_COMMAND"), " ")
	}
	if typed == "" || slices.Contains(shells, filepath.Base(typed)) {
		return true
	}
	f, err := os.Open(typed)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	start, _ := io.ReadAll(io.LimitReader(f, 2))
	return string(start) == "#!"
}

// commandOf returns the name and arguments of a process. The name is "." if the process is unknown.
func commandOf(pid int) (name string, args []string) {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	argv := strings.Split(strings.TrimRight(string(line), "\x00"), "\x00")
	return strings.TrimPrefix(filepath.Base(argv[0]), "-"), argv[1:] // a login shell has the dash
}

// runsScript reports whether the arguments of a shell include a script, or the line for -c.
func runsScript(args []string) bool {
	for i, arg := range args {
		isValue := i > 0 && slices.Contains([]string{"--rcfile", "--init-file", "-o", "-O"}, args[i-1])
		if !isValue && !strings.HasPrefix(arg, "-") {
			return true
		}
	}
	return false
}

// isTerminalOf reports whether a descriptor of another process is a terminal.
func isTerminalOf(pid, fd int) bool {
	path, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, fd))
	return strings.HasPrefix(path, "/dev/pts/") || strings.HasPrefix(path, "/dev/tty") || path == "/dev/console"
}
