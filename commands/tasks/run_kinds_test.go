package tasks_test

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hb/commands/apptest"
	"hb/core"
	"hb/core/api"
	"hb/core/client/clienttest"
	"hb/netutil/nettest"
)

func TestEachKindOfRunWithEachOutputFlag(t *testing.T) {
	t.Parallel()
	node := clienttest.Start(t, "--name", "a", "--slots", "2")
	hb := func(t *testing.T, args ...string) (stdout, stderr string, code int) {
		var out, errs strings.Builder
		cmd := exec.Command("hb", append([]string{"--socket", node.Socket, "--timeout", "1m"}, args...)...)
		cmd.Stdout, cmd.Stderr = &out, &errs
		if slices.Contains(args, "--each") {
			cmd.Stdin = strings.NewReader("x\ny\n")
		}
		if err := cmd.Run(); cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return out.String(), errs.String(), cmd.ProcessState.ExitCode()
	}
	for _, kind := range []struct {
		flags  string
		labels []string // in front of the output of each run of the command
		folded string   // the label with --fold; empty if that is refused
	}{
		{"", []string{""}, ""},
		{"--all", []string{"a: "}, "a: "},
		{"--array 1-2", []string{"1: ", "2: "}, "1-2 (2): "},
		{"--each -", []string{"", ""}, ""},
		{"--all --drain", []string{"a: "}, "a: "},
	} {
		for _, flag := range []string{"", "-o plain", "--last-attempt", "--all-attempts", "--no-truncate", "--fold", "--keep-order", "--json", "-o jsonl", "--quiet"} {
			for _, exit := range []int{0, 3} {
				flags := fmt.Sprint(kind.flags, " ", flag)
				t.Run(fmt.Sprint(flags, " exit ", exit), func(t *testing.T) {
					script := fmt.Sprint("echo OUT; echo ERR >&2; exit ", exit)
					stdout, stderr, code := hb(t, append(strings.Fields("run "+flags), "--", "sh", "-c", script, "sh")...)
					if strings.Contains(flags, "--drain") && exit != 0 {
						defer hb(t, "resume", "a")
					}
					labels, wantCode := kind.labels, exit
					switch {
					case flag == "--fold" && kind.folded == "", flag == "--keep-order" && kind.flags != "--each -":
						labels, wantCode = nil, int(core.CodeUsage)
					case flag == "--fold":
						labels = []string{kind.folded}
					case flag == "--quiet" && stdout+stderr != "":
						t.Errorf("it prints %q and %q", stdout, stderr)
					case flag == "--quiet":
						labels = nil
					case strings.Contains(flag, "json"):
						checkRunJSON(t, stdout, len(labels))
						labels, stdout = nil, ""
					}
					if code != wantCode {
						t.Errorf("exit code %d, want %d: %s", code, wantCode, stderr)
					}
					notes := regexp.MustCompile(`(?m)^.*[^R\n]\n`) // hb's own lines do not end in ERR
					for word, got := range map[string]string{"OUT": stdout, "ERR": notes.ReplaceAllString(stderr, "")} {
						var want []string
						for _, label := range labels {
							want = append(want, label+word+"\n")
						}
						if lines := slices.Sorted(strings.Lines(got)); !slices.Equal(lines, want) {
							t.Errorf("got %q, want %q", lines, want)
						}
					}
				})
			}
		}
	}
}

// checkRunJSON checks that stdout is only JSON, and has the output of so many runs.
func checkRunJSON(t *testing.T, stdout string, runs int) {
	t.Helper()
	type output struct{ Stdout, Stderr string }
	found := 0
	for in := json.NewDecoder(strings.NewReader(stdout)); in.More(); {
		var doc struct {
			output
			Elements []output
			Result   api.Result
		}
		if err := in.Decode(&doc); err != nil {
			t.Fatalf("%v: %s", err, stdout)
		}
		for _, o := range append(doc.Elements, doc.output, output{doc.Result.StdoutTail, doc.Result.StderrTail}) {
			if o == (output{"OUT\n", "ERR\n"}) {
				found++
			}
		}
	}
	if found != runs {
		t.Errorf("the JSON has the output of %d runs, want %d: %s", found, runs, stdout)
	}
}

func TestWaitShowsTheProgressOfAnArray(t *testing.T) {
	t.Parallel()
	node := clienttest.Start(t, "--slots", "2")
	id, err := exec.Command("hb", "--socket", node.Socket, "submit", "--array", "1-3", "--", "sh", "-c", "test $HB_ARRAY_INDEX != 3 || exec sleep 100").Output()
	if err != nil {
		t.Fatal(err)
	}
	apptest.StartOnTerminal(t, node.Socket, "xterm", 80, 24, "task", "wait", strings.TrimSpace(string(id))).Until("67 %  2 of 3")
}

func TestOnlyATerminalGetsTheDetailsOfTasks(t *testing.T) {
	t.Parallel()
	node := clienttest.Start(t, "--name", "a", "--slots", "2")
	hb := func(args ...string) string {
		t.Helper()
		out, err := exec.Command("hb", append([]string{"--socket", node.Socket}, args...)...).Output()
		if err != nil {
			t.Fatalf("hb %v: %v", args, err)
		}
		return string(out)
	}
	hb("exec", "--on", "a", "--", "true")
	id := hb("submit", "--name", "sweep", "--array", "1-3", "--max-failures", "all", "--", "sh", "-c", "test $HB_ARRAY_INDEX = 3 && exec sleep 1000")
	nettest.Eventually(t, "two elements have failed", func() bool { return strings.Contains(hb("tasks", "--json"), `"done":2,"failed":2`) })
	got := apptest.StartOnTerminal(t, node.Socket, "dumb", 100, 24, "tasks").Rest()
	for _, want := range []string{`true +succeeded +a +\S+ \S+ +\d+m?s +0 +true`, id[:12] + `\w* +sweep +running +- +\S+ \S+ +\d[\w.]*s +- +\(2/3, 2 failed\)`} {
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("got\n%s\nwant a line like %s", got, want)
		}
	}
	if got := hb("tasks", "--json"); strings.Contains(got, `"started"`) || strings.Contains(got, `"machines"`) {
		t.Errorf("the JSON has the details, too: %s", got)
	}
	if got := hb("top"); !regexp.MustCompile(`RECENT TASKS\n.* running .*sweep.*\n +a +#3\n.* succeeded `).MatchString(got) {
		t.Errorf("got\n%s\nwant the list, its running element, and then the ended task", got)
	}
}
