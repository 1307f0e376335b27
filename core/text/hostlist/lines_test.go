package hostlist

import (
	"slices"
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
