package schedule

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"hb/core/text/cron"
)

// This file recognizes crontab lines that take a lock on their own machine.

var (
	// lockProgram matches the call of a program that takes a local lock.
	lockProgram = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?:^|[\s/;&|('"])(flock|lockf|lckdo|setlock|with-lock-ex|lockrun|run-one|run-this-one|solo|lockfile|lockfile-create|dotlockfile|shlock|withlock)['"]?\s`)
	})
	// lockIdiom matches the use of another program as a local lock.
	lockIdiom = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?:^|[\s/;&|('"])(chpst\s(?:[^;&|]*\s)?-[lL]|mkdir\s+[^-\s]\S*[/._-](?:lock|lck)|(?:pgrep|pidof)\s[^;&|)]*(?:\|\||&&|; then))`)
	})
	// shellToken matches a comment, a redirection with its target, an operator or a word.
	shellToken = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`#.*|(?:&|\d*)[<>]+[&|]?\s*` + shellWord + `|&&|\|\||[;&|()]|` + shellWord)
	})
	// ignoredToken matches the start of a comment or a redirection.
	ignoredToken = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(#|(&|\d*)[<>])`)
	})
	// wrapperArgument matches an option, a number or an assignment.
	wrapperArgument = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(-|\d+[smhd]?$|\w+=)`)
	})
)

// These patterns describe a word of the shell. Its expansions may be nested two deep.
const (
	escapedOrQuoted = `\\.|'[^']*'`
	backquoted      = "`[^`]*`"
	innerQuotes     = escapedOrQuoted + `|"(?:\\.|[^"\\])*"`
	expansion       = `\$\((?:` + innerQuotes + `|\([^()]*\)|[^()'"])*\)|\$\{(?:` + innerQuotes + `|\{[^{}]*\}|[^{}'"])*\}|` + backquoted
	shellWord       = `(?:` + escapedOrQuoted + `|"(?:\\.|` + expansion + `|[^"\\])*"|` + expansion + `|[^\s;&|()<>])+`
)

// wrappers are programs that only run the command in their arguments.
// Each comes with those of its options whose value is the next word.
var wrappers = map[string][]string{
	"chronic":     nil,
	"chrt":        nil,
	"command":     nil,
	"cronic":      nil,
	"doas":        {"-u"},
	"env":         {"-u", "-C"},
	"exec":        nil,
	"ionice":      {"-c", "--class"},
	"nice":        nil,
	"nocache":     nil,
	"nohup":       nil,
	"runuser":     {"-u", "-g"},
	"stdbuf":      {"-i", "-o", "-e"},
	"sudo":        {"-u", "-g", "--user", "--group"},
	"systemd-cat": {"-t", "-p"},
	"taskset":     {"-c"},
	"time":        {"-f", "-o"},
	"timeout":     {"-s", "--signal"},
}

// preparations are commands that only set the stage for a job.
var preparations = []string{"cd", "test", "[", "export", "umask", "ulimit", "set", ".", "source"}

// loggers are programs that only record the output of a job.
var loggers = []string{"logger", "systemd-cat", "tee", "ts"}

// A tryLock is an exclusive lock that does not wait, under which a line does all its work.
type tryLock struct {
	file       string   // as the line names it, or "" if it does not
	descriptor string   // the number of the open file, if that is locked instead
	dirs       []string // the directories to which the line changes first
	exitsZero  bool     // the line succeeds if the lock is held
	piped      bool     // the line ends with a pipe to a logger, which hides the exit code unless pipefail is set
}

// findLock returns the program with which a command line takes a local lock, or "".
func findLock(line string) string {
	if found := lockProgram().FindStringSubmatch(line); found != nil {
		return found[1]
	}
	if found := lockIdiom().FindStringSubmatch(line); found != nil {
		return strings.Fields(found[1])[0]
	}
	return ""
}

// expandVariables replaces each word that is just a variable of the crontab with the words of its value.
func expandVariables(e *cron.Entry, words []string) []string {
	var expanded []string
	for _, word := range words {
		name, isVariable := strings.CutPrefix(strings.Trim(word, `"`), "$")
		if value, set := e.Getenv(strings.Trim(name, "{}")); isVariable && set {
			expanded = append(expanded, strings.Fields(value)...)
		} else {
			expanded = append(expanded, word)
		}
	}
	return expanded
}

// splitShell returns the words and operators of a command line, without redirections and comments. Words keep their quotes.
func splitShell(line string) []string {
	return slices.DeleteFunc(shellToken().FindAllString(line, -1), ignoredToken().MatchString)
}

func isOperator(word string) bool { return strings.Trim(word, ";&|()") == "" }

func unquote(word string) string { return strings.Trim(word, `'"`) }

// lockOfLine returns the tryLock of a command line, or nil if it has none.
func lockOfLine(words []string) *tryLock {
	end := slices.IndexFunc(words, isOperator)
	switch {
	case end < 0:
		return lockOfCommand(words)
	case end == 0:
		return lockOfSubshell(words)
	case end == 1 && words[0] == "exec": // it only opens a file, as in exec 9>FILE
		rest := words[end+1:]
		return cmp.Or(lockOrExit(rest), lockAndRun(rest), lockOfLine(rest))
	case words[0] == "cd" && slices.ContainsFunc(words[:end], varies) && !namesAbsoluteLock(words):
		return nil // each directory has a lock of its own
	case slices.Contains(preparations, words[0]):
		return lockAfter(words[:end], words[end:])
	case words[0] == "if":
		return lockOfBranch(words)
	case !doesNoWork(words[end:]):
		return nil
	}
	lock := lockOfCommand(words[:end])
	if lock != nil {
		lock.exitsZero = lock.exitsZero || slices.Contains(words[end:], "||")
		lock.piped = lock.piped || words[end] == "|"
	}
	return lock
}

// lockAfter returns the tryLock of the rest of a line, from the operator on that follows a preparation.
func lockAfter(preparation, rest []string) *tryLock {
	if rest[0] != "&&" && rest[0] != ";" {
		return nil
	}
	lock := lockOfLine(rest[1:])
	if lock != nil && preparation[0] == "cd" {
		dir := "~"
		if len(preparation) > 1 {
			dir = preparation[len(preparation)-1]
		}
		lock.dirs = slices.Insert(lock.dirs, 0, dir)
	}
	return lock
}

// varies reports whether a word can differ from run to run.
func varies(word string) bool {
	return slices.ContainsFunc([]string{"$(", "`", "$$", "$RANDOM"}, func(s string) bool { return strings.Contains(word, s) })
}

// namesAbsoluteLock reports whether the first operand of a line's lock program is an absolute path.
func namesAbsoluteLock(words []string) bool {
	program := slices.IndexFunc(words, func(word string) bool { return lockProgram().MatchString(word + " ") })
	for _, word := range words[program+1:] {
		if !wrapperArgument().MatchString(word) {
			return path.IsAbs(unquote(word))
		}
	}
	return false
}

// lockOfBranch recognizes the form if TEST; then flock -n FILE COMMAND; fi.
func lockOfBranch(words []string) *tryLock {
	then := slices.Index(words, "then")
	last := len(words) - 1
	if then < 0 || words[last] != "fi" {
		return nil
	}
	return lockOfLine(slices.Concat(words[1:then], words[then+1:last]))
}

// doesNoWork reports whether the rest of a line, from an operator on, only logs the output or ignores a failure.
func doesNoWork(rest []string) bool {
	pipes := len(rest) > 1 && rest[0] == "|"
	if pipes && slices.Contains(loggers, path.Base(rest[1])) {
		next := slices.IndexFunc(rest[1:], isOperator)
		return next < 0 || doesNoWork(rest[1+next:])
	}
	return slices.Contains([]string{";", "|| true", "|| :", "|| exit 0"}, strings.Join(rest, " "))
}

// lockOfSubshell recognizes the forms ( flock -n 9 || exit; COMMANDS ) 9>FILE and ( flock -n 9 && COMMAND ) 9>FILE.
func lockOfSubshell(words []string) *tryLock {
	if words[0] != "(" || slices.Index(words, ")") != len(words)-1 {
		return nil
	}
	return cmp.Or(lockOrExit(words[1:]), lockAndRun(words[1:len(words)-1]))
}

// lockAndRun recognizes the form flock -n 9 && A && B.
func lockAndRun(words []string) *tryLock {
	end := slices.IndexFunc(words, isOperator)
	breaksChain := func(word string) bool { return isOperator(word) && word != "&&" && word != "|" }
	if end <= 0 || words[end] != "&&" || slices.ContainsFunc(words, breaksChain) {
		return nil
	}
	return lockOfDescriptor(words[:end])
}

// lockOrExit recognizes commands that begin like flock -n 9 || exit.
func lockOrExit(words []string) *tryLock {
	end := slices.IndexFunc(words, isOperator)
	if end <= 0 || end == len(words)-1 {
		return nil
	}
	if words[end] != "||" || words[end+1] != "exit" {
		return nil
	}
	lock := lockOfDescriptor(words[:end])
	if lock != nil && end+2 < len(words) {
		lock.exitsZero = isZero(words[end+2])
	}
	return lock
}

// lockOfDescriptor is lockOfCommand for a command that locks an open file, like flock -n 9.
func lockOfDescriptor(words []string) *tryLock {
	descriptor := words[len(words)-1]
	if _, err := strconv.Atoi(descriptor); err != nil {
		return nil
	}
	lock := lockOfCommand(words)
	if lock == nil || lock.exitsZero { // with -E 0, the line goes on without the lock
		return nil
	}
	return &tryLock{descriptor: descriptor}
}

// lockOfCommand returns the tryLock of a simple command, or nil if it has none.
func lockOfCommand(words []string) *tryLock {
	words = skipWrappers(words)
	if len(words) < 2 {
		return nil
	}
	args := words[1:]
	switch path.Base(unquote(words[0])) {
	case "flock":
		return lockOfFlock(args)
	case "run-one":
		return &tryLock{}
	case "lckdo":
		if !strings.HasPrefix(args[0], "-") {
			return &tryLock{file: args[0]}
		}
	case "setlock":
		return lockOfSetlock(args)
	case "with-lock-ex":
		if len(args) > 1 && (args[0] == "-q" || args[0] == "-f") {
			return &tryLock{file: args[1], exitsZero: args[0] == "-q"}
		}
	case "chpst":
		if len(args) > 1 && args[0] == "-L" {
			return &tryLock{file: args[1]}
		}
	case "sh", "bash", "dash", "ksh", "zsh":
		if strings.HasPrefix(args[0], "-") {
			return lockOfLine(commandOption(args))
		}
	case "su":
		lock := lockOfLine(commandOption(args))
		if lock != nil && !path.IsAbs(unquote(lock.file)) {
			lock.file = "" // it may be in the other user's home directory
			lock.descriptor = ""
		}
		return lock
	}
	return nil
}

// skipWrappers returns a simple command without the wrappers and assignments at its start.
func skipWrappers(words []string) []string {
	var takeValue []string
	for i := 0; i < len(words); i++ {
		options, isWrapper := wrappers[path.Base(words[i])]
		switch {
		case isWrapper:
			takeValue = options
		case slices.Contains(takeValue, words[i]):
			i++
		case !wrapperArgument().MatchString(words[i]):
			return words[i:]
		}
	}
	return nil
}

// commandOption returns the words of the line that follows -c, or a group of options like -lc. It returns nil if there is none.
func commandOption(args []string) []string {
	for i, arg := range args[:len(args)-1] {
		short := strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--")
		if short && strings.HasSuffix(arg, "c") {
			return splitShell(unquote(args[i+1]))
		}
	}
	return nil
}

// lockOfSetlock is lockOfCommand for the arguments of setlock(8). The last of -n and -N counts, as does that of -x and -X.
func lockOfSetlock(args []string) *tryLock {
	options := ""
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		options += args[0]
		args = args[1:]
	}
	if len(args) == 0 || strings.LastIndex(options, "n") <= strings.LastIndex(options, "N") {
		return nil
	}
	return &tryLock{file: args[0], exitsZero: strings.LastIndex(options, "x") > strings.LastIndex(options, "X")}
}

// lockOfFlock is lockOfCommand for the arguments of flock(1).
func lockOfFlock(args []string) *tryLock {
	exclusive := true
	waits := true
	exitsZero := false
	for len(args) > 1 && strings.HasPrefix(args[0], "-") {
		var option, value string
		option, value, args = cutFlockOption(args)
		switch option {
		case "-n", "--nb", "--nonblocking":
			waits = false
		case "-w", "--wait", "--timeout":
			waits = waits && !isZero(value)
		case "-E", "--conflict-exit-code":
			exitsZero = isZero(value)
		case "-s", "--shared", "-u", "--unlock":
			exclusive = false
		case "-x", "-e", "--exclusive":
			exclusive = true
		}
	}
	if len(args) == 0 || waits || !exclusive {
		return nil
	}
	if varies(args[0]) { // each run has a lock of its own
		return nil
	}
	return &tryLock{file: args[0], exitsZero: exitsZero}
}

func isZero(word string) bool {
	n, err := strconv.ParseFloat(unquote(word), 64)
	return err == nil && n == 0
}

// longFlockOptions are the long options of flock(1) that matter here. flock also accepts their abbreviations.
var longFlockOptions = []string{"--conflict-exit-code", "--exclusive", "--nonblocking", "--shared", "--timeout", "--unlock", "--wait"}

// cutFlockOption splits the first option off two or more arguments of flock(1).
func cutFlockOption(args []string) (option, value string, rest []string) {
	option, value, _ = strings.Cut(args[0], "=")
	short := len(option) > 2 && option[1] != '-'
	if short {
		value = option[2:]
		option = option[:2]
	}
	for _, long := range longFlockOptions {
		if len(option) > 2 && strings.HasPrefix(long, option) {
			option = long
		}
	}
	takesValue := slices.Contains([]string{"-w", "--wait", "--timeout", "-E", "--conflict-exit-code"}, option)
	switch {
	case takesValue && value == "":
		return option, args[1], args[2:]
	case short && !takesValue: // further options follow in the same word
		return option, "", append([]string{"-" + value}, args[1:]...)
	}
	return option, value, args[1:]
}
