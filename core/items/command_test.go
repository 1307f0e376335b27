package items

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// awkward is a line that changes any script into which it is pasted.
const awkward = "d/Tom;  echo 'Jerry' \"$(id)\" `id` \\ *\nX\n.txt"

// output runs a command for a line, and returns what it prints.
func output(t *testing.T, argv []string, line string) string {
	t.Helper()
	argv = slices.Clone(argv)
	for i, word := range argv {
		argv[i] = Item{N: 3, Line: []byte(line)}.Fill(word)
	}
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		t.Errorf("%q: %v: %s", argv, err, out)
	}
	return string(out)
}

// eachShell runs a subtest for each of the shells that is installed.
func eachShell(t *testing.T, shells string, test func(t *testing.T, shell string)) {
	for shell := range strings.FieldsSeq(shells) {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				t.Skipf("SKIPPED: no %s here, so its scripts are NOT tested", shell)
			}
			test(t, shell)
		})
	}
}

// checkScripts compares each script on an awkward line with the same script on a plain word, which
// can be pasted into it.
func checkScripts(t *testing.T, shell string, scripts []string) {
	for _, script := range scripts {
		for _, args := range [][]string{nil, {"name"}, {"name", "a b", "{}", ""}} {
			argv := append([]string{shell, "-c", script}, args...)
			want := strings.ReplaceAll(output(t, argv, "WORD"), "WORD", awkward)
			if got := output(t, ShellCommand(argv), awkward); got != want {
				t.Errorf("%q, as %q, printed %q, want %q", argv, ShellCommand(argv), got, want)
			}
		}
	}
}

func TestALineIsOneWordOfAScript(t *testing.T) {
	eachShell(t, "sh dash bash zsh", func(t *testing.T, shell string) {
		checkScripts(t, shell, []string{
			`printf '[%s]' {} "{}" '{}' a{}b {#}`,
			`printf '[%s]' "$0" "$#" "$1" "$@" "$*" {}`,
			`f() { printf '[%s]' {} "$1"; }; f x`,
			`set -- x y; shift; printf '[%s]' {} "$@"`,
			`printf '[%s]' "$(case a in a) printf %s {};; (b) ;; esac)" {}`,
			`printf '[%s]' "$(echo in case of)" {} "{}"`,
			"printf '[%s]' \"`printf %s \\\"{}\\\"`\"",
			`x={}.end; printf '[%s]' "${x#{}}" "${x#"{}"}" "${y:-{}}" ${y:-{}}`,
			`case {} in {}) echo same;; esac`,
			"cat <<!\nit's {}\n!\nprintf '[%s]' {}",
			"cat <<'THE END'\n$0 it's {}\nTHE END\nprintf '[%s]' {}",
			"cat <<E\"N\"D; cat <<-X\n$0 {} \\\nEND\n\t$# {}\n\tX\nprintf '[%s]' {}",
			"cat <<''\n$0 {}\n\nprintf '[%s]' {}",
			"# it's {}\nprintf '[%s]' {}",
		})
	})
	eachShell(t, "bash zsh", func(t *testing.T, shell string) {
		checkScripts(t, shell, []string{
			`printf '[%s]' $'\'\t{}\t' {}`,
			"(( x = {#} << 2 ))\nprintf '[%s]' $x {}",
			`a=({} "{}"); printf '[%s]' "${a[@]}"; cat <<<{}; cat <(printf %s {})`,
			`[[ {} == {} ]] && echo same`,
		})
	})
}

func TestADollarSignBeforeAPlaceholder(t *testing.T) {
	eachShell(t, "dash bash zsh", func(t *testing.T, shell string) {
		argv := ShellCommand([]string{shell, "-c", `printf '[%s]' ${#} "${#}0" ${} "${}"`, "name", "a", "b"})
		if got, want := output(t, argv, "5"), "[2][20][$5][$5]"; got != want {
			t.Errorf("%q printed %q, want %q", argv, got, want)
		}
	})
}

func TestTheScriptIsFoundAmongOtherWords(t *testing.T) {
	for _, command := range []string{
		"/bin/sh -ec CODE", "sh -ce CODE", "sh -c -e CODE", "sh -c -- CODE", "sh +e -u -c CODE",
		"bash -o pipefail -c CODE", "bash -euo pipefail -c CODE", "bash -co pipefail CODE", "bash -O extglob -c CODE",
		"bash --norc --rcfile /dev/null -c CODE", "zsh -onoclobber -c CODE", "zsh -O -c CODE", "zsh --emulate sh -c CODE",
		"env -i A=b timeout 60 sh -c CODE", "env -u sh sh -c CODE", `sh -c "$@" sh sh -c CODE`,
		"find / -maxdepth 0 -exec sh -c CODE ;",
	} {
		argv := strings.Fields(command)
		argv[slices.Index(argv, "CODE")] = `printf '[%s]' {} {//}`
		eachShell(t, argv[0], func(t *testing.T, _ string) {
			if got, want := output(t, ShellCommand(argv), awkward), "["+awkward+"][d]"; got != want {
				t.Errorf("%q printed %q, want %q", ShellCommand(argv), got, want)
			}
		})
	}
}

func TestOtherCommandsStayAsTheyAre(t *testing.T) {
	for _, argv := range [][]string{
		{"sh", "-c", "{}"},
		{"bash", "-ec", " {}\n"},
		{"sh", "-c", `rm "$1"`, "sh", "{}"},
		{"sh", "job.sh", "-c", "{}.conf"},
		{"bash", "-o", "noclobber", "{}.sh"},
		{"grep", "bash", "-c", "{}.log"},
		{"ssh", "host", "sh", "-c", "'rm {}'"},
		{"sh", "-c"},
		ShellCommand([]string{"sh", "-c", "rm {}"}),
	} {
		if got := ShellCommand(argv); !slices.Equal(got, argv) {
			t.Errorf("%q became %q", argv, got)
		}
	}
}
