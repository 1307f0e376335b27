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
	pid, _ := outermostWrapper()
	job, _ := proc.StatOf(pid)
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
func outermostWrapper() (pid int, wrappers []string) {
	pid = os.Getpid()
	for {
		job, _ := proc.StatOf(pid)
		name, _ := commandOf(job.Parent)
		if !slices.Contains([]string{"sudo", "doas", "timeout", "time"}, name) {
			return pid, wrappers
		}
		wrappers = append(wrappers, name)
		pid = job.Parent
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
	if in == nil || !redirectedAtPrompt() || isExhausted(in) {
		return nil
	}
	return call.Usagef("nothing was run, because the command would not get hb's standard input").WithHint("to pass the input on, add --stdin")
}

// redirectedAtPrompt reports whether hb or sudo hb was typed at the prompt of a shell, which has redirected
// the input for this command alone. In a loop like "while read", the shell has that input itself.
//
// Only bash and zsh record which program they have started. Under other shells, hb could be a script that
// has ended in exec.
func redirectedAtPrompt() bool {
	pid, wrappers := outermostWrapper()
	if slices.ContainsFunc(wrappers, func(name string) bool { return name != "sudo" }) {
		return false
	}
	sudoProgram, _, _ := strings.Cut(os.Getenv("SUDO_COMMAND"), " ")
	if len(wrappers) > 0 && !runsProgram(os.Getpid(), sudoProgram) {
		return false
	}
	job, _ := proc.StatOf(pid)
	shell, _ := proc.StatOf(job.Parent)
	hasJobControl := shell.Group != job.Group
	if !hasJobControl || !readsTerminal(job.Parent) {
		return false
	}
	return runsProgram(pid, startedProgram(pid))
}

// readsTerminal reports whether a process is a bash or zsh that takes its commands from a terminal.
func readsTerminal(pid int) bool {
	name, args := commandOf(pid)
	if runsScript(args) || !isTerminalOf(pid, 0) {
		return false
	}
	return name == "bash" || name == "zsh" && !sourcesScript(pid)
}

// sourcesScript reports whether a zsh has a script open. Bash closes a script before it runs it.
func sourcesScript(pid int) bool {
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/??", pid)) // those from 10 on are the shell's own
	return slices.ContainsFunc(descriptors, func(fd string) bool {
		path, _ := os.Readlink(fd)
		if filepath.Ext(path) == ".zwc" { // compiled functions stay open
			return false
		}
		info, err := os.Stat(path)
		return err == nil && info.Mode().IsRegular()
	})
}

// startedProgram returns the path of the program that a shell has started as the process pid, or "".
// The shell passes it in the variable _.
func startedProgram(pid int) string {
	environment, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	for variable := range strings.SplitSeq(string(environment), "\x00") {
		if path, ok := strings.CutPrefix(variable, "_="); ok {
			return path
		}
	}
	return ""
}

// runsProgram reports whether a process executes the file at path.
func runsProgram(pid int, path string) bool {
	running, _ := os.Stat(fmt.Sprintf("/proc/%d/exe", pid))
	named, _ := os.Stat(path)
	return os.SameFile(running, named) // false if either is missing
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
