package follow

import (
	"cmp"
	"os/exec"
	"slices"
	"strings"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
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
	return `the task runs as you, except on workers and on members whose hb.toml has run_as = "shared"`
}

// startHint returns the hint for a task whose command could not start, or "". Most hints help only
// if the command was not found, and not with a missing interpreter, user, directory or permission.
// job is nil if the task was submitted earlier.
func startHint(t *api.Task, job *client.Job) string {
	switch {
	case program.IsClosedDirectory(*t.Result.Error) && t.User == "" && !t.Exec && len(t.Argv) > 0:
		return closedDirHint(t)
	case !program.IsNotFound(*t.Result.Error):
		return ""
	}
	return cmp.Or(fileHint(t, job), withUnsentProgram(render.ShellHint(t.Argv), t), pathHint(t))
}

// pathHint returns the hint for a command that is not on the task's PATH, or "".
func pathHint(t *api.Task) string {
	if len(t.Argv) == 0 || strings.Contains(t.Argv[0], "/") || t.Here {
		return ""
	}
	if strings.ContainsAny(t.Argv[0], " \t") {
		return "hb took " + shellwords.Quote(t.Argv[0]) + " for the name of a program, so leave out its quotes"
	}
	path, err := exec.LookPath(t.Argv[0])
	if err != nil {
		return "if the program is installed outside of the task's PATH, as in /snap/bin, give its full path"
	}
	return "a task does not get your PATH, so try the full path: " + shellwords.Quote(path)
}

// listStartHint returns the hint for a list whose command cannot start for a reason that a retry would
// keep. Otherwise it returns "". notFound says that the command of some line does not exist, and
// noneRan that no line's command could start.
func listStartHint(t *api.Task, job *client.Job, notFound, noneRan bool) string {
	file := fileHint(t, job)
	switch hint := render.ListShellHint(t.Argv, client.ColumnsOf(t)); {
	case len(t.Argv) == 0:
	case notFound && noneRan && file != "":
		return file
	case notFound && hint != "":
		return withUnsentProgram(hint, t)
	case notFound && noneRan && slices.Equal(t.Argv, []string{"{}"}):
		return "each line names one program; if the lines are for a shell: sh -c 'eval \"$1\"' sh {}"
	case noneRan && t.Files != nil && strings.HasPrefix(t.Argv[0], "./"):
		return "a retry would get the same files; once " + shellwords.Quote(t.Argv[0]) + " is among them and can run, submit the list again"
	}
	return ""
}
