package schedule

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/wire"
)

// unchanged is the value of a key whose data no text can hold, such as sent files.
const unchanged = "(unchanged)"

// editableText returns what the user edits.
func editableText(sc *api.Schedule) string {
	s := &settingList{standIn: func(string) string { return unchanged }}
	s.schedule(sc)
	return "# The keys are the flags of hb schedule add; see hb help schedule apply.\n" +
		"# The schedule keeps its owner, its group and any pause.\n" +
		"edits = " + quoted(versionOf(sc).UTC().Format(time.RFC3339Nano)) + " # the version that you are changing\n\n" +
		formatTable(sc.Name, s.lines)
}

// addsComment reports whether an edit of a TOML text has added a comment.
func addsComment(before, after string) bool {
	old := slices.Collect(strings.Lines(before))
	tree, _, _ := config.Tree("", []byte(after), maxScheduleFile)
	end := 0
	for line := range strings.Lines(after) {
		end += len(line)
		line = strings.TrimRight(line, "\r\n")
		if !strings.Contains(line, "#") || slices.Contains(old, line+"\n") {
			continue
		}
		// A # may also be part of a string. It is in a comment if doubling it leaves the parsed values unchanged.
		at := strings.LastIndexByte(after[:end], '#')
		doubled, _, _ := config.Tree("", []byte(after[:at]+"#"+after[at:]), maxScheduleFile)
		if reflect.DeepEqual(tree, doubled) {
			return true
		}
	}
	return false
}

// versionOf returns the time that identifies a version of a schedule.
func versionOf(sc *api.Schedule) *time.Time { return cmp.Or(sc.Set, new(time.Unix(0, 0))) }

// errOutdatedText refuses a text that was kept from an earlier edit, and would undo a change made since.
var errOutdatedText = core.Faultf(core.CodeBusy, "somebody has changed the schedule since this text was made from it")

// comparableSettings returns the keys of a schedule, with a checksum for data that no text can hold.
func comparableSettings(sc *api.Schedule) []string {
	t := &sc.Spec
	data := map[string][]any{
		"command": {t.Argv, t.Args},
		"env":     {t.Env},
		"cwd":     {t.Cwd},
		"send":    {t.Files},
		"stdin":   {t.Stdin, t.Input},
		"each":    {t.Items},
	}
	s := &settingList{standIn: func(key string) string {
		encoded, _ := json.Marshal(data[key]) // it has arrived as JSON
		return fmt.Sprintf("(data with checksum %08x)", crc32.ChecksumIEEE(encoded))
	}}
	s.schedule(sc)
	return s.lines
}

// An edit has the keys of a schedule before and after the user's changes.
type edit struct {
	old           *api.Spec
	before, after map[string]any
}

// changes reports whether the user has changed, added or deleted any of the keys.
func (e *edit) changes(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return !reflect.DeepEqual(e.before[key], e.after[key]) })
}

func (e *edit) keepsFiles() bool { return sendsFiles(e.old) && !e.changes("send") }
func (e *edit) keepsLines() bool { return e.old.Items != nil && !e.changes("each") }

// readEdit returns the request for an edited text, and uploads the files that it names.
func (c *Command) readEdit(old *api.Schedule, path string, text []byte) (*api.NewSchedule, error) {
	original := &File{name: path, command: c}
	file := &File{name: path, dir: ".", command: c, successors: map[string]string{}}
	if err := cmp.Or(original.parse([]byte(editableText(old))), file.parse(text)); err != nil {
		return nil, err
	}
	if file.edits != "" && file.edits != original.edits {
		return nil, errOutdatedText
	}
	e := &edit{old: &old.Spec}
	e.before, _ = original.schedules[old.Name].(map[string]any)
	e.after, _ = file.schedules[old.Name].(map[string]any)
	if e.after == nil || len(file.schedules) > 1 || e.changes("replaces") {
		return nil, core.Faultf(core.CodeBadInput, "%s may describe only the schedule %s", path, old.Name).
			WithHint("to add or rename schedules, use hb schedule apply")
	}
	if e.changes("origin") {
		return nil, file.fault("schedules."+old.Name+".origin", "an edit keeps the origin")
	}
	keys := maps.Clone(e.after)
	file.schedules[old.Name] = keys
	if e.old.Escaped {
		e.fillEscaped(keys)
	}
	if e.keepsFiles() {
		delete(keys, "send")
	}
	if e.keepsLines() { // the other keys are checked as those of a list
		if e.changesColumns() {
			return nil, file.fault("schedules."+old.Name, "this change affects the columns, so each must name their file again")
		}
		list, err := writeTemp("lines", e.standInLines(keys))
		if err != nil {
			return nil, err
		}
		defer func() { _ = removeTemp(list) }()
		keys["each"] = list
	}
	d, err := file.Define(old.Name)
	if err != nil {
		return nil, err
	}
	if problem := e.conflict(d.Job); problem != "" {
		return nil, file.fault("schedules."+old.Name, problem)
	}
	if err := c.upload(d); err != nil {
		return nil, err
	}
	e.restore(&d.Job.Spec)
	d.Spec = d.Job.Spec
	if err := c.checkChanges(d, &old.Spec); err != nil {
		return nil, file.blame("schedules."+old.Name, err)
	}
	d.Edits = versionOf(old)
	return d.NewSchedule, nil
}

// fillEscaped replaces the placeholders of the variables and the directory by their bytes.
func (e *edit) fillEscaped(keys map[string]any) {
	if keys["env"] == unchanged {
		var env []any
		for _, variable := range e.old.Env {
			env = append(env, wire.Unescape(variable))
		}
		keys["env"] = env
	}
	if keys["cwd"] == unchanged {
		keys["cwd"] = wire.Unescape(e.old.Cwd)
	}
}

// conflict describes a change that does not fit the data which stays in the cluster, or returns "".
func (e *edit) conflict(job *client.Job) string {
	addsFiles := len(job.Send) > 0 && e.changes("script", "fetch")
	addsScript := job.Script != "" && taskopt.ReadsScriptFile(job.Spec.Argv)
	switch {
	case e.keepsFiles() && addsScript:
		return "this script travels among the sent files, so send must name them again, or be deleted"
	case e.keepsFiles() && (addsFiles || e.changes("each", "cwd")):
		return "this change affects the sent files, so send must name them again"
	case e.keepsLines() && e.changes("send", "null"):
		return "this change affects the lines, so each must name their file again"
	case hasSentScript(e.old) && e.changes("send") && !e.changes("command"):
		return `the script is among the sent files, so script = "FILE" must replace command`
	case e.old.Escaped && e.changes("env", "cwd") && !e.changes("command"):
		return "the command or its variables are not UTF-8, so command must be written out again"
	}
	return ""
}

// hasSentScript reports whether a task runs a script that was too long for its command line.
func hasSentScript(t *api.Spec) bool {
	return sendsFiles(t) && taskopt.ReadsScriptFile(t.Argv)
}

// restore copies into spec what the user has not changed, and the text could not express exactly.
func (e *edit) restore(spec *api.Spec) {
	old := e.old
	spec.NoTruncate = old.NoTruncate
	if !e.changes("stdin") {
		spec.Stdin = old.Stdin
		spec.Input = old.Input
	}
	if e.keepsLines() {
		spec.Items = old.Items
		spec.Columns = old.Columns
		spec.Array = old.Array
	}
	if e.keepsFiles() || !e.changes("send", "fetch", "script", "each") {
		spec.Files = old.Files
	}
	if !e.changes("fetch") {
		spec.Fetch = old.Fetch
	}
	if e.changes("command", "task", "args", "script") {
		return
	}
	spec.Place = old.Place
	if old.Escaped || !e.changes("each") {
		spec.Argv = old.Argv
		spec.Args = old.Args
	}
	if old.Escaped {
		spec.Escaped = true
		spec.Env = old.Env
		spec.Cwd = old.Cwd
	}
}
