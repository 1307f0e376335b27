package schedule

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"hb/core/consensus/ledger"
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

const shellWord = `(?:\\.|'[^']*'|"(?:\\.|[^"\\])*"|\$\([^)]*\)|` + "`[^`]*`" + `|[^\s;&|()<>])+`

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

// overlapFor returns the overlap of an entry's schedule, and notes what becomes of its lock.
func (conv *conversion) overlapFor(e *cron.Entry) string {
	words := expandVariables(e, splitShell(e.Command))
	program := findLock(strings.Join(words, " "))
	if program == "" {
		return ledger.OverlapAllow
	}
	conv.noteAt(e, "the lock of %s holds on one machine only, so it does not keep out a job on another machine", program)
	anyMachine := conv.on == "" && !conv.all
	if !isUnderTryLock(words) {
		if anyMachine {
			conv.noteAt(e, `its runs can overlap on different machines; import it with --on NODE, or set overlap to "skip" or "queue"`)
		}
		return ledger.OverlapAllow
	}
	conv.noteAt(e, `it gets overlap = "skip", because %s does not wait for the previous run`, program)
	if anyMachine || conv.on == ledger.OnLeader {
		conv.noteAt(e, "if its machine is cut off for over ten seconds, hb can end the run; with --on NODE, the run outlasts that")
	}
	return ledger.OverlapSkip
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

// isUnderTryLock reports whether all work of a command line happens under an exclusive lock that does not wait.
func isUnderTryLock(words []string) bool {
	end := slices.IndexFunc(words, isOperator)
	switch {
	case end < 0:
		return isTryLock(words)
	case end == 0:
		return isLockedSubshell(words)
	case end == 1 && words[0] == "exec": // it only opens a file, as in exec 9>FILE
		rest := words[end+1:]
		return exitsUnlessLocked(rest) || runsIfLocked(rest) || isUnderTryLock(rest)
	case words[0] == "cd" && slices.ContainsFunc(words[:end], varies) && !namesAbsoluteLock(words):
		return false // each directory has a lock of its own
	case slices.Contains(preparations, words[0]):
		continues := words[end] == "&&" || words[end] == ";"
		return continues && isUnderTryLock(words[end+1:])
	case words[0] == "if":
		return isLockedBranch(words)
	}
	return doesNoWork(words[end:]) && isTryLock(words[:end])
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

// isLockedBranch recognizes the form if TEST; then flock -n FILE COMMAND; fi.
func isLockedBranch(words []string) bool {
	then := slices.Index(words, "then")
	last := len(words) - 1
	if then < 0 || words[last] != "fi" {
		return false
	}
	return isUnderTryLock(slices.Concat(words[1:then], words[then+1:last]))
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

// isLockedSubshell recognizes the forms ( flock -n 9 || exit; COMMANDS ) 9>FILE and ( flock -n 9 && COMMAND ) 9>FILE.
func isLockedSubshell(words []string) bool {
	if words[0] != "(" || slices.Index(words, ")") != len(words)-1 {
		return false
	}
	return exitsUnlessLocked(words[1:]) || runsIfLocked(words[1:len(words)-1])
}

// runsIfLocked reports whether commands have the form flock -n 9 && A && B.
func runsIfLocked(words []string) bool {
	end := slices.IndexFunc(words, isOperator)
	breaksChain := func(word string) bool { return isOperator(word) && word != "&&" && word != "|" }
	if end <= 0 || words[end] != "&&" || slices.ContainsFunc(words, breaksChain) {
		return false
	}
	return locksDescriptor(words[:end])
}

// exitsUnlessLocked reports whether commands begin like flock -n 9 || exit.
func exitsUnlessLocked(words []string) bool {
	end := slices.IndexFunc(words, isOperator)
	if end <= 0 || end == len(words)-1 {
		return false
	}
	if words[end] != "||" || words[end+1] != "exit" {
		return false
	}
	return locksDescriptor(words[:end])
}

// locksDescriptor is isTryLock for a command that locks an open file, like flock -n 9.
func locksDescriptor(words []string) bool {
	_, err := strconv.Atoi(words[len(words)-1])
	return err == nil && isTryLock(words)
}

// isTryLock reports whether a simple command takes an exclusive lock, and gives up if the lock is held.
func isTryLock(words []string) bool {
	words = skipWrappers(words)
	if len(words) < 2 {
		return false
	}
	args := words[1:]
	switch path.Base(unquote(words[0])) {
	case "flock":
		return isTryFlock(args)
	case "run-one":
		return true
	case "lckdo":
		return !strings.HasPrefix(args[0], "-")
	case "setlock":
		return isTrySetlock(args)
	case "with-lock-ex":
		return args[0] == "-q" || args[0] == "-f"
	case "chpst":
		return args[0] == "-L"
	case "sh", "bash", "dash", "ksh", "zsh":
		return strings.HasPrefix(args[0], "-") && isUnderTryLock(commandOption(args))
	case "su":
		return isUnderTryLock(commandOption(args))
	}
	return false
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

// isTrySetlock is isTryLock for the arguments of setlock(8). The last of -n and -N counts.
func isTrySetlock(args []string) bool {
	options := ""
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		options += args[0]
		args = args[1:]
	}
	return strings.LastIndex(options, "n") > strings.LastIndex(options, "N")
}

// isTryFlock is isTryLock for the arguments of flock(1).
func isTryFlock(args []string) bool {
	exclusive := true
	waits := true
	for len(args) > 1 && strings.HasPrefix(args[0], "-") {
		var option, value string
		option, value, args = cutFlockOption(args)
		switch option {
		case "-n", "--nb", "--nonblock", "--nonblocking":
			waits = false
		case "-w", "--wait", "--timeout":
			if seconds, err := strconv.ParseFloat(unquote(value), 64); err == nil && seconds == 0 {
				waits = false
			}
		case "-s", "--shared", "-u", "--unlock":
			exclusive = false
		case "-x", "-e", "--exclusive":
			exclusive = true
		}
	}
	if len(args) == 0 || waits {
		return false
	}
	return exclusive && !varies(args[0]) // a name that varies gives each run a lock of its own
}

// cutFlockOption splits the first option off two or more arguments of flock(1).
func cutFlockOption(args []string) (option, value string, rest []string) {
	option, value, _ = strings.Cut(args[0], "=")
	short := len(option) > 2 && option[1] != '-'
	if short {
		value = option[2:]
		option = option[:2]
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
