package ledger

import (
	"regexp"
	"strings"
	"testing"
)

func FuzzUserName(f *testing.F) {
	grammar := regexp.MustCompile(`^[\pL\pN_][\pL\pN_.@\\-]{0,127}\$?$`)
	longest := strings.Repeat("é", 128)
	for _, name := range []string{
		"backup", "1000", "_apt", "www-data", "a.b@example.org", `DOMAIN\user`, "host$", longest, longest + "$",
		"", "$", "a$$", "a$b", "-a", ".a", "a b", "a:b", "a/b", "a\n", "a\xff", longest + "a",
	} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		got, want := isUserName(name), grammar.MatchString(name)
		if got != want {
			t.Errorf("isUserName(%q) = %v, want %v", name, got, want)
		}
	})
}
