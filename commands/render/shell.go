package render

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"hb/core/items"
	"hb/core/text/shellwords"
)

// Prefixes of the hints. They say where the command belongs, because at a prompt it would run on
// the user's own machine.
const (
	needsShell = "give hb this command instead, to run it in a shell: "
	needsEnv   = "give hb this command instead, because a variable needs env: "
)

// ShellHint suggests a shell if only a shell can run a command, and env if the command begins
// with a variable. Otherwise it returns "".
func ShellHint(argv []string) string {
	env, command := cutAssignments(argv)
	switch code := shellCode(command); {
	case code != "":
		return needsShell + shellwords.Join(append(env, shellFor(code), "-c", code)...)
	case len(argv) > 1 && argv[0] == "-c": // as with flock(1)
		return needsShell + "sh " + shellwords.Join(argv...)
	case len(env) > 0 && !isAssignment(command[0]):
		return needsEnv + shellwords.Join(append(env, command...)...)
	}
	return ""
}

// endsCommand matches shell code after which a further word would not be an argument.
var endsCommand = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`([;&|)\n]|[;&\n]\s*(done|fi|esac|\}))\s*$`)
})

// ListShellHint is ShellHint for the command of a list, which GNU parallel would give to a shell.
// The shell that it suggests gets each line as an argument, and not as code.
func ListShellHint(argv []string, columns *items.Columns) string {
	typed, added := argv, []string{"{}"}
	if n := slices.IndexFunc(argv, columns.Marked); n > 0 {
		if columns != nil {
			added = columns.Placeholders(len(argv) - n)
		}
		if slices.Equal(argv[n:], added) {
			typed = argv[:n] // hb adds those words to a command without a placeholder
		}
	}
	env, command := cutAssignments(typed)
	code := shellCode(command)
	if code == "" {
		return ShellHint(argv)
	}
	readsLine := slices.ContainsFunc(typed, columns.Marked) || strings.Contains(code, "HB_ARRAY_ITEM")
	if !readsLine && !endsCommand().MatchString(code) {
		code += " " + strings.Join(added, " ")
	}
	code, marks := columns.ShellArguments(code)
	return needsShell + shellwords.Join(slices.Concat(env, []string{shellFor(code), "-c", code, "sh"}, marks)...)
}

// cutAssignments returns the leading assignments of argv as a call of env, if there are any, and
// the command that follows them. The last word always belongs to the command.
func cutAssignments(argv []string) (env, command []string) {
	n := 0
	for n < len(argv)-1 && isAssignment(argv[n]) {
		n++
	}
	if n == 0 {
		return nil, argv
	}
	return append([]string{"env"}, argv[:n]...), argv[n:]
}

// isAssignment reports whether a word has the form NAME=VALUE.
func isAssignment(word string) bool {
	name, _, found := strings.Cut(word, "=")
	return found && !strings.ContainsAny(name, "/ ")
}

// shellBuiltins are common commands that exist only inside a shell.
var shellBuiltins = []string{
	".", ":", "alias", "cd", "command", "eval", "exec", "exit", "export", "read", "set", "source", "trap", "type", "ulimit", "umask", "unset", "wait",
}

// shellCode returns a command as shell code if only a shell can run it, and otherwise "".
func shellCode(command []string) string {
	switch {
	case IsShellLine(command):
		return command[0]
	case len(command) > 0 && slices.Contains(shellBuiltins, command[0]):
		return joinCode(command)
	}
	return ""
}

// bashCommand matches the builtins that a POSIX shell lacks, or has with fewer features than users know from bash.
var bashCommand = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(^|[;&|(\n])\s*(source|\.|ulimit|\[\[)\s`)
})

// shellFor returns "bash" if code uses a builtin that needs bash, and otherwise "sh".
func shellFor(code string) string {
	if bashCommand().MatchString(code) {
		return "bash"
	}
	return "sh"
}

// shellOperators are the words that users quote to keep them from their own shell, as with ssh.
// Redirections are left out: taking the pattern in grep '>' FILE for one would truncate FILE.
var shellOperators = []string{"&&", "||", ";", "|"}

// joinCode joins a builtin and its arguments into shell code, and quotes each word that is not in
// shellOperators. After exec and command it quotes all words, because they belong to a program.
func joinCode(words []string) string {
	if words[0] == "exec" || words[0] == "command" {
		return shellwords.Join(words...)
	}
	code := slices.Clone(words)
	for i, word := range words {
		if !slices.Contains(shellOperators, word) {
			code[i] = shellwords.Quote(word)
		}
	}
	return strings.Join(code, " ")
}

// IsShellLine reports whether a command is a single word that only a shell would split.
func IsShellLine(argv []string) bool {
	return len(argv) == 1 && strings.ContainsAny(argv[0], " \t\n|&;<>")
}

// AsCommand returns what to type after -- to run words.
func AsCommand(words []string) string {
	if IsShellLine(words) {
		return "sh -c " + shellwords.Join(words...)
	}
	if len(words) > 1 && isAssignment(words[0]) {
		return "env " + shellwords.Join(words...)
	}
	return shellwords.Join(words...)
}
