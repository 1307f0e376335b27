package core_test

import (
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/text/shellwords"
)

func TestClauses(t *testing.T) {
	for _, want := range [][]string{
		nil,
		{"hb tasks lists them"},
		{"start this machine's node", "the members' logs say more", "or use --socket"},
		{"ss -lntup 'sport = 7117' shows the process", "--bind chooses another port"},
		{`to run it in a shell: sh -c 'echo '\''a; b'\''; rm x'`, "or write a script"},
		{`command = ["sh", "-c", "echo \"a; b\"; c"]`, "then reload"},
		{"it is too long (9 bytes; limit 8)", "shorten it"},
		{`find . -exec rm {} \; -print`},
		{"first", "id=$(hb task retry a); hb task wait $id"},
		{"a quote 'stays open; to the end"},
	} {
		text := strings.Join(want, "; ")
		if got := core.Clauses(text); !slices.Equal(got, want) {
			t.Errorf("Clauses(%q) = %q, want %q", text, got, want)
		}
	}
}

func FuzzClauses(f *testing.F) {
	f.Add("it's; (a")
	f.Add("a; \"b\n; c\\")
	f.Fuzz(func(t *testing.T, word string) {
		if got := strings.Join(core.Clauses(word), "; "); got != word {
			t.Errorf("the clauses of %q join to %q", word, got)
		}
		command := shellwords.Join("sh", "-c", word, word)
		got := core.Clauses("the task's command failed; " + command)
		if len(got) != 2 || got[1] != command {
			t.Errorf("the command %q is split: %q", command, got)
		}
	})
}
