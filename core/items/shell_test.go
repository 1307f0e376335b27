package items

import (
	"os/exec"
	"testing"
)

func TestAShellNeverReadsALineAsCode(t *testing.T) {
	const line = `d/Tom; echo 'Jerry' "$(id)" *.txt`
	item := Item{N: 3, Line: []byte(line)}
	for code, want := range map[string]string{
		`printf [%s] {}`:              "[" + line + "]",
		`printf [%s] "a {} b" {#}`:    "[a " + line + " b][3]",
		`printf [%s] 'a {//} b' {}`:   "[a d b][" + line + "]",
		`printf [%s] \'{//} "\"{//}"`: `['d]["d]`,
		`printf [%s] "it's" {//}`:     "[it's][d]",

		`printf [%s] "$(printf %s. {})"`:     "[" + line + ".]",
		`printf [%s] "$(printf %s. "{}")"`:   "[" + line + ".]",
		"printf [%s] \"`printf %s. {}`\"":    "[" + line + ".]",
		`printf [%s] $(({#} << (1))) {//}`:   "[6][d]",
		`printf [%s] \{//} "\{//}" a#'{//}'`: `[d][\d][a#d]`,

		`f() { printf [%s] {//}; }; f x`:    "[d]",
		`set -eu -- x; printf [%s] {//} $1`: "[d][x]",

		"# don't {}\nprintf [%s] {}":                "[" + line + "]",
		"cat <<X\nit's {}\nX\nprintf [%s] {}":       "it's " + line + "\n[" + line + "]",
		"cat <<-'X'\n\t$0 `a` \\{}\n\tX\necho {//}": "$0 `a` \\" + line + "\nd\n",
	} {
		rewritten, marks := ShellArguments(code)
		args := []string{"-c", item.Fill(rewritten), "name"}
		for _, mark := range marks {
			args = append(args, item.Fill(mark))
		}
		if got, err := exec.Command("sh", args...).Output(); err != nil || string(got) != want {
			t.Errorf("%s, as %s, printed %s, want %s: %v", code, rewritten, got, want, err)
		}
	}
}

func FuzzShellArgumentsLeaveNoMark(f *testing.F) {
	f.Add(`a {} "{.}" '{/}' \{#} {{}}`)
	f.Add("cat <<'X' \"$(a {})\" # {}\n{}\nX\n$(({#}))")
	f.Fuzz(func(t *testing.T, code string) {
		if rewritten, marks := ShellArguments(code); Marked(rewritten) || !Marked(code) && len(marks) > 0 {
			t.Errorf("%q became %q with %q", code, rewritten, marks)
		}
	})
}

// A file of schedules that is applied again must give the command that the cluster has stored.
func TestPlainCodeReadsPositionalParameters(t *testing.T) {
	for _, start := range []string{"", "set -e; ", "set -euo pipefail\n", "set -o pipefail +x && ", "x=$(date); "} {
		if got, _ := ShellArguments(start + "rm {}"); got != start+`rm "${1}"` {
			t.Errorf("got %q, want %q", got, start+`rm "${1}"`)
		}
	}
}
