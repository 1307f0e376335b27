package shellwords

import (
	"strings"
	"testing"
)

func TestCheckArgv(t *testing.T) {
	for line, want := range map[string]string{
		"":                 "",
		" curl  -f x ":     "curl,-f,x",
		"a | grep -q well": "/bin/sh,-c,a | grep -q well",
		"! test -e f":      "/bin/sh,-c,! test -e f",
		"test ! -e f":      "test,!,-e,f",
		"grep -E a|b f":    "grep,-E,a|b,f",
	} {
		if got := strings.Join(CheckArgv(line), ","); got != want {
			t.Errorf("CheckArgv(%q) = %q, want %q", line, got, want)
		}
	}
}

func TestSyntax(t *testing.T) {
	for line, want := range map[string]string{
		"echo sick|grep -q well": "sick|grep", "ok >/dev/null": ">/dev/null", "a; b": "a;", "a&&b": "a&&b", "a &": "&",
		"test -e $HOME/f": "$HOME/f", "kill -0 $(cat f)": "$(cat", "ls ~/f": "~/f", "ls /run/*.pid": "/run/*.pid",
		"grep 'a b' f": "'a", `psql --command="select 1"`: `--command="select`,
		"curl http://h/p?a=1&b=2": "", "grep ^ok.*$ f": "", "redis-server --bind *": "", "echo it's": "", "": "",
	} {
		if got := Syntax(strings.Fields(line)); got != want {
			t.Errorf("Syntax(%q) = %q, want %q", line, got, want)
		}
	}
}
