package schedule

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"hb/commands/render"
	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/client"
)

// Format returns schedules as a file for hb schedule apply. The file names a group if all schedules
// share it. A schedule whose origin differs from that of the file gets its own "origin" key.
func Format(schedules []api.Schedule) string {
	var b strings.Builder
	if len(schedules) > 0 && schedules[0].Group != nil {
		group := *schedules[0].Group
		if !slices.ContainsFunc(schedules, func(sc api.Schedule) bool { return render.Text(sc.Group) != group }) {
			fmt.Fprintf(&b, "group = %s\n", quoted(group))
		}
	}
	hasGroup := b.Len() > 0
	origin := commonOrigin(schedules, hasGroup)
	if origin != "" {
		fmt.Fprintf(&b, "origin = %s\n", quoted(origin))
	}
	for i := range schedules {
		if b.Len() > 0 {
			b.WriteByte('\n')
		}
		sc := &schedules[i]
		lines := settings(sc)
		if sc.Origin != origin {
			lines = append(lines, "origin = "+quoted(sc.Origin))
		}
		b.WriteString(formatTable(sc.Name, lines))
	}
	return b.String()
}

// formatTable returns the TOML table of one schedule.
func formatTable(name string, lines []string) string {
	if strings.Contains(name, ".") {
		name = quoted(name)
	}
	return fmt.Sprintf("[schedules.%s]\n%s\n", name, strings.Join(lines, "\n"))
}

// settings are the keys of a schedule, a line each.
func settings(sc *api.Schedule) []string {
	s := &settingList{}
	s.schedule(sc)
	return s.lines
}

// schedule adds all keys of a schedule.
func (s *settingList) schedule(sc *api.Schedule) {
	s.text("cron", render.Text(sc.Cron))
	if sc.Zone != "UTC" {
		s.text("tz", sc.Zone)
	}
	s.text("event", render.Text(sc.Event))
	s.command(sc)
	usual := "skip"
	if sc.Event != nil {
		usual = "allow"
	}
	if sc.Overlap != usual {
		s.text("overlap", sc.Overlap)
	}
	if sc.CatchUp != "once" {
		s.text("catch-up", sc.CatchUp)
	}
	if sc.Within != nil {
		s.seconds("within", *sc.Within)
	}
	if sc.OverdueAfter != nil {
		s.seconds("overdue-after", *sc.OverdueAfter)
	}
	s.seconds("jitter", sc.Jitter)
	s.task(sc.Spec)
}

// settingList collects keys that are not as they are without a word.
type settingList struct {
	lines   []string
	standIn func(key string) string // for hb schedule edit: the value of a key whose data no text can hold
}

// placeholder adds a key whose data the text cannot hold.
func (s *settingList) placeholder(key, value, comment string) {
	if s.standIn != nil {
		s.text(key, s.standIn(key))
		return
	}
	s.lines = append(s.lines, "# "+comment)
	s.add(key, value)
}

func (s *settingList) add(key, value string) { s.lines = append(s.lines, key+" = "+value) }

func (s *settingList) text(key, value string) {
	if value != "" {
		s.add(key, quoted(value))
	}
}

func (s *settingList) list(key string, words []string) {
	if len(words) > 0 {
		s.add(key, quotedList(words))
	}
}

func (s *settingList) flag(key string, on bool) {
	if on {
		s.add(key, "true")
	}
}

func (s *settingList) seconds(key string, seconds float64) {
	if seconds > 0 {
		s.add(key, quoted(core.FormatDuration(time.Duration(seconds*float64(time.Second)))))
	}
}

// command says what is run. What only the cluster has, or no text can hold, has a line that
// hb schedule apply refuses until somebody has put the right one in its place.
func (s *settingList) command(sc *api.Schedule) {
	t := &sc.Spec
	name := t.Name
	switch {
	case t.Escaped:
		s.placeholder("command", "[]", "its command has words that are not in UTF-8, which no such file can hold")
	case len(t.Argv) == 0:
		s.text("task", t.Name)
		s.list("args", t.Args)
		name = ""
	case len(t.Argv) == 4 && t.Argv[0] == "/bin/sh" && t.Argv[1] == "-c" && t.Argv[3] == sc.Name:
		if s.text("command", t.Argv[2]); name == sc.Name {
			name = ""
		}
	default:
		if s.list("command", t.Argv); name == t.Argv[0][strings.LastIndexByte(t.Argv[0], '/')+1:] {
			name = ""
		}
	}
	s.text("name", name)
	if sendsFiles(t) {
		s.placeholder("send", `["FILE"]`, "it brings along "+render.BlobSize(t.Files)+", which only the cluster has: name the files here")
	}
	switch {
	case t.Input != nil, !utf8.Valid(t.Stdin):
		s.placeholder("stdin", `""`, "its standard input only the cluster has: it belongs here")
	case len(t.Stdin) > 0:
		s.text("stdin", string(t.Stdin))
	}
}

// sendsFiles reports whether a task has more than the empty directories that --fetch gives it.
func sendsFiles(t *api.Spec) bool {
	if t.Files == nil || t.Fetch == nil {
		return t.Files != nil
	}
	if t.Files.ID == "" {
		return false
	}
	plan, err := taskopt.ParsePlan(t.Fetch.Paths, nil)
	bare := client.Job{Fetch: plan}
	if err != nil || bare.Prepare() != nil {
		return true
	}
	size, err := bundle.Size(bare.Send)
	return err != nil || size != int64(t.Files.Size)
}

// task adds the options of the task.
func (s *settingList) task(t api.Spec) {
	t.Once = t.Once && t.On == "" && !t.All // those imply it
	if t.Escaped {
		if s.standIn != nil && len(t.Env) > 0 {
			s.text("env", s.standIn("env"))
		}
		if s.standIn != nil && t.Cwd != "" {
			s.text("cwd", s.standIn("cwd"))
		}
		t.Env, t.Cwd = nil, ""
	}
	for _, setting := range taskopt.FileSettings(&t) {
		switch setting.Name {
		case "each":
			s.placeholder("each", `"FILE"`, fmt.Sprintf("its %d lines (%s) only the cluster has: name a file with them here", t.Array, render.BlobSize(t.Items)))
			continue
		case "array":
			setting.Value = fmt.Sprintf("1-%d", t.Array)
		}
		switch v := setting.Value.(type) {
		case string:
			s.text(setting.Name, v)
		case []string:
			s.list(setting.Name, v)
		case taskopt.Seconds:
			s.seconds(setting.Name, float64(v))
		default:
			s.add(setting.Name, fmt.Sprint(v))
		}
	}
}

// quoted returns a TOML string, multi-line if the text has newlines. Control characters are
// escaped.
func quoted(text string) string {
	plain := func(r rune) bool { return r == '\n' || r == '\t' || render.Safe(string(r)) == string(r) }
	if strings.Contains(text, "\n") && !strings.Contains(text, "''") && !strings.HasSuffix(text, "'") &&
		!strings.ContainsFunc(text, func(r rune) bool { return !plain(r) }) {
		return "'''\n" + text + "'''"
	}
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range text {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r == '\n':
			b.WriteString(`\n`)
		case !plain(r) && r > 0xffff:
			fmt.Fprintf(&b, `\U%08X`, r)
		case !plain(r):
			fmt.Fprintf(&b, `\u%04X`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String() + `"`
}

func quotedList(words []string) string {
	out := make([]string, len(words))
	for i, word := range words {
		out[i] = quoted(word)
	}
	return "[" + strings.Join(out, ", ") + "]"
}

// printExported prints schedules as a file. It fails, after printing, if Apply would not accept
// the file as it is. partial says that their group has other schedules, too.
func (c *Command) printExported(schedules []api.Schedule, partial bool) error {
	if c.IsJSON() || c.Form == "plain" {
		return usage("--toml is a form of its own: without -o and --json").WithHint("--json alone prints the same for programs")
	}
	if len(schedules) == 0 {
		return core.Faultf(core.CodeNo, "there is no schedule")
	}
	text := Format(schedules)
	if partial {
		text = "partial = true # applying this file keeps the other schedules of the group\n" + text
	}
	if _, err := io.WriteString(c.Stdout, text); err != nil {
		return err
	}
	file := &File{name: "the output", dir: ".", command: c}
	if err := file.parse([]byte(text)); err != nil {
		return err
	}
	var faults []error
	var paused, grouped []string
	for i := range schedules {
		sc := &schedules[i]
		if what := unexportable(sc); what != "" {
			faults = append(faults, core.Faultf(core.CodeNo, "schedule %s is incomplete in the output: fill in %s", sc.Name, what))
		} else if _, err := file.Define(sc.Name); err != nil {
			faults = append(faults, core.Faultf(core.CodeNo, "hb schedule apply would refuse %v", err))
		}
		if sc.Paused {
			paused = append(paused, sc.Name)
		}
		if render.Text(sc.Group) != file.group {
			grouped = append(grouped, sc.Name)
		}
	}
	if len(paused) > 0 {
		c.Notef("hb: the output does not say that these are paused: %s", strings.Join(paused, ", "))
	}
	if len(grouped) > 0 {
		c.Notef("hb: a file has at most one group, so the output lacks the groups of %s", strings.Join(grouped, ", "))
	}
	return c.tellAll(faults)
}

// unexportable returns the parts of a schedule that Format cannot write, or "".
func unexportable(sc *api.Schedule) string {
	var parts []string
	add := func(lacks bool, part string) {
		if lacks {
			parts = append(parts, part)
		}
	}
	t := &sc.Spec
	isHidden := func(word string) bool { return strings.HasSuffix(word, "[hidden]") }
	add(t.Escaped, "its command, which is not UTF-8")
	add(sendsFiles(t), "its files")
	add(t.Input != nil || !utf8.Valid(t.Stdin), "its standard input")
	add(t.Items != nil, "its lines")
	add((sc.Foreign || t.User != "") && slices.ContainsFunc(slices.Concat(t.Env, t.Argv), isHidden), "what only its owner may see")
	hidesDestination := func(rule string) bool { return strings.Contains(rule, ":[hidden]/") }
	add(t.Fetch != nil && slices.ContainsFunc(t.Fetch.Paths, hidesDestination), "the destinations of fetch, which only its owner may see")
	return strings.Join(parts, " and ")
}

// exportOne prints one schedule as a file that removes no other.
func (c *Command) exportOne(sc *api.Schedule) error {
	all, err := ask(c, c.Client.Schedules)
	if err != nil {
		return err
	}
	isSibling := func(other api.Schedule) bool { return other.Name != sc.Name && render.Text(other.Group) == *sc.Group }
	return c.printExported([]api.Schedule{*sc}, sc.Group != nil && slices.ContainsFunc(all.Schedules, isSibling))
}
