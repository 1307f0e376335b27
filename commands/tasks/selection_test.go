package tasks_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hb/core/client/clienttest"
)

// startNode starts a real node with the hb of this test.
func startNode(t *testing.T, args ...string) *clienttest.Node {
	t.Setenv("HB_BINARY", "hb")
	return clienttest.Start(t, args...)
}

// tryHB runs hb as a client of n.
func tryHB(n *clienttest.Node, stdin string, args ...string) (stdout, stderr string, code int) {
	var out, errs strings.Builder
	cmd := exec.Command("hb", append([]string{"--socket", n.Socket, "--timeout", "1m"}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stdout = &out
	cmd.Stderr = &errs
	_ = cmd.Run() // the code tells
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// mustHB is tryHB for a command that has to succeed.
func mustHB(t *testing.T, n *clienttest.Node, stdin string, args ...string) string {
	t.Helper()
	stdout, stderr, code := tryHB(n, stdin, args...)
	if code != 0 {
		t.Fatalf("hb %q exits %d: %s", args, code, stderr)
	}
	return stdout
}

func TestEachCommandSelectsTheSameMachines(t *testing.T) {
	n := startNode(t, "--name", "db1", "--tag", "role=db")
	n.Join(t, "--name", "web1", "--tag", "role=web")
	n.Join(t, "--name", "web2")
	mustHB(t, n, "", "wait", "members=3")
	commands := []string{
		"members -o plain NAMES",
		"probe -o plain NAMES",
		"exec ON -- echo",
		"exec --dry-run ON -- echo",
		"run --all ON -- echo",
		"run --all --dry-run ON -- echo",
		"submit --wait --all ON -- echo",
		"copy ON --to " + t.TempDir() + " doc.go",
	}
	for _, form := range []struct{ list, where, want string }{
		{"web2,db1", "", "db1 web2"},
		{"web2\r\nweb1", "", "web1 web2"},
		{"web[1-2]", "", "web1 web2"},
		{"web[2],db[1]", "", "db1 web2"},
		{"web[12]", "", ""},
		{"web[1-3]", "", ""},
		{"!web[12]", "", ""},
		{"web*", "", "web1 web2"},
		{"??1", "", "db1"},
		{"[a-e]*", "", "db1"},
		{"web*,!web1", "", "web2"},
		{"!web1", "", "db1 web2"},
		{"!web[1-2]", "", "db1"},
		{"!d*,*1", "", "web1"},
		{"", "role=web", "web1"},
		{"", "role != web", "db1 web2"},
		{"", "role!=web,role!=db", "web2"},
		{"web*", "role!=web", "web2"},
		{"", `role=""`, "web2"},
		{"", "role=", ""},
		{"", "role!=", ""},
		{"!web1,web2", "", ""},
		{"web*,!web1,web2", "", ""},
		{"web*,web2,!web1", "", "web2"},
		{"", "role!=web,db", ""},
		{"mail*", "", ""},
		{"web*,!wbe1", "", ""},
		{"web1,!web*", "", ""},
	} {
		for _, command := range commands {
			if form.where != "" && strings.HasPrefix(command, "probe") {
				continue // it has no --where
			}
			stdout, stderr, code := tryHB(n, "", withSelection(command, form.list, form.where)...)
			if _, conclusion, dry := strings.Cut(stdout, "it would run on"); dry {
				stdout = conclusion
			}
			stdout = regexp.MustCompile(`\t.*`).ReplaceAllString(stdout, "") // later fields may name other machines
			names := regexp.MustCompile(`\b(web|db)\d\b`).FindAllString(stdout, -1)
			slices.Sort(names)
			if got := strings.Join(slices.Compact(names), " "); got != form.want || (code == 0) != (got != "") {
				t.Errorf("hb %s with %q: got %q and exit code %d\n%s", command, form, got, code, stderr)
			}
		}
	}
}

// withSelection returns the words of a command, with a selection in the place of NAMES or ON.
func withSelection(command, list, where string) (args []string) {
	for word := range strings.FieldsSeq(command) {
		switch {
		case word != "NAMES" && word != "ON":
			args = append(args, word)
			continue
		case list != "" && word == "ON":
			args = append(args, "--on", list)
		case list != "":
			args = append(args, list)
		}
		if where != "" {
			args = append(args, "--where", where)
		}
	}
	return args
}

func TestMachinesTakeTurnsInTheOrderOfOn(t *testing.T) {
	n := startNode(t, "--name", "a")
	n.Join(t, "--name", "b")
	n.Join(t, "--name", "c", "--slots", "1")
	mustHB(t, n, "", "wait", "members=3")
	for _, c := range []struct{ command, want string }{
		{"exec", "abc"},
		{"exec --on c,a,b", "cab"},
		{"exec --on b,*", "bac"},
		{"exec --on *,a", "bca"},
		{"exec --on a,*,a", "abc"},
		{"run --on c,b,a", "cba"},
		{"run --drain --on c,b", "cb"},
	} {
		if strings.HasPrefix(c.command, "run") { // a busy machine keeps its place
			mustHB(t, n, "", "submit", "--on", "c", "--", "sleep", "1")
		}
		log := filepath.Join(t.TempDir(), "log")
		mustHB(t, n, "", append(strings.Fields(c.command), "--parallel", "1", "--", "sh", "-c", `printf $HB_NODE >>"$0"`, log)...)
		if got, err := os.ReadFile(log); string(got) != c.want {
			t.Errorf("hb %s: got %q (%v), want %q", c.command, got, err, c.want)
		}
	}
}

func TestTurnsArePrintedInTheirOrder(t *testing.T) {
	n := startNode(t, "--name", "a")
	n.Join(t, "--name", "b")
	mustHB(t, n, "", "wait", "members=2")
	// The long output of b is still on its way when a prints.
	const script = `[ $HB_NODE = a ] || seq 200000; echo end`
	got := mustHB(t, n, "", "exec", "--parallel", "1", "--on", "b,a", "--", "sh", "-c", script)
	if want := "b: end\na: end\n"; !strings.HasSuffix(got, want) {
		t.Errorf("the output ends with %q, want %q", got[max(0, len(got)-40):], want)
	}
}
