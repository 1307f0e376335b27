package render

import (
	"strings"
	"testing"
	"unicode"

	"hb/core/text/shellwords"
)

func TestSafeChangesNoQuotedWord(t *testing.T) {
	for r := range unicode.MaxRune {
		if harmless(r) {
			continue
		}
		quoted := shellwords.Quote("a" + string(r) + "\xff")
		if got := Safe(quoted); got != quoted {
			t.Errorf("Safe(%q) = %q, want it unchanged", quoted, got)
		}
	}
}

func TestANarrowTerminalBreaksNoCommand(t *testing.T) {
	const command = "chown -R hb '/srv/two  spaces' && chmod -R go= '/srv/two  spaces'/pki"
	var pairs, entries strings.Builder
	if err := Pairs(&pairs, [][2]string{{"to do", command}}, 30, false, "to do"); err != nil {
		t.Fatal(err)
	}
	page := Entries{Width: 30}
	page.Command("do", command)
	if err := page.Write(&entries); err != nil {
		t.Fatal(err)
	}
	for _, got := range []string{pairs.String(), entries.String()} {
		if !strings.Contains(got, " "+command+"\n") {
			t.Errorf("got %q, want %q on one line", got, command)
		}
	}
}
