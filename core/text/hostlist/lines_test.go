package hostlist

import (
	"slices"
	"strings"
	"testing"
)

func TestAListMayHaveLines(t *testing.T) {
	for _, list := range []string{"a\nb1\nb3", "a\r\n\r\n b[1,3]\r\n", "a,\nb1,b3"} {
		if got, err := Expand(list); !IsList(list) || !slices.Equal(got, []string{"a", "b1", "b3"}) {
			t.Errorf("Expand(%q) = %q, %v", list, got, err)
		}
	}
}

func TestCleanReadsAFileFromWindowsLikeOneFromUnix(t *testing.T) {
	for word, want := range map[string]string{
		"a": "a", "a\n": "a\n", "a\r": "a", "\ufeffa": "a", "\ufeffa\r\nb\r": "a\nb", "\xff\xfea\r\nb\r": "a\nb", "a\rb\r": "a\nb",
		"\r": "\r", "\ufeff": "\ufeff",
	} {
		if got := Clean(word); got != want {
			t.Errorf("Clean(%q) = %q, want %q", word, got, want)
		}
	}
}

func TestCleanRemovesComments(t *testing.T) {
	for word, want := range map[string]string{
		"# web\na\nb[1,3]\t# not c, d[ or e*\n#f": "a\nb[1,3]",
		"\ufeff# web\r\na\r\nb\r":                 "a\nb",
		"a,#b\nc":                                 "a,\nc",
		// One name does not become a list.
		"# web\na":   "a",
		"a # web":    "a",
		"a\n\n  # b": "a",
		"a#b":        "a#b",
		// The empty word would select any member.
		"# a":         "# a",
		"# a\n \n# b": "# a\n \n# b",
	} {
		if got := Clean(word); got != want {
			t.Errorf("Clean(%q) = %q, want %q", word, got, want)
		}
	}
}

func TestTheHintForAnUnknownNameFitsTheMistake(t *testing.T) {
	for word, want := range map[string]string{
		"@hosts":  `--on "$(cat FILE)"`,
		"^hosts":  `--on "$(cat FILE)"`,
		"./hosts": `--on "$(cat FILE)"`,
		"#":       "outside of comments",
		"@leader": "hb members lists them",
		"web9":    "hb members lists them",
	} {
		if got := UnknownHint(word, nil); !strings.HasSuffix(got, want) {
			t.Errorf("UnknownHint(%q) = %q, want it to end in %q", word, got, want)
		}
	}
}
