package render

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"hb/core"
	"hb/core/api"
	"hb/core/text/shellwords"
)

// Plural returns a count with its noun, like "1 task" or "2 tasks".
func Plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return strconv.Itoa(n) + " " + what + "s"
}

// Pad returns s, or "-" if it is empty, padded to width.
func Pad(s string, width int) string { return fmt.Sprintf("%-*s", width, cmp.Or(s, "-")) }

// Duration returns d in its largest whole unit, like "5 min".
func Duration(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", max(0, int(d.Seconds())))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}

// RunTime returns how long a task has run, given in seconds: to the millisecond, or from a minute on to the second.
func RunTime(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second)).Round(time.Millisecond)
	if d >= time.Minute {
		d = d.Round(time.Second)
	}
	return core.FormatDuration(d)
}

// Size returns a number of bytes with three digits, like "1.5 MiB".
func Size(n int64) string {
	size, unit := float64(n), 0
	for ; size >= 999.5 && unit < 5; unit++ { // it has three digits
		size /= 1024
	}
	if unit == 0 {
		return fmt.Sprintf("%d bytes", n)
	}
	return fmt.Sprintf("%.3g %ciB", size, "KMGTP"[unit-1])
}

// Slots returns RUNNING/SLOTS, or "" if they are unknown.
func Slots(s api.Slots) string {
	if s.Slots == nil || s.Running == nil {
		return ""
	}
	return fmt.Sprintf("%d/%d", *s.Running, *s.Slots)
}

// RTT formats a round-trip time. It returns "" for nil.
func RTT(seconds *float64) string {
	if seconds == nil {
		return ""
	}
	ms := *seconds * 1000
	switch {
	case ms < 10:
		return fmt.Sprintf("%.2fms", ms)
	case ms < 1000:
		return fmt.Sprintf("%.0fms", ms)
	}
	return (time.Duration(ms) * time.Millisecond).String()
}

// Tags returns tags as a sorted list, like "disk=big,zone=a".
func Tags(tags map[string]string) string {
	var words []string
	for k, v := range tags {
		words = append(words, k+"="+v)
	}
	slices.Sort(words)
	return strings.Join(words, ",")
}

// Command returns the command line of a task for a list, for the plain form or for a web page.
// Control characters stay as they are; a line to paste is made from CommandWords instead.
func Command(name string, argv, args []string) string {
	return shellwords.JoinLiteral(CommandWords(name, argv, args)...)
}

// CommandWords returns the words of a task's command. A script appears by its name, not its text.
func CommandWords(name string, argv, args []string) []string {
	if len(argv) == 0 {
		argv = append([]string{name}, args...)
	}
	if i := slices.Index(argv, api.ScriptPath); i > 4 && isScriptLauncher(argv[2]) {
		argv = append([]string{argv[3]}, argv[i+1:]...)
	}
	return argv
}

// isScriptLauncher reports whether shell code starts a script of --script, which is an argument or a sent file.
func isScriptLauncher(code string) bool {
	return strings.HasPrefix(code, api.ScriptPrefix) || strings.HasPrefix(code, `exec 3<"$1" && `)
}

// NamedCommand returns the command line of a task, after the name of its schedule or its own,
// unless that is only the program's.
func NamedCommand(t *api.TaskRow) string {
	name, command := cmp.Or(Text(t.Schedule), t.Name), Command(t.Name, t.Argv, t.Args)
	if program, _, _ := strings.Cut(command, " "); name == "" || name == path.Base(program) {
		return command
	}
	return name + ": " + command
}

// Index returns a log index, or "0" if it is unknown.
func Index(position *string) string {
	if position == nil {
		return "0"
	}
	return *position
}

// Text returns *s, or "" if s is nil.
func Text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// Processes returns "a process" or "N processes".
func Processes(n int) string {
	if n == 1 {
		return "a process"
	}
	return fmt.Sprintf("%d processes", n)
}

// TimeLayout is the layout of a time with its zone.
const TimeLayout = "2006-01-02 15:04:05 MST"

// LocalTimes rewrites the UTC times in a node's message for zone.
func LocalTimes(text string, zone *time.Location) string {
	return regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`).ReplaceAllStringFunc(text, func(word string) string {
		at, err := time.Parse(time.RFC3339, word)
		if err != nil {
			return word
		}
		return at.In(zone).Format(TimeLayout)
	})
}

// ValidUTF8 replaces invalid bytes with U+FFFD.
func ValidUTF8(line []byte) string {
	if utf8.Valid(line) {
		return string(line)
	}
	return string(bytes.ToValidUTF8(line, []byte("\uFFFD")))
}

// BlobSize formats the size of a task's files or input. It returns "" for nil.
func BlobSize(b *api.Blob) string {
	if b == nil {
		return ""
	}
	return Size(b.Size)
}

// Number formats an optional number; nil is "".
func Number(n *int) string {
	if n == nil {
		return ""
	}
	return strconv.Itoa(*n)
}

// Role formats the role of a member, or the role and pool of a worker.
func Role(role, pool string) string {
	if pool == "" {
		return role
	}
	return role + " (" + pool + ")"
}
