package tasks_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/diff"

	"hb/commands"
	"hb/commands/fakenode"
	"hb/core/control"
)

var update = flag.Bool("update", false, "rewrite the recordings of options in testdata/commands")

// optionSamples returns a use of each option of a task, with the options that it depends on.
func optionSamples() []string {
	const id = "01hf7yat000400000000000000"
	return []string{
		"--on b", "--on a,b", "--pool spot", "--where disk=big", "--need gpu=1,mem=1G",
		"--after " + id, "--after-ended " + id, "--at 2100-01-01T10:00Z", "--in 1h", "--priority high", "--exclusive db", "--at-most db=5",
		"--retries 2", "--once", "--time-limit 1h", "--on-failure /bin/true", "--key k",
		"--env A=b", "--cwd /srv", "--script script", "--stdin", "--send lines", "--fetch out", "--exclude x --send script",
		"--each lines", "--all", "--array 1-3", "--parallel 2 --array 1-3", "--max-failures 2 --array 1-3", "--max-failures all --all",
		"--null --each lines", "--keep-order --each lines", "--fold --all", "--drain --all", "--reboot --drain --all", "--check true --drain --all",
		"--wait", "--dry-run", "--explain", "--name n", "--prefer idle", "--weight 2.5", "--keep 36h", "--no-queue", "--block",
		"--rerun", "--skip-down --all", "--last-attempt", "--all-attempts", "--no-truncate", "--grace 1m", "--urgent", "--cwd sub", "--need gpu=0,cpus=1",
		"--user root", "--retry-delay 10m --retries 2", "--colsep , --each lines", "--header --colsep , --each lines",
	}
}

// A recorder runs command lines against a fake node, and records their requests.
type recorder struct {
	socket string

	mu     sync.Mutex
	node   http.Handler
	refuse bool     // refuse the requests that are recorded
	fields []string // their fields that are not zero
}

func newRecorder(t *testing.T) *recorder {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"lines": "x\ny\n", "script": "#!/bin/sh\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := &recorder{socket: "socket"}
	l, err := net.Listen("unix", r.socket)
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: r, IdleTimeout: time.Second}
	go func() {
		_ = s.Serve(control.Limit(s, l, 1<<20, func(net.Conn) control.Caller { return control.Caller{Right: control.Admin} }))
	}()
	t.Cleanup(func() { _ = s.Close() })
	return r
}

// reset starts with an empty node.
func (r *recorder) reset(refuse bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.node = fakenode.New("").Handler()
	r.refuse = refuse
}

func (r *recorder) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	body, _ := io.ReadAll(req.Body)
	var doc any
	if r.refuse && json.Unmarshal(body, &doc) == nil {
		r.fields = append(flatten("", doc), req.URL.RequestURI())
		fakenode.WriteFault(w, http.StatusForbidden, `{"code":77,"message":"recorded","hint":null}`)
		return
	}
	req.Body = io.NopCloser(bytes.NewReader(body))
	r.node.ServeHTTP(w, req)
}

// flatten returns NAME=VALUE for each field of a JSON document that is not zero.
func flatten(name string, doc any) (fields []string) {
	if object, ok := doc.(map[string]any); ok {
		for _, key := range slices.Sorted(maps.Keys(object)) {
			fields = append(fields, flatten(strings.TrimPrefix(strings.TrimPrefix(name+"."+key, "."), "spec."), object[key])...)
		}
		return fields
	}
	text, _ := json.Marshal(doc)
	if slices.Contains([]string{"null", "false", "0", `""`, "[]"}, string(text)) {
		return nil
	}
	return []string{name + "=" + string(text)}
}

// varying matches IDs, hashes, times and temporary directories.
var varying = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\b[0-9a-f]{64}\b|\b\w{26}\b|\d{4}-\d\d-\d\d[T ][\d:.]+( ?[A-Z]+| ?[-+][\d:]+)?|/[^ "]*/001\b`)
})

// hb runs a command line, and returns its output. If it fails, the output is the exit code and the error.
func (r *recorder) hb(line string) (output string, ok bool) {
	args := append([]string{"hb", "--socket", r.socket}, strings.Fields(line)...)
	var stdout, stderr strings.Builder
	app := commands.AppWith("0.1.0", func(name string) bool { return name == args[3] })
	app.Reader, app.Writer, app.ErrWriter = strings.NewReader("input"), &stdout, &stderr
	if code := commands.Run(app, args); code != 0 {
		message, _, _ := strings.Cut(stderr.String(), "\n")
		return fmt.Sprintf("exit %d: %s", code, strings.TrimPrefix(message, "hb: ")), false
	}
	return stdout.String(), true
}

// request returns the fields of the request that a command sends with these flags, or its error.
func (r *recorder) request(command, flags string) []string {
	output, _ := r.hb(command + " " + flags + " -- prog")
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fields != nil {
		output, r.fields = strings.Join(r.fields, "\n"), nil
	}
	return stableLines(output)
}

// shown returns the lines that hb task show and hb schedule show print for these flags.
func (r *recorder) shown(flags string) (task, schedule, toml []string) {
	r.reset(false)
	lines := func(line string) []string { output, _ := r.hb(line); return stableLines(output) }
	if id, ok := r.hb("submit " + flags + " -- outcome succeeded"); ok && len(id) == 27 {
		task = lines("task show " + id)
	}
	if _, ok := r.hb("schedule add s @yearly " + flags + " -- prog"); ok {
		schedule, toml = lines("schedule show s"), lines("schedule show s --toml")
	}
	return task, schedule, toml
}

func stableLines(text string) (lines []string) {
	for line := range strings.Lines(varying().ReplaceAllString(text, "_")) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return lines
}

// without returns the elements of a that are not in b.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}

// checkRecording compares what record writes with a file of testdata/commands.
func checkRecording(t *testing.T, name string, record func(*recorder, *bytes.Buffer)) {
	path, err := filepath.Abs("../../testdata/commands/" + name)
	if err != nil {
		t.Fatal(err)
	}
	var got bytes.Buffer
	record(newRecorder(t), &got)
	if *update {
		if err := os.WriteFile(path, got.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, _ := os.ReadFile(path); !bytes.Equal(got.Bytes(), want) {
		t.Errorf("behaviour has changed (-update accepts that):\n%s", diff.Diff(name, want, "now", got.Bytes()))
	}
}

// The recording has what each option adds to the requests, and to the output of the show commands.
func TestOptionsAsRecorded(t *testing.T) {
	const many = "--on b --rerun --where disk=big --need gpu=1 --priority low --exclusive db --at-most db=5 --retries 2 --time-limit 1h " +
		"--on-failure /bin/true --env A=b --cwd /srv --array 1-3 --parallel 2 --max-failures 2 --prefer idle --weight 2 --keep 1h --no-queue"
	checkRecording(t, "options.txt", func(r *recorder, w *bytes.Buffer) {
		plain := map[string][]string{}
		for _, flags := range slices.Concat([]string{""}, optionSamples(), []string{many}) {
			fmt.Fprintln(w, strings.TrimSpace("hb "+flags))
			previous := ""
			write := func(label string, lines []string) {
				text := strings.Join(without(lines, plain[label]), "; ")
				if flags == "" {
					plain[label] = lines
				}
				if text != "" && text == previous {
					fmt.Fprintf(w, "  %s: same\n", label)
				} else if text != "" {
					fmt.Fprintf(w, "  %s: %s\n", label, text)
				}
				previous = text
			}
			r.reset(true)
			write("run", r.request("run", flags))
			write("submit", r.request("submit", flags))
			write("schedule add", r.request("schedule add s @yearly", flags))
			task, schedule, toml := r.shown(flags)
			write("task show", task)
			write("schedule show", schedule)
			write("toml", toml)
		}
	})
}

// The recording has the pairs whose request is not simply that of both options together.
func TestOptionPairsAsRecorded(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: pairs of options are NOT tested in this run")
	}
	checkRecording(t, "option-pairs.txt", func(r *recorder, w *bytes.Buffer) {
		r.reset(true)
		samples := without(optionSamples(), []string{"--wait", "--dry-run", "--explain", "--reboot --drain --all"})
		plain, alone := r.request("run", ""), map[string][]string{}
		for _, flags := range samples {
			alone[flags] = r.request("run", flags)
		}
		pairs := map[string][]string{} // by their effect
		for i, a := range samples {
			for _, b := range samples[i+1:] {
				got, both := r.request("run", a+" "+b), slices.Concat(alone[a], alone[b])
				effect := strings.Join(without(got, both), "; ")
				if lost := without(without(both, plain), got); len(lost) > 0 && !strings.HasPrefix(effect, "exit ") {
					effect += " without " + strings.Join(lost, "; ")
				}
				if effect != "" {
					pairs[effect] = append(pairs[effect], strings.Fields(a)[0][2:]+"+"+strings.Fields(b)[0][2:])
				}
			}
		}
		for _, effect := range slices.Sorted(maps.Keys(pairs)) {
			fmt.Fprintf(w, "%s\n  %s\n", strings.TrimSpace(effect), strings.Join(pairs[effect], " "))
		}
	})
}
