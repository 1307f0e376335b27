package schedule

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"

	"hb/commands/render"
	"hb/core/config"
	"hb/core/text/cron"
)

// shellWords begin a command line, although no program has their name.
var shellWords = []string{".", "cd", "if", "for", "while", "case", "command", "exec", "export", "source", "set", "umask", "ulimit", "time"}

// A conversion turns the entries of a crontab into a file of schedules and one of tasks.
type conversion struct {
	source string // the crontab, for messages
	system bool   // its lines name users
	user   string // or else all jobs are of this one; empty: they are commands
	prefix string // of the names of a system crontab's jobs
	zone   string
	on     string
	all    bool

	names            map[string]bool
	schedules, tasks strings.Builder
	notes, failures  []string
}

// note adds a remark for stderr, unless it has been made already.
func (conv *conversion) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(conv.notes, text) {
		conv.notes = append(conv.notes, text)
	}
}

func (conv *conversion) comment(lines ...string) {
	for _, line := range lines {
		fmt.Fprintf(&conv.schedules, "#%s\n", render.Safe(strings.ToValidUTF8(strings.ReplaceAll(line, "\t", " "), "?")))
	}
}

// add converts one entry.
func (conv *conversion) add(e *cron.Entry) {
	if conv.schedules.Len() > 0 {
		conv.schedules.WriteString("\n")
	}
	conv.comment(e.Comments...)
	user := cmp.Or(e.User, conv.user)
	if e.Err == nil && user != "" && !config.ValidAccount(user) {
		e.Err = fmt.Errorf("%q cannot be the name of a user", user)
	}
	if e.Err != nil {
		conv.comment(" NOT CONVERTED: "+e.Err.Error(), " "+e.Text)
		conv.failures = append(conv.failures, fmt.Sprintf("%s:%d: not converted: %v", conv.source, e.Line, e.Err))
		return
	}
	conv.remark(e, user)
	name := conv.nameFor(e)
	s := &settingList{}
	s.text("cron", e.When)
	if zone, _ := e.Getenv("CRON_TZ"); !slices.Contains([]string{"UTC", "Etc/UTC"}, cmp.Or(zone, conv.zone)) {
		s.text("tz", cmp.Or(zone, conv.zone))
	}
	env := slices.DeleteFunc(slices.Clone(e.Env), func(kv string) bool { return strings.HasPrefix(kv, "CRON_TZ=") })
	if user == "" {
		s.text("command", jobScript(e, name, nil))
		s.list("env", env)
	} else {
		s.text("task", name)
		fmt.Fprintf(&conv.tasks, "\n[tasks.%s]\nuser = %s\nallow_setuid = true\nkeep_children = true\ncommand = %s\n",
			name, quoted(user), quotedList([]string{"/bin/sh", "-c", jobScript(e, name, env)}))
	}
	s.text("overlap", "allow")
	s.text("catch-up", "skip")
	s.text("on", conv.on)
	s.flag("all", conv.all)
	s.flag("once", conv.on == "" && !conv.all)
	fmt.Fprintf(&conv.schedules, "[schedules.%s]\n%s\n", name, strings.Join(s.lines, "\n"))
}

// remark notes where a job will not behave as it did under cron.
func (conv *conversion) remark(e *cron.Entry, user string) {
	at := fmt.Sprintf("%s:%d", conv.source, e.Line)
	if to, set := e.Getenv("MAILTO"); !set {
		conv.note("without MAILTO nobody is mailed what a job prints; hb logs shows it, and hb-jobs(7) tells how to hear of failures")
	} else if to != "" && user == "" {
		conv.note("MAILTO: sendmail needs allow_setuid = true under [node] in the members' hb.toml")
	}
	if _, set := e.Getenv("RANDOM_DELAY"); set {
		conv.note("RANDOM_DELAY has no effect: the jobs start on time")
	}
	if strings.Contains(e.Command, `\\`) {
		conv.note(`%s: the shell gets \\ as it stands, as from cronie; Debian's cron passes one \`, at)
	}
	if user != "" {
		return
	}
	conv.note("the jobs run as the user hb, on members with allow_exec = true; with --user NAME they become tasks of that user")
	if strings.HasSuffix(strings.TrimSpace(e.Command), "&") {
		conv.note("%s: hb ends what a command leaves running; with --user it goes on", at)
	}
	words := strings.Fields(e.Command)
	if _, err := exec.LookPath(words[0]); err != nil && len(words) > 1 && config.ValidAccount(words[0]) && !slices.Contains(shellWords, words[0]) {
		conv.note("%s: this machine has no program %s; if that is a user, give --system", at, words[0])
	}
}

// nameFor returns a new name for a job: that of its system crontab, or that of its program with a
// checksum, because other crontabs run the same programs.
func (conv *conversion) nameFor(e *cron.Entry) string {
	base := conv.prefix
	if base == "" {
		words := strings.Fields(e.Command)
		if i := slices.Index(words, "&&"); i >= 0 && i+1 < len(words) && slices.Contains([]string{"cd", "test", "["}, words[0]) {
			words = words[i+1:]
		}
		job := append([]string{e.When, e.User, conv.user, e.Command, e.Input, conv.on}, e.Env...)
		base = plainName(cmp.Or(e.User, conv.user)+" "+path.Base(words[0])) + "-" + checksum(job...)
	}
	name := base
	for n := 2; conv.names[name]; n++ {
		name = fmt.Sprintf("%s-%d", base, n)
	}
	conv.names[name] = true
	return name
}

// checksum returns six hex digits that depend on all words.
func checksum(words ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(words, "\x00")))
	return hex.EncodeToString(sum[:3])
}

// longestName is the length of a plain name, which leaves room for a checksum and a number.
const longestName = 50

// shortName is plainName, but a name that had to be cut ends with a checksum of the text.
func shortName(text string) string {
	if name := plainName(text); len(name) == longestName {
		return name + "-" + checksum(text)
	}
	return plainName(text)
}

// plainName makes of any text a name that schedules, tasks and bare keys of TOML can have.
func plainName(text string) string {
	other := func(r rune) bool {
		return r != '_' && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9')
	}
	name := strings.TrimLeft(strings.Join(strings.FieldsFunc(text, other), "-"), "_-")
	if name = name[:min(len(name), longestName)]; !config.ValidName(name) {
		return "job"
	}
	return name
}

// jobScript returns a script for /bin/sh that does what cron does for an entry, after it has
// exported env.
func jobScript(e *cron.Entry, name string, env []string) string {
	quote := func(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
	var lines []string
	for _, kv := range env {
		variable, value, _ := strings.Cut(kv, "=")
		lines = append(lines, "export "+variable+"="+quote(value))
	}
	lines = append(lines, "cd 2>/dev/null")
	shell, _ := e.Getenv("SHELL")
	to, _ := e.Getenv("MAILTO")
	job := e.Command
	if shell = cmp.Or(shell, "/bin/sh"); shell != "/bin/sh" || e.Input != "" || to != "" {
		job = render.CommandLine([]string{shell}) + " -c " + quote(job)
	}
	if e.Input != "" {
		job = "printf %s " + quote(e.Input) + " | " + job
	}
	if to == "" {
		return strings.Join(append(lines, job), "\n") + "\n"
	}
	headers := quote("To: " + to)
	if from, _ := e.Getenv("MAILFROM"); from != "" {
		headers += " " + quote("From: "+from)
	}
	return strings.Join(append(lines,
		"out=$("+job+" 2>&1)", "status=$?",
		`[ -z "$out" ] || {`,
		`  printf '%s\n' "$out"`,
		`  printf '%s\n' `+headers+` "Subject: Cron <$LOGNAME@$HB_NODE> `+name+`" "" "$out" | /usr/sbin/sendmail -odi -i -t || exit`,
		"}", "exit $status"), "\n") + "\n"
}
