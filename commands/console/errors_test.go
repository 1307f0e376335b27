package console_test

import (
	"errors"
	"strings"
	"testing"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core"
)

func TestAnErrorIsOneLineAndAHint(t *testing.T) {
	for _, c := range []struct {
		err   error
		quiet bool
		code  int
		want  string
	}{
		{nil, false, 0, ""},
		{call.Exit(7), false, 7, ""},
		{core.Faultf(69, "no node"), false, 69, "hb: no node\n"},
		{core.Faultf(69, "no node").WithHint("start one"), false, 69, "hb: no node\nhint: start one\n"},
		{core.Faultf(69, "no node").WithHint("start one"), true, 69, ""},
		{core.Faultf(69, "no node").WithHint("start one; or sh -c 'a; b'\n"), false, 69, "hb: no node\nhint: start one\nhint: or sh -c 'a; b'\\n\n"},
		{call.Usagef("what?"), true, 64, "hb: what?\n"},
		{core.Faultf(66, "no task \"\x1b[2J\nX\""), false, 66, "hb: no task \"\\x1b[2J\\nX\"\n"},
		{errors.New("odd"), false, 70, "hb: odd\n"},
	} {
		var out strings.Builder
		if code := console.Report(&out, c.err, c.quiet); code != c.code || out.String() != c.want {
			t.Errorf("%v: code %d, %q; want %d, %q", c.err, code, out.String(), c.code, c.want)
		}
	}
}
