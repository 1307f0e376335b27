package released

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/scripts/fakeclock"
)

func TestMain(m *testing.M) {
	// The subtests mostly wait, so more of them run at once than there are processors.
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	m.Run()
}

// This hb opens the data of each release. Its answers must contain all that the release answered.
func TestReleasedDataGivesTheRecordedAnswers(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the data of released versions is NOT tested in this run")
	}
	for _, tool := range []string{"bash", "unshare", "curl", "tar"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("SKIPPED: %s is not installed, so the data of released versions is NOT tested in this run", tool)
		}
	}
	if out, err := exec.Command("bash", "-c", ". ../../testdata/released/world && inside true").CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: no namespaces here, so the data of released versions is NOT tested in this run: %s", out)
	}
	releases, err := filepath.Glob("../../testdata/released/*/data.tgz")
	if err != nil || len(releases) == 0 {
		t.Fatalf("no data of any release: %v", err)
	}
	// Events and certificates expire, and schedules fall due. So the nodes run an hour after the data
	// was written, whatever today's date is. They see their directory as /mnt.
	program := fakeclock.Build(t, "/mnt/clock-offset")
	for _, data := range releases {
		release := filepath.Dir(data)
		t.Run(filepath.Base(release), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			if out, err := exec.Command("tar", "-xzf", data, "--no-same-owner", "-C", dir).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			snapshot, err := os.Stat(filepath.Join(dir, "snapshot"))
			if err != nil {
				t.Fatal(err)
			}
			fakeclock.SetOffset(t, filepath.Join(dir, "clock-offset"), time.Until(snapshot.ModTime())+time.Hour)
			play := exec.Command("../../testdata/released/play", program, dir)
			var said bytes.Buffer
			play.Stderr = &said
			now, err := play.Output()
			if err != nil {
				t.Fatalf("%v: %s", err, &said)
			}
			compareAnswers(t, release, now)
			if t.Failed() {
				for _, name := range []string{"errors", "voter.log", "member.log"} {
					text, _ := os.ReadFile(filepath.Join(dir, name))
					t.Logf("%s:\n%s", name, text)
				}
			}
		})
	}
}

// An answer is the exit code and the output of one call.
type answer struct {
	call, exit string
	records    any
}

var anAnswer = regexp.MustCompile(`(?m)^\$ (.*)\nexit (\d+)\n`)

// answers reads what play prints. What is not JSON is a list of lines, each with numbered
// columns.
func answers(t *testing.T, text []byte) (all []answer) {
	t.Helper()
	heads := anAnswer.FindAllSubmatchIndex(text, -1)
	for i, at := range heads {
		end := len(text)
		if i+1 < len(heads) {
			end = heads[i+1][0]
		}
		a := answer{call: string(text[at[2]:at[3]]), exit: string(text[at[4]:at[5]])}
		body, records := text[at[1]:end], []any{}
		if bytes.HasPrefix(body, []byte("{")) {
			for d := json.NewDecoder(bytes.NewReader(body)); d.More(); {
				var record any
				if err := d.Decode(&record); err != nil {
					t.Fatalf("%s: %v", a.call, err)
				}
				records = append(records, record)
			}
		} else {
			for line := range strings.Lines(string(body)) {
				columns := map[string]any{}
				for i, word := range strings.Split(strings.TrimSpace(line), "\t") {
					columns[fmt.Sprint("column ", i)] = word
				}
				records = append(records, columns)
			}
		}
		a.records = records
		all = append(all, a)
	}
	return all
}

// aboutNewTask matches the calls of play that show where a task of its own has run.
var aboutNewTask = regexp.MustCompile(`^hb (run|task (wait|retry|cancel)) `)

// onlyValueDiffers reports whether problem is about a line of hb task cancel whose value
// depends on the moment, and the answer has that line with another value. Such lines say
// where in the log the task has landed, how many slots the task before it still used, and
// whether the process has ended yet.
func onlyValueDiffers(problem string, records any) bool {
	for _, label := range []string{"index ", "chosen as ", "status     cancel"} {
		line := "map[column 0:" + label
		if strings.Contains(problem, "lacks "+line) {
			return strings.Contains(fmt.Sprint(records), line)
		}
	}
	return false
}

// newDefaults gives the recorded output of hb config show the defaults that hb 0.13 has changed.
var newDefaults = strings.NewReplacer(
	`run_as = "shared"`, `run_as = ""`,
	`output = ["*"]`, `output = []`,
	`owners_only = false`, `owners_only = true`,
)

var clusterLevel = regexp.MustCompile(`("features":\{"cluster":)\d+`)

// newRules has, by release, what today's rules make of the calls of play and of the hour that has passed.
var newRules = map[string][2]string{
	// A command names its user from hb 0.2 on.
	"bf44150": {"reason     cancelled by voter\n", "reason     cancelled by root@voter\n"},
	// The missed runs of gone-1 and gone-2 are failures from hb 0.4 on.
	"3efe48be": {`"name":"failed","value":0`, `"name":"failed","value":2`},
	"091869e0": {`"name":"failed","value":0`, `"name":"failed","value":2`},
}

// withRaisedLevel gives the recorded answers of a release the feature level to which this hb raises
// old data, and its effects. The member that stays down keeps the level from rising further.
func withRaisedLevel(release, text string) string {
	if rule, ok := newRules[filepath.Base(release)]; ok {
		text = strings.ReplaceAll(text, rule[0], rule[1])
	}
	return clusterLevel.ReplaceAllString(text, fmt.Sprintf("${1}%d", core.FeaturesNow.Oldest()))
}

func compareAnswers(t *testing.T, release string, text []byte) {
	t.Helper()
	var then [2][]answer
	for i := range then {
		text, err := os.ReadFile(filepath.Join(release, fmt.Sprint("answers-", i+1)))
		if err != nil {
			t.Fatal(err)
		}
		then[i] = answers(t, []byte(withRaisedLevel(release, newDefaults.Replace(string(text)))))
	}
	now := answers(t, text)
	if len(then[0]) < 90 || len(then[1]) != len(then[0]) || len(now) != len(then[0]) {
		t.Fatalf("%d and %d answers then, %d now:\n%s", len(then[0]), len(then[1]), len(now), text)
	}
	for i, a := range now {
		if was := then[0][i].exit; a.exit != was {
			t.Errorf("%s: exit %s, was %s", a.call, a.exit, was)
			continue
		}
		for _, problem := range missing("", then[0][i].records, then[1][i].records, a.records) {
			if aboutNewTask.MatchString(a.call) && (strings.Contains(problem, "].node is ") || strings.Contains(problem, "lacks map[column 0:TRY ")) {
				continue // a new task goes to whichever member is less busy now, and its name sets the width of a column
			}
			if strings.HasPrefix(a.call, "hb task cancel ") && onlyValueDiffers(problem, a.records) {
				continue
			}
			if strings.HasSuffix(problem, "lacks map[column 0:member: member]") && bytes.Contains(text, []byte("\nmember: member\n")) {
				continue // below level 6, whichever of two rolling runs begins second skips the member in the other's turn
			}
			t.Errorf("%s: %s", a.call, problem)
		}
	}
}

// missing compares the answer now with the two recorded answers a and b. It reports missing keys,
// missing elements of lists, changed types, and changes to stored values.
func missing(path string, a, b, now any) (problems []string) {
	if a == nil || b == nil {
		return nil
	}
	switch a := a.(type) {
	case map[string]any:
		b, _ := b.(map[string]any)
		now, is := now.(map[string]any)
		if !is {
			return []string{path + " is no object"}
		}
		if b != nil && a["started"] != b["started"] {
			b["why"] = "" // the attempt is new, and its estimate depends on this machine's load
		}
		if b != nil && a["status"] == "running" && a["attempt"] != nil {
			b["attempt"] = -1.0 // the attempt is new; see withoutRecalled
		}
		if b != nil && a["name"] == "stress" {
			b["value"] = -1.0 // it is the machine's load, even if both recordings had the same
		}
		delete(a, "slack_seconds") // only a node on a busy machine prints it
		for key, value := range a {
			if _, is := now[key]; !is {
				problems = append(problems, path+"."+key+" is gone")
			} else {
				problems = append(problems, missing(path+"."+key, value, b[key], now[key])...)
			}
		}
	case []any:
		b, _ := b.([]any)
		now, is := now.([]any)
		if !is {
			return []string{path + " is no list"}
		}
		if strings.HasSuffix(path, ".locks") {
			return nil // their leases end while the nodes start, or soon after
		}
		if strings.HasSuffix(path, ".attempts") {
			now = withoutRecalled(now, len(a))
		}
		for i, element := range a {
			if other := same(element, i, b); other == nil || happened(element, other) {
				continue
			} else if mine := same(element, i, now); mine == nil {
				problems = append(problems, fmt.Sprintf("%s lacks %v", path, element))
			} else {
				problems = append(problems, missing(path+"[]", element, other, mine)...)
			}
		}
	default:
		if a == b && now != a && onDisk(path) || fmt.Sprintf("%T", a) != fmt.Sprintf("%T", now) {
			problems = append(problems, fmt.Sprintf("%s is %v, was %v", path, now, a))
		}
	}
	return problems
}

// withoutRecalled removes the attempts that the leader has taken back before they began, as it does
// on a busy machine. It keeps at least as many attempts as were recorded.
func withoutRecalled(attempts []any, recorded int) []any {
	for recorded > 0 && len(attempts) > recorded {
		attempt, _ := attempts[recorded-1].(map[string]any)
		if attempt["outcome"] != "requeued" || attempt["started"] != nil {
			break
		}
		attempts = slices.Concat(attempts[:recorded-1], attempts[recorded:])
	}
	return attempts
}

// happened reports whether an element arose during the recording, and is not part of the stored
// data. Such an element has different times in the two recorded answers.
func happened(a, b any) bool {
	fields, _ := a.(map[string]any)
	others, _ := b.(map[string]any)
	if fields["code"] == "schedule-failed" { // a run is missed or not, by when the absent machines are found down
		return fields["since"] != others["since"]
	}
	return fields["time"] != others["time"] || fields["name"] == "unplaced" // a figure that counts tasks by their age
}

// same returns the counterpart of element in list. It matches by name, or by position if the
// element has no name or the list has only one.
func same(element any, place int, list []any) any {
	name := nameOf(element)
	if len(list) == 1 && place == 0 {
		return list[0]
	}
	for i, other := range list {
		if name != "" && nameOf(other) == name || name == "" && i == place {
			return other
		}
	}
	return nil
}

func nameOf(element any) (name string) {
	fields, _ := element.(map[string]any)
	for _, key := range []string{"id", "name", "generation", "index", "kind", "subject", "column 0"} {
		if value := fields[key]; value != nil {
			name += fmt.Sprint(key, "=", value, " ")
		}
	}
	return name
}

// onDisk reports whether a value is one that was stored, and does not depend on the day,
// the program or who is up.
func onDisk(path string) bool {
	key := path[strings.LastIndex(path, ".")+1:]
	return slices.Contains(strings.Fields(`schema id name address drained tags argv args status exit signal key node on where
		once retries time_limit_seconds cwd env term submitted ended attempt cron event zone overlap catch_up
		paused set fired last task created expires uses used generation since why target wish text commands code cluster
		size_bytes written voters members tasks open_tasks stdout_tail stderr_tail value base64 secret item
		history position checkpoint command_bytes checkpoint_bytes writer number data`), key)
}
