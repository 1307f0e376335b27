package shellwords

import (
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestQuoteKeepsPlainWordsReadable(t *testing.T) {
	for word, want := range map[string]string{
		"": "''", "/etc/hb.toml": "/etc/hb.toml", "zone=süd": "zone=süd", "a b": "'a b'", "it's": `'it'\''s'`,
		"rm a\ncat b": `"$(printf 'rm a\ncat b')"`,
	} {
		if got := Quote(word); got != want {
			t.Errorf("Quote(%q) = %s, want %s", word, got, want)
		}
	}
}

func TestAShellReadsTheWordsThatWereQuoted(t *testing.T) {
	pieces := []string{"\n", "\n", "\\n", "%s", "$(echo x)", "$HOME", "-", "--", "7", "ü", "\u00a0", "\u202e", "\u2028", "\ufffd", "\xff", "\xc3"}
	for c := range rune(127) {
		pieces = append(pieces, string(c+1))
	}
	words := append([]string{""}, pieces...)
	r := rand.New(rand.NewPCG(1, 0))
	for range 500 {
		word := ""
		for range 2 + r.IntN(4) {
			word += pieces[r.IntN(1+r.IntN(len(pieces)))] // the first pieces come more often
		}
		words = append(words, word)
	}
	line := Join(words...)
	if !utf8.ValidString(line) || strings.ContainsFunc(line, isUnprintable) {
		t.Errorf("Join returned %q, want only printable characters", line)
	}
	for _, shell := range []string{"sh", "bash"} {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				t.Skipf("SKIPPED: %s is not installed, so how it reads quoted words is NOT tested in this run", shell)
			}
			for _, line := range []string{line, JoinLiteral(words...)} {
				cmd := exec.Command(shell)
				cmd.Dir = t.TempDir()
				cmd.Stdin = strings.NewReader(`printf '%s\0' ` + line)
				out, err := cmd.Output()
				got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
				if err != nil || len(got) != len(words) {
					t.Fatalf("got %d words and the error %v, want %d words", len(got), err, len(words))
				}
				for i, want := range words {
					if got[i] != want {
						t.Errorf("got %q, want %q", got[i], want)
					}
				}
			}
		})
	}
}
