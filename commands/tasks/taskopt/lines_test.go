package taskopt

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/items"
)

func TestLinesAreReadAsTheyWereMeant(t *testing.T) {
	for _, c := range []struct {
		name, text string
		null       bool
		want       []string
	}{
		{"plain", "a\nb c\n", false, []string{"a", "b c"}},
		{"the last without an end", "a\nb", false, []string{"a", "b"}},
		{"empty ones", "\n\na\n\nb\n\n", false, []string{"a", "b"}},
		{"none", "\n", false, nil},
		{"as Windows saves them", "\ufeffa\r\nb\r\n", false, []string{"a", "b"}},
		{"in UTF-16", "\xff\xfea\x00\n\x00b\x00\n\x00", false, []string{"a", "b"}},
		{"with both kinds of ends", "a\r\nb\nc\r", false, []string{"a", "b", "c"}},
		{"quotes and spaces", " 'a\" \n$(b)\n", false, []string{" 'a\" ", "$(b)"}},
		{"names that are not UTF-8", "caf\xe9\n", false, []string{"caf\xe9"}},
		{"zero bytes", "a\nb\x00c\r\n\x00\x00d", true, []string{"a\nb", "c\r\n", "d"}},
	} {
		lines, err := readLines(strings.NewReader(c.text), "-", c.null)
		if got := fmt.Sprintf("%q", lines); err != nil || got != fmt.Sprintf("%q", c.want) && len(lines)+len(c.want) > 0 {
			t.Errorf("%s: %s, %v", c.name, got, err)
		}
	}
}

func TestLinesThatNoCommandTakesAreRefused(t *testing.T) {
	long := strings.Repeat("x", items.MaxLine)
	many := strings.Repeat("x\n", ledger.MaxItems)
	for _, c := range []struct{ name, text, why string }{
		{"a line too long", "a\n" + long + "x\n", "line 2"},
		{"one line too many", many + "x\n", "more than 100000 lines"},
		{"one line too many, without an end", many + "x", "more than 100000 lines"},
		{"zero bytes", "a\x00b\x00", "zero byte"},
	} {
		_, err := readLines(strings.NewReader(c.text), "-", false)
		var fault *core.Fault
		if !errors.As(err, &fault) || fault.Code != core.CodeBadInput || !strings.Contains(fault.Message, c.why) || fault.Hint == "" && c.name != "a line too long" {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	for _, text := range []string{long, many} {
		if _, err := readLines(strings.NewReader(text), "-", false); err != nil {
			t.Errorf("what just fits: %v", err)
		}
	}
	if _, err := readLines(endless{}, "-", false); !errors.Is(err, errTooManyLines) {
		t.Errorf("of lines without end: %v", err)
	}
	gone := filepath.Join(t.TempDir(), "gone")
	if _, err := readLines(nil, gone, false); err == nil || !strings.Contains(err.Error(), gone) {
		t.Errorf("a file that is gone: %v", err)
	}
	if _, err := readLines(nil, filepath.Dir(gone), false); err == nil {
		t.Error("a directory has lines")
	}
	if err := os.WriteFile(gone, []byte("a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if lines, err := readLines(nil, gone, false); err != nil || len(lines) != 1 {
		t.Errorf("a file: %q, %v", lines, err)
	}
}

// endless is yes(1).
type endless struct{}

func (endless) Read(b []byte) (int, error) {
	return copy(b, bytes.Repeat([]byte("y\n"), len(b)/2+1)), nil
}
