package tasks

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hb/commands/tasks/taskopt"
	"hb/core/linux/proc"
)

// An inputOrigin says for whom hb's standard input was opened.
type inputOrigin int

const (
	// fromCaller is input that the calling program reads too, as a loop does.
	fromCaller inputOrigin = iota
	// fromRedirection is a file or pipe for hb alone.
	fromRedirection
	// fromSession is input for hb alone that stays open also if nobody has anything to send, as that of ssh does.
	fromSession
	// fromSocket is like fromSession, but from a local program, such as one of Node.js.
	fromSocket
)

var (
	shells = []string{"sh", "bash", "dash", "ash", "ksh", "mksh", "zsh", "fish", "csh", "tcsh"}
	// wrappers run one command, and leave their input to it. Under hb lock, hb itself does.
	wrappers = []string{"sudo", "doas", "su", "runuser", "timeout", "time", "flock", "hb"}
	// sessionServers give each remote command a pipe.
	sessionServers = []string{"sshd", "sshd-session", "dropbear", "tailscaled"}
)

// originOf returns the origin of hb's standard input.
func originOf(file *os.File, info os.FileInfo, o *taskopt.Options) inputOrigin {
	if info.Mode().IsRegular() {
		// A loop, or a shell that reads its script from there, has moved the offset.
		offset, err := file.Seek(0, io.SeekCurrent)
		if err == nil && offset == 0 {
			return fromRedirection
		}
		return fromCaller
	}
	caller := findCaller()
	held, err := os.Stat(fmt.Sprintf("/proc/%d/fd/0", caller.pid))
	shared := os.SameFile(info, held) || caller.name == "fish" && caller.hasReadEnd(info)
	switch {
	case shared && caller.hasHereDocumentFor(o):
		return fromRedirection
	case shared:
		return fromCaller
	case os.IsPermission(err) && slices.Contains(shells, caller.name):
		return caller.originFromOutside()
	case caller.name == "" || slices.Contains(sessionServers, caller.name):
		return fromSession // the first process of a container, and docker exec, have no visible parent
	case info.Mode()&os.ModeSocket != 0 && !slices.Contains(shells, caller.name):
		return fromSocket // ksh makes pipelines of sockets; other programs use them for sessions
	}
	return fromRedirection
}

// A process is an ancestor of hb.
type process struct {
	pid  int
	name string // empty if hb cannot see the process
	args []string
	stat proc.Stat
}

// processOf describes the process pid.
func processOf(pid int) process {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if len(line) == 0 {
		return process{pid: pid}
	}
	argv := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
	if filepath.Base(argv[0]) == "busybox" && len(argv) > 1 {
		argv = argv[1:]
	}
	program, _, _ := strings.Cut(argv[0], ":")              // sshd appends the user
	name := strings.TrimPrefix(filepath.Base(program), "-") // a login shell has the dash
	stat, _ := proc.StatOf(pid)
	return process{pid: pid, name: name, args: argv[1:], stat: stat}
}

// findCaller returns hb's nearest ancestor that is no wrapper.
func findCaller() process {
	p := processOf(os.Getppid())
	for p.isWrapper() {
		p = processOf(p.stat.Parent)
	}
	return p
}

// isWrapper reports whether p is a known wrapper, or a program like strace whose arguments end with those of hb.
func (p process) isWrapper() bool {
	if slices.Contains(wrappers, p.name) {
		return true
	}
	own := os.Args[1:]
	extra := len(p.args) - len(own)
	return extra > 0 && slices.Equal(p.args[extra:], own) && !slices.Contains(shells, p.name)
}

// descriptors returns the paths of p's open files in /proc.
func (p process) descriptors() []string {
	paths, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.pid))
	return paths
}

// hasReadEnd reports whether p can read from a pipe by any descriptor. fish does not move the input of a loop to 0.
func (p process) hasReadEnd(pipe os.FileInfo) bool {
	return slices.ContainsFunc(p.descriptors(), func(path string) bool {
		target, _ := os.Stat(path)
		link, err := os.Lstat(path) // its permissions are the descriptor's access mode
		return err == nil && link.Mode()&0o400 != 0 && os.SameFile(pipe, target)
	})
}

// hasHereDocumentFor reports whether p is a dash or ash whose script gives a here-document to a command like o.
// These shells redirect their own input while such a command runs, so only the script tells it from a loop.
func (p process) hasHereDocumentFor(o *taskopt.Options) bool {
	if !slices.Contains([]string{"sh", "dash", "ash"}, p.name) {
		return false
	}
	command := `(?i:\bhb\b).*\s` + strings.TrimPrefix(o.CommandName, "hb ") + `\s`
	if len(o.Command) > 0 {
		command += `|\s-- ` + regexp.QuoteMeta(o.Command[0]) + `\s`
	}
	callsHB, err := regexp.Compile(command)
	if err != nil { // the program's name is not UTF-8
		return false
	}
	harmless := regexp.MustCompile(`^\s*#|--(stdin|script|each)\b|(\bdone|[;&]\s*\})\s*$`)
	for line := range strings.Lines(strings.ReplaceAll(p.script(), "\\\n", "")) {
		before, _, found := strings.Cut(line, "<<")
		if found && callsHB.MatchString(before+" ") && !harmless.MatchString(before) {
			return true
		}
	}
	return false
}

// maxScript is how many bytes of each of a shell's scripts hb reads.
const maxScript = 1 << 20

// script returns the arguments of a dash or ash, which have the line for -c, and the scripts that it has open.
func (p process) script() string {
	var text strings.Builder
	text.WriteString(strings.Join(p.args, "\n"))
	for _, path := range p.descriptors() {
		link, err := os.Lstat(path)
		isShells := len(filepath.Base(path)) > 1 // a script can name only the descriptors below 10
		if err != nil || !isShells || link.Mode()&0o200 != 0 {
			continue
		}
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if file, err := os.Open(path); err == nil {
			text.WriteByte('\n')
			_, _ = io.CopyN(&text, file, maxScript) // most scripts are shorter
			_ = file.Close()
		}
	}
	return text.String()
}

// originFromOutside returns the origin of a pipe if the calling shell p is another user's, as under sudo -u.
// hb cannot see the descriptors of that shell, but only how its processes are related.
func (p process) originFromOutside() inputOrigin {
	parent := processOf(p.stat.Parent)
	isSubshell := parent.name == p.name && slices.Equal(parent.args, p.args) && parent.stat.Group == p.stat.Group
	// A shell at a prompt has no arguments either, but has given the terminal to the command.
	hasJobControl := p.stat.Foreground > 0 && p.stat.Foreground != p.stat.Group
	readsScript := (len(p.args) == 0 || p.args[0] == "-s") && !hasJobControl
	switch {
	case isSubshell, readsScript:
		return fromCaller
	case len(p.children()) > 1: // one of them writes to the pipe
		return fromRedirection
	}
	return fromSession
}

// children returns the process IDs of p's children.
func (p process) children() []string {
	list, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", p.pid))
	return strings.Fields(string(list))
}
