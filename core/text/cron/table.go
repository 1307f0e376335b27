package cron

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// An Entry is a line of a crontab that is meant to be a job, with what the lines before it say.
type Entry struct {
	Line     int      // from 1
	Text     string   // as it stands in the file
	Comments []string // the comment lines since the previous entry, without their "#"
	Err      error    // why the line cannot be converted; then the fields below are not valid

	When    string   // five fields, or a word like @daily
	User    string   // in a system crontab
	Command string   // for the shell, up to the first unescaped %
	Input   string   // what follows that %, with a newline for each further one
	Env     []string // the variables set so far, as NAME=VALUE
	// AfterBareName reports that an earlier line is NAME= with no value, not even a pair of quotes.
	AfterBareName bool
}

// Getenv returns the value of a variable at the entry's line, and whether it is set.
func (e *Entry) Getenv(name string) (string, bool) {
	for _, kv := range e.Env {
		if value, is := strings.CutPrefix(kv, name+"="); is {
			return value, true
		}
	}
	return "", false
}

// ParseTable reads a crontab as crontab(5) describes it. In a system crontab, such as a file of
// /etc/cron.d, a user's name follows the time. Every line that is not empty, a comment or a
// variable becomes an entry. The comments after the last entry are returned apart.
func ParseTable(text string, system bool) (entries []Entry, trailing []string) {
	var env []string
	bareName := false
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimRight(strings.TrimLeft(line, " \t"), "\r")
		joined := strings.Contains(line, "\r") // perhaps several lines, even behind a comment
		if comment, is := strings.CutPrefix(line, "#"); is && !joined {
			trailing = append(trailing, comment)
			continue
		}
		if strings.TrimSpace(line) == "" {
			continue
		}
		e := Entry{Line: i + 1, Text: line, Comments: trailing, Env: env, AfterBareName: bareName}
		if name, value, is := cutVariable(line); !utf8.ValidString(line) || strings.ContainsRune(line, 0) {
			e.Err = errors.New("it has bytes that are not text in UTF-8")
		} else if joined {
			e.Err = errors.New("it has a carriage return inside; lines must end with a newline")
		} else if is {
			env = setVariable(env, name, value)
			bareName = bareName || value == "" && strings.HasSuffix(strings.TrimSpace(line), "=")
			continue
		} else {
			e.Err = e.parse(system)
		}
		entries, trailing = append(entries, e), nil
	}
	return entries, trailing
}

// EnvironmentFiles returns the files from which logins and cron jobs get variables. Later ones take
// precedence.
func EnvironmentFiles() []string {
	return []string{"/etc/locale.conf", "/etc/environment", "/etc/default/locale"}
}

// ParseEnvironment reads a file like /etc/environment as pam_env does, and returns its variables
// as NAME=VALUE. It leaves out those that cron sets itself.
func ParseEnvironment(text string) (env []string) {
	var begun strings.Builder // the lines before this one that end with a backslash
	for line := range strings.Lines(text) {
		line, _, hasComment := strings.Cut(line, "#")
		if strings.TrimSpace(line) == "" {
			continue
		}
		if start, continued := strings.CutSuffix(strings.TrimRight(line, " \t\r\n"), `\`); continued && !hasComment {
			begun.WriteString(start)
			continue
		}
		line = begun.String() + line
		begun.Reset()
		name, value, ok := cutVariable(strings.TrimPrefix(strings.TrimSpace(line), "export "))
		if ok && utf8.ValidString(value) && !slices.Contains([]string{"HOME", "LOGNAME", "SHELL"}, name) {
			env = setVariable(env, name, value)
		}
	}
	return env
}

// setVariable returns a copy of env in which name has value.
func setVariable(env []string, name, value string) []string {
	same := func(kv string) bool { return strings.HasPrefix(kv, name+"=") }
	return append(slices.DeleteFunc(slices.Clone(env), same), name+"="+value)
}

// cutVariable reads a line like NAME = "VALUE". Cron expands nothing in the value.
func cutVariable(line string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(line, "=")
	name = unquote(strings.TrimRight(name, " \t"))
	notInName := func(r rune) bool {
		return r != '_' && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9')
	}
	if !ok || name == "" || name[0] <= '9' || strings.ContainsFunc(name, notInName) {
		return "", "", false
	}
	return name, unquote(strings.Trim(value, " \t")), true
}

func unquote(s string) string {
	if n := len(s); n >= 2 && (s[0] == '"' || s[0] == '\'') && s[n-1] == s[0] {
		return s[1 : n-1]
	}
	return s
}

// parse reads the time, the user and the command of the entry's text.
func (e *Entry) parse(system bool) error {
	rest := strings.TrimPrefix(e.Text, "-") // cronie then writes no line to its log
	next := func() (word string) {
		end := strings.IndexAny(rest+" ", " \t")
		word, rest = rest[:end], strings.TrimLeft(rest[end:], " \t")
		return word
	}
	e.When = next()
	if e.When == "@reboot" {
		return errors.New("a cluster does not boot: use a systemd unit, or a schedule with event = \"agreed-up\"")
	}
	if !strings.HasPrefix(e.When, "@") {
		e.When = strings.TrimSpace(strings.Join([]string{e.When, next(), next(), next(), next()}, " "))
	}
	zone, _ := e.Getenv("CRON_TZ")
	if _, err := Parse(e.When, zone, Cronie); err != nil {
		return err
	}
	if word, _, _ := strings.Cut(strings.ReplaceAll(rest, "\t", " "), " "); strings.ContainsAny(word, "*?") && strings.Trim(word, "0123456789*?/,-") == "" {
		return fmt.Errorf("%s is a sixth time field; a crontab has five, and no seconds or years", word)
	}
	if system {
		e.User = next()
	}
	e.Command, e.Input = cutInput(rest)
	switch {
	case strings.TrimSpace(e.Command) == "":
		return errors.New("it has no command")
	case strings.HasPrefix(e.Command, "-"):
		return fmt.Errorf("hb knows no options of a job, such as %s", next())
	}
	return nil
}

// cutInput splits a command at its first unescaped %.
func cutInput(text string) (command, input string) {
	var parts []string
	var part []byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && i+1 < len(text):
			if i++; text[i] != '%' {
				part = append(part, c)
			}
			part = append(part, text[i])
		case c == '%':
			parts, part = append(parts, string(part)), nil
		default:
			part = append(part, c)
		}
	}
	parts = append(parts, string(part))
	if input = strings.Join(parts[1:], "\n"); input != "" && !strings.HasSuffix(input, "\n") {
		input += "\n"
	}
	return parts[0], input
}
