package commands

import (
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"hb/commands/console"
	"hb/core/config"
	"hb/core/control"
)

// fileOf reads a file of schedules.
func fileOf(t *testing.T, text string) *scheduleFile {
	t.Helper()
	tree, line, findings := config.Tree("test.toml", []byte(text), maxScheduleFile)
	if len(findings) > 0 {
		t.Fatalf("%v in:\n%s", findings, text)
	}
	schedules, _ := tree["schedules"].(map[string]any)
	return &scheduleFile{console: &console.Console{Quiet: true}, name: "test.toml", dir: ".", schedules: schedules, line: line}
}

// asShown is a schedule that was asked for, as the cluster shows it.
func asShown(want *control.NewSchedule) control.Schedule {
	text := func(s string) *string {
		if s == "" {
			return nil
		}
		return &s
	}
	sc := control.Schedule{
		Name: want.Name, Cron: text(want.Cron), Event: text(want.Event), Zone: want.Zone,
		Overlap: want.Overlap, CatchUp: want.CatchUp, Within: &want.Within, Spec: want.Spec,
	}
	if want.OverdueAfter != 0 {
		sc.OverdueAfter = &want.OverdueAfter
	}
	if sc.Spec.Priority == "" {
		sc.Spec.Priority = "normal"
	}
	return sc
}

// TestEachFlagOfAScheduleIsInItsFile gives each flag of hb schedule add in a file, and wants
// it back from the file that is printed of what that makes.
func TestEachFlagOfAScheduleIsInItsFile(t *testing.T) {
	also := map[string]string{ // what a flag does not go without, or stands for
		"rerun": "on = \"a\"\n", "null": "each = \"schedule_file.go\"\n", "parallel": "all = true\n", "max-failures": "all = true\n", "skip-down": "all = true\n",
	}
	other := map[string]string{"send": "[\"schedule_file.go\"]", "each": `"schedule_file.go"`, "array": `"1-10"`, "where": `["a=b"]`, "env": `["A=b"]`, "cwd": `"/tmp"`, "stdin": `"text"`, "need": `["gpu=1"]`, "at-most": `["db=2"]`}
	for _, f := range scheduleAddCommand().Flags {
		key, value := f.Names()[0], other[f.Names()[0]]
		if key == "replace" {
			continue // files always do
		}
		if value == "" {
			switch f.(type) {
			case *cli.BoolFlag:
				value = "true"
			case *cli.DurationFlag:
				value = `"1h30m0s"`
			case *cli.UintFlag, *cli.Float64Flag:
				value = "3"
			case *cli.StringSliceFlag:
				value = `["word"]`
			default:
				value = `"3"`
			}
		}
		when, command := "cron = \"@daily\"\n", "command = [\"x\"]\n"
		switch key {
		case "event":
			when = ""
		case "script":
			value, command = `"schedule_file_test.go"`, ""
		}
		made, err := fileOf(t, "[schedules.x]\n"+when+command+also[key]+key+" = "+value+"\n").define("x")
		if err != nil {
			t.Errorf("%s = %s: %v", key, value, err)
			continue
		}
		switch key {
		case "send":
			made.Spec.Files = &control.Blob{}
		case "each", "null":
			key, made.Spec.Items = "each", &control.Blob{}
		case "script":
			key = "command"
		}
		text := exported([]control.Schedule{asShown(made.NewSchedule)})
		if !strings.Contains(text, "\n"+key+" = ") {
			t.Errorf("--%s is not in the file that is printed (settings in schedule_export.go):\n%s", key, text)
		}
		if again, err := fileOf(t, text).define("x"); key != "send" && key != "each" && (err != nil || !reflect.DeepEqual(asShown(again.NewSchedule), asShown(made.NewSchedule))) {
			t.Errorf("--%s: of the file that is printed comes another schedule (%v):\n%s", key, err, text)
		}
	}
}

func TestATextIsTheSameBehindTOML(t *testing.T) {
	odd := strings.Split("aé\"'\\\n\t\r\x00\x1b\x7f\u202e# =", "")
	for _, first := range odd {
		for _, second := range odd { // each beside each, and at both ends
			text := first + second + first
			tree, _, findings := config.Tree("x", []byte("a = "+quoted(text)+"\nb = "+quotedList([]string{text, "b"})+"\n"), maxScheduleFile)
			if len(findings) > 0 || tree["a"] != text || !reflect.DeepEqual(tree["b"], []any{text, "b"}) {
				t.Fatalf("%q became %q: %v", text, tree, findings)
			}
		}
	}
}

func TestTheFilesOfAScheduleAreNamedAsSeenFromItsFile(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"data/x": "", "data/at 12:30": "", "list": "x\n"} {
		if err := errors.Join(os.MkdirAll(dir+"/data", 0o755), os.WriteFile(dir+"/"+name, []byte(text), 0o444)); err != nil {
			t.Fatal(err)
		}
	}
	for _, from := range []string{".", dir} { // where hb schedule apply is typed
		file := fileOf(t, `
[schedules.common]
cron = "@daily"
command = "true"
send = ["data/x", "data/at 12:30", "data/x:as/y", "data/."]
[schedules.lines]
cron = "@daily"
command = "true"
each = "list"
send = ["data/{}"]
`)
		t.Chdir(dir)
		file.dir = from
		var names []string
		for _, name := range []string{"common", "lines"} {
			made, err := file.define(name)
			if err != nil {
				t.Fatal(err)
			}
			all := made.job.Send
			if made.job.Lines != nil {
				all = made.job.LineFiles[0]
			}
			for _, i := range all {
				names = append(names, i.Name)
			}
		}
		if got := strings.Join(names, ", "); got != "data/x, data/at 12:30, as/y, ., data/x" {
			t.Errorf("from %s: %s", from, got)
		}
	}
}

func TestExportedTextEscapesWhatATerminalObeys(t *testing.T) {
	if got, want := quoted("ä\u009b\u202e\U000e0001\n"), `"ä\u009B\u202E\U000E0001\n"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
