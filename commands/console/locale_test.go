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
