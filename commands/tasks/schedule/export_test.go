package schedule

import (
	"reflect"
	"strings"
	"testing"

	"hb/core/config"
	"hb/core/consensus/ledger"
)

func TestATextIsTheSameBehindTOML(t *testing.T) {
	odd := strings.Split("aé\"'\\\n\t\r\x00\x1b\x7f\u202e# =", "")
	for _, first := range odd {
		for _, second := range odd { // each beside each, and at both ends
			text := first + second + first
			tree, _, findings := config.Tree("x", []byte("a = "+quoted(text)+"\nb = "+quotedList([]string{text, "b"})+"\n"), maxScheduleFile)
			if len(findings) > 0 || tree["a"] != text || !reflect.DeepEqual(tree["b"], []any{text, "b"}) {
				t.Fatalf("%q became %q: %v", text, tree, findings)
			}
		}
	}
}

func TestExportedTextEscapesWhatATerminalObeys(t *testing.T) {
	if got, want := quoted("ä\u009b\u202e\U000e0001\n"), `"ä\u009B\u202E\U000E0001\n"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTheLargestExportIsShortEnoughToApply(t *testing.T) {
	command := quotedList([]string{strings.Repeat("\x01", ledger.SmallSpec)})
	const otherKeys = 8 << 10
	if size := ledger.MaxSchedules * (len(command) + otherKeys); size > maxScheduleFile {
		t.Errorf("an export can take %d bytes, want at most the %d that are read", size, maxScheduleFile)
	}
}
