// Package shelltest helps to test that the commands in hints can be pasted into a shell.
package shelltest

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// AwkwardNames returns words that a shell would split, expand or run if they were badly quoted.
// Each can be the name of a file.
func AwkwardNames() []string {
	return []string{
		"two  words", "it's", `a"b\n`, "$HOME;echo `id`", "(a|b)&*", "100%s #!",
		"two\nlines", "tab\tand\rreturn", "last line\n", "caf\xe9 \x1b[1m\u202e",
	}
}

// Check fails the test unless sh splits command into the words in want.
func Check(t *testing.T, command string, want ...string) {
	t.Helper()
	sh := exec.Command("sh", "-c", `printf '%s\0' `+command)
	sh.Dir = t.TempDir()
	out, err := sh.CombinedOutput()
	got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("sh splits %q\ninto %q (error: %v)\nwant %q", command, got, err, want)
	}
}

// Between returns the part of text after the first start, up to the next end. An empty end stands
// for the end of the line. It fails the test if there is no such part.
func Between(t *testing.T, text, start, end string) string {
	t.Helper()
	_, line, found := strings.Cut(text, start)
	if !found {
		t.Fatalf("got %q, want a line with %q", text, start)
	}
	line, _, _ = strings.Cut(line, "\n")
	if end == "" {
		return line
	}
	part, _, found := strings.Cut(line, end)
	if !found {
		t.Fatalf("got %q, want %q after %q", text, end, start)
	}
	return part
}
