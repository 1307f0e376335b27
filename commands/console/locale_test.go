package console

import (
	"strings"
	"testing"
)

func TestAnASCIITerminalGetsAnotherMark(t *testing.T) {
	var out strings.Builder
	if n, err := (asciiWriter{&out}).Write([]byte("a… b…")); n != len("a… b…") || err != nil || out.String() != "a~ b~" {
		t.Errorf("%d, %v: %q", n, err, &out)
	}
}

func TestWhatIsCutIsMarkedAsTheLocaleCanShow(t *testing.T) {
	for locale, want := range map[string]string{"C": "ab~", "de_DE.utf8": "ab…"} {
		t.Setenv("LC_ALL", locale)
		if got := ForLocale([]string{"ab…"}); got[0] != want {
			t.Errorf("%s: %q", locale, got)
		}
	}
}
