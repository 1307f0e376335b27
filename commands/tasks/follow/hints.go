package follow

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/linux/proc/program"
	"hb/core/text/shellwords"
)

// asRootHint is the hint for a command that lacks root's rights.
const asRootHint = "the command does not run as root; an administrator can add --user root"

// fromRoot reports whether root has submitted a task. The key run_as does not apply to it.
func fromRoot(t *api.Task) bool { return t.By != nil && strings.HasPrefix(*t.By, "root@") }

// closedDirHint returns the hint for a command without --user that may not enter its directory.
func closedDirHint(t *api.Task) string {
	if fromRoot(t) {
		return asRootHint
	}
	return "run_as in the members' hb.toml chooses that user"
}

// startHint returns the hint for a task whose command could not start, or "". Most hints help only
// if the command was not found, and not with a missing interpreter, user, directory or permission.
func startHint(t *api.Task) string {
	switch {
	case program.IsClosedDirectory(*t.Result.Error) && t.User == "" && !t.Exec && len(t.Argv) > 0:
		return closedDirHint(t)
	case !program.IsNotFound(*t.Result.Error):
		return ""
	}
	return cmp.Or(fileHint(t), render.ShellHint(t.Argv))
}

// fileHint returns the hint for a command that was not found although it is a local file, or "".
func fileHint(t *api.Task) string {
	hint := LocalFileHint(t.Argv)
	switch {
	case hint == "" || t.Files == nil:
		return hint
	case strings.Contains(t.Argv[0], "/"):
		return ""
	}
	return "a file that was sent is not on the PATH; name it as " + shellwords.Quote("./"+t.Argv[0])
}

// listStartHint returns the hint for a list whose command cannot start for a reason that a retry would
// keep. Otherwise it returns "". notFound says that the command of some line does not exist, and
// noneRan that no line's command could start.
func listStartHint(t *api.Task, notFound, noneRan bool) string {
	file := fileHint(t)
	switch hint := render.ListShellHint(t.Argv); {
	case len(t.Argv) == 0:
	case notFound && noneRan && file != "":
		return file
	case notFound && hint != "":
		return hint
	case notFound && noneRan && slices.Equal(t.Argv, []string{"{}"}):
		return "each line names one program; if the lines are for a shell: sh -c 'eval \"$1\"' sh {}"
	case noneRan && t.Files != nil && strings.HasPrefix(t.Argv[0], "./"):
		return "a retry would get the same files; once " + shellwords.Quote(t.Argv[0]) + " is among them and can run, submit the list again"
	}
	return ""
}

// LocalFileHint says how to send a command that is a local file, as users of sbatch and at
// expect. Otherwise it returns "".
func LocalFileHint(argv []string) string {
	if len(argv) == 0 || slices.Contains(argv, api.ScriptPath) { // the shell of --script is not the user's
		return ""
	}
	info, err := os.Stat(argv[0])
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	file := shellwords.Quote(argv[0])
	if isScript(argv[0]) {
		args := ""
		if len(argv) > 1 {
			args = " -- " + shellwords.Join(argv[1:]...)
		}
		return "to run this machine's " + file + " there: --script " + file + args
	}
	first := ""
	if info.Mode()&0o111 == 0 {
		first = "chmod +x " + file + ", and then "
	}
	return "to run this machine's " + file + " there: " + first + "--send " + file + " -- ./" + shellwords.Join(append([]string{SentName(argv[0])}, argv[1:]...)...)
}

// SentName returns the name that a sent file has in the task's directory: its relative path if
// it is below the current directory, and otherwise its last element.
func SentName(file string) string {
	if last := BaseName(file); last == "." || !filepath.IsLocal(file) {
		return last
	}
	return filepath.Clean(file)
}

// BaseName returns the last element of a path. It returns ".", which stands for the contents
// of a directory, for "." and "..".
func BaseName(file string) string {
	if last := filepath.Base(file); last != ".." {
		return last
	}
	return "."
}

// isScript reports whether a file is readable and not a compiled program.
func isScript(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	magic, err := io.ReadAll(io.LimitReader(f, 4))
	return err == nil && string(magic) != "\x7fELF"
}
