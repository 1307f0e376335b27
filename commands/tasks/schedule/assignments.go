package schedule

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"hb/core/text/cron"
	"hb/core/text/shellwords"
)

// This file keeps the assignments in a crontab line, like PGPASSWORD=WORD, out of public view.

// valueVariable is the start of the name of each variable that holds the value of an assignment. A number follows it.
const valueVariable = "CRON_VALUE_"

var (
	// assignment matches the start of a word that sets a variable.
	assignment = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^["']?[A-Za-z_]\w*\+?=`) })
	// literalPart matches the first part of a word, if the shell expands nothing in that part.
	literalPart = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:'([^']*)'|"((?:\\.|[^"\\$` + "`" + `])*)"|\\(.)|([^'"\\$~{` + "`" + `]+))`)
	})
	// quotedEscape matches a character that a backslash protects between double quotes.
	quotedEscape = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\\(["\\$` + "`" + `])`) })
	// password matches a password in an assignment, but no path. Its groups hold the text before and after it.
	// Tokens and keys need no such care, because nobody can guess them.
	password = sync.OnceValue(func() *regexp.Regexp {
		const name = `(?:\w*(?:PASSWORD|PASSWD|PASSPHRASE|_PWD)|SSHPASS|(?:\w*_)?(?:PASS|PW))=`
		return regexp.MustCompile(`(?is)^(` + name + `)[^/].*|(://[^:/@]*:)[^/?@]*(@)|\b(password=)[^\s;&]*`)
	})
	// secretAssignment matches an assignment whose name suggests a secret, and whose value is in the line.
	secretAssignment = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?i)\b(\w*(?:PASS|PWD|SECRET|TOKEN|KEY)\w*)\+?=(?:\$?["'])?[^"'$\s` + "`" + `]`)
	})
)

// keywords may stand in front of a command.
var keywords = []string{"{", "!", "if", "then", "elif", "else", "while", "until", "do"}

// exporters take assignments as their arguments.
var exporters = []string{"env", "export", "sudo"}

// programOf returns the name of the program that a line runs, after any assignments, preparations
// and wrappers. It returns "job" if it cannot tell where an assignment ends.
func programOf(line string) string {
	const unknown = "job"
	words := splitShell(line)
	for len(words) > 0 {
		end := slices.IndexFunc(words, isOperator)
		if end < 0 {
			end = len(words)
		} else if end > 0 && words[end] == "(" { // an array, or substitutions that are nested too deeply
			return unknown
		}
		command := words[:end]
		for len(command) > 0 && slices.Contains(keywords, command[0]) {
			command = command[1:]
		}
		if slices.ContainsFunc(command, isANSIQuoted) {
			return unknown
		}
		command = skipWrappers(command)
		if len(command) > 0 && !slices.Contains(preparations, command[0]) {
			if strings.Contains(command[0], "=") {
				return unknown
			}
			return path.Base(command[0])
		}
		words = words[min(end+1, len(words)):]
	}
	return unknown
}

// isANSIQuoted reports whether a word may have the quotes $'...' with an escape, which splitShell misreads.
func isANSIQuoted(word string) bool {
	return strings.Contains(word, `$'`) && strings.Contains(word, `\`)
}

// overlapsAssignment reports whether the bytes of a line from start to end include any of an assignment.
func overlapsAssignment(line string, start, end int) bool {
	return slices.ContainsFunc(shellToken().FindAllStringIndex(line, -1), func(at []int) bool {
		return at[0] < end && start < at[1] && assignment().MatchString(line[at[0]:at[1]])
	})
}

// withValuesMoved returns a copy of e whose assignments take their values from variables, which are
// private, unlike the command. The assignments stay in their places, so each reaches the same programs
// as before. Values that the shell expands stay in the command.
func withValuesMoved(e *cron.Entry) *cron.Entry {
	moved := *e
	shell, _ := e.Getenv("SHELL")
	if shell != "" && !slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh"}, path.Base(shell)) {
		return &moved
	}
	moved.Env = slices.Clone(e.Env)
	var command strings.Builder
	copied := 0
	number := 0
	for _, at := range findAssignments(e.Command) {
		text, isLiteral := literalValue(e.Command[at[0]:at[1]])
		_, private := splitVariables([]string{text})
		name, value, _ := strings.Cut(text, "=")
		if !isLiteral || value == "" || len(private) == 0 {
			continue
		}
		var variable string
		variable, number = freeVariable(e, number)
		moved.Env = append(moved.Env, variable+"="+value)
		fmt.Fprintf(&command, `%s%s="$%s"`, e.Command[copied:at[0]], name, variable)
		copied = at[1]
	}
	moved.Command = command.String() + e.Command[copied:]
	return &moved
}

// withoutPasswords removes the passwords from the assignments in a line. It keeps all other values,
// because they can be the only difference between two jobs, as in DB=shop backup and DB=blog backup.
func withoutPasswords(line string) string {
	for _, at := range slices.Backward(findAssignments(line)) {
		text, isLiteral := literalValue(line[at[0]:at[1]])
		public := password().ReplaceAllString(text, "$1$2$3$4")
		if isLiteral && public != text {
			name, value, _ := strings.Cut(public, "=")
			line = line[:at[0]] + name + "=" + shellwords.Quote(value) + line[at[1]:]
		}
	}
	return line
}

// freeVariable returns the first valueVariable after a number that a job does not use, and its number.
func freeVariable(e *cron.Entry, after int) (string, int) {
	for number := after + 1; ; number++ {
		variable := fmt.Sprint(valueVariable, number)
		if _, set := e.Getenv(variable); !set && !strings.Contains(e.Command, variable) {
			return variable, number
		}
	}
}

// findAssignments returns the start and end of each word that sets a variable, in front of a
// command or as an argument of one of the exporters.
func findAssignments(line string) (found [][]int) {
	const (
		beforeCommand = iota
		inExporter
		inArguments
	)
	place := beforeCommand
	var previous string
	for _, at := range shellToken().FindAllStringIndex(line, -1) {
		word := line[at[0]:at[1]]
		switch {
		case isANSIQuoted(word), word == "(" && strings.HasSuffix(previous, "$"):
			return found // the rest of the line may be misread
		case ignoredToken().MatchString(word):
			continue
		case isOperator(word):
			place = beforeCommand
		case assignment().MatchString(word):
			isQuoted := word[0] == '"' || word[0] == '\''
			if place == inExporter || place == beforeCommand && !isQuoted {
				found = append(found, at)
			}
		case slices.Contains(exporters, path.Base(word)):
			place = inExporter
		case place == beforeCommand && slices.Contains(keywords, word):
		case place == inExporter && (strings.HasPrefix(word, "-") || previous == "-u"):
		default:
			place = inArguments
		}
		previous = word
	}
	return found
}

// literalValue returns a word without its quotes, and reports whether the shell expands nothing in it.
func literalValue(word string) (string, bool) {
	var value strings.Builder
	for word != "" {
		part := literalPart().FindStringSubmatch(word)
		if part == nil {
			return "", false
		}
		value.WriteString(part[1] + quotedEscape().ReplaceAllString(part[2], "$1") + part[3] + part[4])
		word = word[len(part[0]):]
	}
	return value.String(), true
}

// remarkOnAssignments notes a secret that stays in the command of a job.
func (conv *conversion) remarkOnAssignments(e *cron.Entry) {
	if found := secretAssignment().FindStringSubmatch(e.Command); found != nil {
		conv.noteAt(e, "other users can read the value of %s in its command; if that is a secret, set it on a line of its own", found[1])
	}
}
