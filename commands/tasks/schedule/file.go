package schedule

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/cmdline"
	"hb/commands/console"
	"hb/commands/tasks/follow"
	"hb/core"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/linux"
	"hb/core/text/textfile"
)

// maxScheduleFile is more than the export of the most and largest schedules takes, in which
// an escape can make one byte into six.
const maxScheduleFile = 128 << 20

// File is a file of schedules in TOML. The keys of each are the flags of hb schedule
// add, which reads them: whatever that takes, or refuses, so does the file.
type File struct {
	name       string
	dir        string // in which the files lie that it names
	group      string
	origin     string // the machine whose crontab the file was imported from
	partial    bool   // the group has other schedules, which stay
	edits      string // in a text of hb schedule edit: the version of the schedule that it was made from
	schedules  map[string]any
	successors map[string]string // by each name under the key replaces: the schedule that has the key
	line       func(path string) int
	command    *Command
}

// ReadFile reads a file as people save it, or the standard input for "-". All that
// is no TOML is told.
func (c *Command) ReadFile(name string) (*File, error) {
	f := &File{name: name, dir: filepath.Dir(name), command: c, successors: map[string]string{}}
	var data []byte
	var err error
	if name == "-" {
		f.name, f.dir = "standard input", "."
		data, err = textfile.ReadFrom(c.Stdin, maxScheduleFile)
	} else {
		data, err = textfile.Read(name, maxScheduleFile)
	}
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "cannot read %s: %v", f.name, linux.Errno(err))
	}
	return f, f.parse(data)
}

// parse reads the text of the file. It prints all errors but the last, which it returns.
func (f *File) parse(data []byte) error {
	tree, line, findings := config.Tree(f.name, data, maxScheduleFile)
	f.line = line
	var faults []error
	for _, finding := range findings {
		faults = append(faults, core.Faultf(core.CodeBadInput, "%v", finding))
	}
	for _, key := range slices.Sorted(maps.Keys(tree)) {
		var is bool
		switch key {
		case "group":
			if f.group, is = tree[key].(string); !is || f.group == "" {
				faults = append(faults, f.fault(key, `must be a name, like "nightly"`))
			} else if !ledger.IsScheduleName(f.group) { // the node would blame each schedule
				faults = append(faults, f.fault(key, fmt.Sprintf("%.120q is not a name: %s", f.group, nameRule)))
			}
		case "origin":
			if f.origin, is = tree[key].(string); !is || f.origin == "" || len(f.origin) > ledger.MaxOrigin {
				faults = append(faults, f.fault(key, originRule))
			}
		case "partial":
			if f.partial, is = tree[key].(bool); !is {
				faults = append(faults, f.fault(key, "must be true or false"))
			}
		case "edits":
			if f.edits, is = tree[key].(string); !is {
				faults = append(faults, f.fault(key, "must stay as hb schedule edit wrote it"))
			}
		case "schedules":
			if f.schedules, is = tree[key].(map[string]any); !is {
				faults = append(faults, f.fault(key, "is outside any schedule: each needs a heading, like [schedules.backup]"))
			}
		default:
			faults = append(faults, f.fault(key, "is not a key: there is group, and a heading for each schedule, like "+f.headingFor(key, tree[key])))
		}
	}
	if len(faults)+len(f.schedules) == 0 { // as a failed export leaves it
		return core.Faultf(core.CodeBadInput, "%s has no schedules", f.name).WithHint("each has a heading, like [schedules.backup]; hb schedule remove NAME removes one from the cluster")
	}
	return f.command.tellAll(faults)
}

// originRule describes the value of the key origin.
const originRule = `must be the name of a machine, like "web1"`

// nameRule describes the names that ledger.IsScheduleName accepts.
const nameRule = "it must begin with a letter or digit, and may have up to 100 letters, digits, dots, dashes and underscores"

// headingFor returns the heading that was probably meant by an unknown key at the top of the file.
func (f *File) headingFor(key string, value any) string {
	table, isTable := value.(map[string]any)
	if !isTable { // a key of a schedule whose heading is missing
		return "[schedules.backup]"
	}
	names := slices.Sorted(maps.Keys(table))
	isKey := func(name string) bool {
		_, isHeading := table[name].(map[string]any)
		return !isHeading
	}
	name := key                                               // as in [backup]
	if len(names) > 0 && !slices.ContainsFunc(names, isKey) { // as in [schedule.backup]
		name = slices.MinFunc(names, func(a, b string) int { return cmp.Compare(f.line(key+"."+a), f.line(key+"."+b)) })
	} else if key == "schedule" {
		name = "backup"
	}
	if strings.Contains(name, ".") {
		name = quoted(name)
	}
	return "[schedules." + name + "]"
}

// fault says what is wrong with a key.
func (f *File) fault(path, problem string) *core.Fault {
	place := f.name
	if line := f.line(path); line > 0 {
		place = fmt.Sprintf("%s:%d", f.name, line)
	}
	return core.Faultf(core.CodeBadInput, "%s: %s: %s", place, path, problem)
}

// tellAll says all faults but the last, and gives that.
func (c *Command) tellAll(faults []error) error {
	if len(faults) == 0 {
		return nil
	}
	last := len(faults) - 1
	for _, fault := range faults[:last] {
		console.Report(c.Stderr, fault, c.Quiet)
	}
	return faults[last]
}

// isFileKey reports whether a key applies to the whole file. TOML assigns a key to the heading above
// it, also after an empty line, so such a key easily ends up in a schedule.
func isFileKey(key string) bool { return key == "group" || key == "origin" || key == "partial" }

const belongsAtTop = "is for the whole file; move it to the top, above the first heading"

// Define reads one schedule.
func (f *File) Define(name string) (*Definition, error) {
	path := "schedules." + name
	keys, is := f.schedules[name].(map[string]any)
	switch {
	case !is && isFileKey(name):
		return nil, f.fault(path, belongsAtTop)
	case !is:
		return nil, f.fault(path, "is outside any schedule: each needs a heading, like [schedules.backup]")
	}
	l := &scheduleEntry{file: f, name: name, keys: map[string]any{}}
	for key, value := range keys {
		l.keys[strings.ReplaceAll(key, "_", "-")] = value // as hb.toml has them
	}
	made, err := l.read()
	if err != nil {
		return nil, f.blame(cmp.Or(l.at, path), err)
	}
	made.Group, made.Replace = f.group, true
	return made, nil
}

// blame adds to err the position in the file of the key at path.
func (f *File) blame(path string, err error) error {
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok {
		return err
	}
	told := f.fault(path, fault.Message)
	told.Hint = fault.Hint
	if fault.Code != core.CodeUsage {
		told.Code = fault.Code
	}
	return told
}

// scheduleEntry fills the options of a schedule from its keys in a file.
type scheduleEntry struct {
	file  *File
	name  string
	keys  map[string]any
	at    string // the path of the key that is wrong
	o     Entry
	label string // the key name
}

// read returns the schedule.
func (l *scheduleEntry) read() (*Definition, error) {
	l.o.Name = l.name
	if err := l.fill(l.file.command.Flags); err != nil {
		return nil, err
	}
	made, err := l.file.command.Define(&l.o)
	if err != nil {
		return nil, err
	}
	made.Job.Checkout = true // so that the same files in any checkout are the same schedule
	made.Job.Spec.Name = cmp.Or(l.label, made.Spec.Name)
	made.Spec = made.Job.Spec
	return made, nil
}

// fill stores all keys in the options.
func (l *scheduleEntry) fill(flags []cli.Flag) error {
	var err error
	take := func(key string) string {
		value, there := l.keys[key]
		delete(l.keys, key)
		text, is := value.(string)
		if there && (!is || text == "") && err == nil {
			err = l.fault(key, "must be text in quotes")
		}
		return text
	}
	if l.o.Cron = take("cron"); l.o.Cron != "" && l.keys["event"] != nil {
		return usage("it has cron and event; only one of them is possible")
	} else if l.o.Cron == "" && l.keys["event"] == nil && err == nil {
		return usage("it needs a time: cron = \"30 2 * * *\", or event = \"agreed-down\"")
	}
	l.o.Task = take("task")
	l.label = take("name")
	if l.keys["stdin"] == "" {
		return l.fault("stdin", "is empty; fill it in, or leave it out")
	}
	l.o.Stdin = take("stdin")
	if value, there := l.keys["origin"]; there { // originOf reads it
		if origin, is := value.(string); !is || len(origin) > ledger.MaxOrigin {
			return l.fault("origin", originRule)
		}
		delete(l.keys, "origin")
	}
	if value, there := l.keys["replaces"]; there {
		names, ok := wordsOf(value)
		if !ok {
			return l.fault("replaces", "must be a list of names of schedules")
		}
		for _, name := range names {
			l.file.successors[name] = l.name
		}
		delete(l.keys, "replaces")
	}
	if err := cmp.Or(err, l.command(l.o.Task != "")); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(l.keys)) {
		if err := l.flag(flags, key, l.keys[key]); err != nil {
			return err
		}
	}
	return nil
}

func (l *scheduleEntry) fault(key, format string, args ...any) error {
	l.at = "schedules." + l.name + "." + key
	return usage(format, args...)
}

// command finds what is run: a program and its arguments, a line for a shell, or a task or
// a script with arguments.
func (l *scheduleEntry) command(named bool) error {
	command, args := l.keys["command"], l.keys["args"]
	delete(l.keys, "command")
	delete(l.keys, "args")
	ways := 0
	for _, there := range []bool{command != nil, named, l.keys["script"] != nil} {
		if there {
			ways++
		}
	}
	switch {
	case ways != 1:
		return usage("must have one of command, task and script")
	case args != nil && command != nil:
		return l.fault("args", "the command has its arguments itself")
	}
	if line, is := command.(string); is {
		if l.o.Command = []string{"/bin/sh", "-c", line, l.name}; line == "" {
			return l.fault("command", "is empty")
		}
		if l.keys["each"] != nil {
			code, marks := items.ShellArguments(line)
			l.o.Command = append([]string{"/bin/sh", "-c", code, l.name}, marks...)
		}
		l.label = cmp.Or(l.label, l.name)
		return nil
	}
	key, words := "command", command
	if command == nil {
		if key, words = "args", args; args == nil {
			return nil
		}
	}
	list, ok := wordsOf(words)
	if !ok || key == "command" && len(list) == 0 {
		return l.fault(key, `must be a list of words, like ["/usr/local/bin/backup", "--all"]`)
	}
	l.o.Command = list
	return nil
}

const pauseHint = "hb schedule pause and hb schedule resume turn a schedule off and on"

// keyHints has hints for unsupported keys that users try, and that have no equivalent key.
var keyHints = map[string]string{
	"paused": pauseHint, "pause": pauseHint, "enabled": pauseHint, "disabled": pauseHint, "suspend": pauseHint,
	"mailto": "an imported job has MAILTO among the variables of env",
}

// flag stores a key that is a flag of hb schedule add.
func (l *scheduleEntry) flag(flags []cli.Flag, key string, value any) error {
	var names []string
	var f cli.Flag
	for _, known := range flags {
		name := known.Names()[0]
		if name == "replace" {
			continue // the file always does
		}
		if names = append(names, name); name == key {
			f = known
		}
	}
	if f == nil {
		if isFileKey(key) {
			return l.fault(key, belongsAtTop)
		}
		if hint := keyHints[strings.ToLower(key)]; hint != "" {
			return l.fault(key, "there is no such key; %s", hint)
		}
		names = append(names, "cron", "command", "task", "args", "name", "replaces")
		if near := core.Nearest(key, names); near != "" {
			return l.fault(key, "there is no such key; did you mean %s?", near)
		}
		return l.fault(key, "there is no such key; they are the flags of hb schedule add")
	}
	if _, is := f.(*cli.BoolFlag); is {
		on, is := value.(bool)
		if !is {
			return l.fault(key, "must be true or false")
		}
		l.o.Flags = append(l.o.Flags, Flag{key, strconv.FormatBool(on)})
		return nil
	}
	list, ok := wordsOf(value)
	if _, many := f.(*cli.StringSliceFlag); !ok || !many && len(list) != 1 {
		return l.fault(key, "wrong value %v: see hb schedule add --%s", value, key)
	}
	for _, word := range list {
		if word == "" {
			return l.fault(key, "is empty; leave it out, or give it a value")
		}
		if err := cmdline.CheckValue(f, key, word); err != nil {
			l.at = "schedules." + l.name
			return err
		}
		switch near := l.file.near(word); {
		case key == "send" && near != word && !l.named(word):
			word = near + ":" + l.arrival(word)
		case key == "send" || key == "script" || key == "each":
			word = near
		}
		l.o.Flags = append(l.o.Flags, Flag{key, word})
	}
	return nil
}

// named reports whether a word of send says by which name its file arrives.
func (l *scheduleEntry) named(word string) bool {
	_, err := os.Lstat(l.file.near(word))
	return err != nil && strings.Contains(word, ":")
}

// arrival is the name by which a file of send arrives: it is seen from the file of schedules.
func (l *scheduleEntry) arrival(word string) string {
	mayHaveColumn := l.keys["colsep"] != nil && strings.Contains(word, "{")
	if l.keys["each"] != nil && (items.Marked(word) || mayHaveColumn) {
		return word // and each line has its own
	}
	return follow.SentName(word)
}

// near is where a file lies that the file names: beside it.
func (f *File) near(path string) string {
	if filepath.IsAbs(path) || f.dir == "." {
		return path
	}
	return f.dir + string(os.PathSeparator) + path // "x/." is another thing than "x"
}

// wordsOf gives a value as words: of a list each, of a table K=V for each key.
func wordsOf(value any) ([]string, bool) {
	switch v := value.(type) {
	case string:
		return []string{v}, true
	case int64:
		return []string{strconv.FormatInt(v, 10)}, true
	case float64:
		return []string{strconv.FormatFloat(v, 'g', -1, 64)}, true
	case []any:
		words := []string{}
		for _, item := range v {
			word, is := item.(string)
			if !is {
				return nil, false
			}
			words = append(words, word)
		}
		return words, true
	case map[string]any:
		words := []string{}
		for _, k := range slices.Sorted(maps.Keys(v)) {
			word, ok := wordsOf(v[k])
			if !ok || len(word) != 1 {
				return nil, false
			}
			words = append(words, k+"="+word[0])
		}
		return words, true
	}
	return nil, false
}
