package render

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"hb/core/items"
)

// runHint has a shell split the command in a hint, and runs it as hb would for one line of a list.
func runHint(t *testing.T, hint, line string) string {
	t.Helper()
	_, command, _ := strings.Cut(hint, ": ")
	split, err := exec.Command("sh", "-c", `printf '%s\0' `+command).Output()
	if err != nil {
		t.Fatalf("%q: %v", hint, err)
	}
	var argv []string
	for word := range strings.SplitSeq(strings.TrimSuffix(string(split), "\x00"), "\x00") {
		argv = append(argv, items.Item{N: 7, Line: []byte(line)}.Fill(word))
	}
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(cmd.Environ(), "HB_ARRAY_ITEM="+line)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%q: %v", hint, err)
	}
	return strings.TrimSpace(string(out))
}

func TestShellHintsRun(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("lib.sh", []byte(`echo "$1"`), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, argv := range map[string][]string{
		"1":  {"A=1", "echo $A | cat"},
		"2":  {"A=1", "B=2", "printenv", "B"},
		"3":  {"A=3 printenv A"},
		"4":  {"source", "lib.sh", "4"},
		"5":  {"true && source ./lib.sh 5"},
		"6":  {"ulimit -u >/dev/null && echo 6"},
		"cd": {"command", "-v", "cd"},
		"/":  {"cd", "/", "&&", "pwd"},
		"$A": {"source", "/dev/null", ";", "echo", "$A", "|", "cat"},
		"":   {"A=1", "cd", "/"},
	} {
		if got := runHint(t, ShellHint(argv), ""); got != want {
			t.Errorf("%q: got %q, want %q", argv, got, want)
		}
	}
	for _, argv := range [][]string{nil, {"ls"}, {"A=1"}, {"A=1", "B=2"}} {
		if hint := ShellHint(argv); hint != "" {
			t.Errorf("%q: got %q, want no hint", argv, hint)
		}
	}
}

func TestShellHintsForListsKeepEachLineWhole(t *testing.T) {
	const line = "a  $b;.c"
	for _, c := range []struct {
		argv []string
		want string
	}{
		{[]string{`echo {}`}, line},
		{[]string{`echo "{}.txt"`}, line + ".txt"},
		{[]string{`echo '{}.txt'`}, line + ".txt"},
		{[]string{`echo {.}.txt`}, "a  $b;.txt"},
		{[]string{`echo $(({#}+1))`}, "8"},
		{[]string{`echo done`, "{}"}, "done " + line},
		{[]string{`A=1 echo x`, "{}"}, "x " + line},
		{[]string{`echo x;`, "{}"}, "x"},
		{[]string{`for i in 1; do echo $i; done`, "{}"}, "1"},
		{[]string{"A={}", `echo "$A"`}, line},
		{[]string{`echo "$HB_ARRAY_ITEM"`, "{}"}, line},
		{[]string{"cd", "/", "&&", "echo", "{}"}, line},
		{[]string{"exec", "echo", "{}"}, line},
		{[]string{"exec", "echo", "{#}", "{}"}, "7 " + line},
	} {
		if got := runHint(t, ListShellHint(c.argv, nil), line); got != c.want {
			t.Errorf("%q: got %q, want %q", c.argv, got, c.want)
		}
	}
}

func TestShellHintsDoNotTakeAPatternForAnOperator(t *testing.T) {
	const line = ">sp|P1"
	t.Chdir(t.TempDir())
	if err := os.WriteFile("seq.fa", []byte(line+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, argv := range [][]string{
		{"exec", "grep", ">", "seq.fa"},
		{"command", "grep", "|", "seq.fa"},
		{"cd", ".", "&&", "grep", ">", "seq.fa"},
	} {
		if got := runHint(t, ShellHint(argv), ""); got != line {
			t.Errorf("%q: got %q, want %q", argv, got, line)
		}
	}
}
