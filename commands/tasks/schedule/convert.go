package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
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
	group  string // --group
	prefix string // of the names of a system crontab's jobs
	zone   string
	on     string
	pool   string // of on, if that is a worker
	all    bool
	// keepUsers makes a job with a user a command with --user, and no task.
	keepUsers bool

	// other names the jobs as an import without --group and with the other choice would: for no certain machine if
	// they stay on this one, and the reverse. Such schedules must go, or the jobs run twice. It may be nil.
	other *conversion

	// earlierSums holds the checksums of earlier imports; see limitFormerNames. If it is nil, there is no limit.
	earlierSums nameSet

	machineEnv []string // what PAM gives to cron's jobs on this machine

	accounts         map[string]account
	lookupErr        error // of a user about whom there is no answer
	names            namer
	schedules, tasks strings.Builder
	private          bool // other users must not read the tasks
	notes            []note
	failures         []string
}

// A note is a remark for stderr, and the lines of the crontab that it is about.
type note struct {
	text  string
	lines []string
}

// note adds a remark about the whole crontab.
func (conv *conversion) note(format string, args ...any) {
	conv.notes = append(conv.notes, note{text: fmt.Sprintf(format, args...)})
}

// maxNotedLines is how many line numbers a remark lists.
const maxNotedLines = 12

// noteAt adds a remark about an entry. Equal remarks are printed once, with their lines.
func (conv *conversion) noteAt(e *cron.Entry, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	i := slices.IndexFunc(conv.notes, func(n note) bool { return n.text == text })
	if i < 0 {
		i, conv.notes = len(conv.notes), append(conv.notes, note{text: text})
	}
	conv.notes[i].lines = append(conv.notes[i].lines, strconv.Itoa(e.Line))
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
	name, former := conv.namesFor(e)
	e.Env = conv.environment(e)
	conv.remark(e, user)
	s := &settingList{}
	s.text("cron", e.When)
	if zone := conv.zoneOf(e); zone != "UTC" && zone != "Etc/UTC" {
		s.text("tz", zone)
	}
	job := withValuesMoved(e)
	conv.remarkOnAssignments(job)
	env := slices.DeleteFunc(slices.Clone(job.Env), func(kv string) bool { return strings.HasPrefix(kv, "CRON_TZ=") })
	if user == "" || conv.keepUsers {
		s.text("user", user)
		s.text("command", jobScript(job, nil, false, conv.account(user).hasHome))
		s.text("stdin", e.Input)
		s.list("env", env)
	} else {
		s.text("task", name)
		conv.addTask(job, name, user, env, conv.lineSum(e))
	}
	overlap, key := conv.convertLock(e)
	s.text("overlap", overlap)
	s.text("exclusive", key)
	s.text("catch-up", "skip")
	s.flag("no-queue", true)
	s.text("on", conv.on)
	s.text("pool", conv.pool)
	s.flag("all", conv.all)
	s.flag("once", conv.on == "" && !conv.all)
	s.list("replaces", former)
	fmt.Fprintf(&conv.schedules, "[schedules.%s]\n%s\n", name, strings.Join(s.lines, "\n"))
}

func (conv *conversion) zoneOf(e *cron.Entry) string {
	zone, _ := e.Getenv("CRON_TZ")
	return cmp.Or(zone, conv.zone)
}

// addTask writes the definition of a job that has a user. Input and variables that may be secret
// stay out of its command, which every user can see in the list of processes. lineSum
// identifies the job's line in the crontab.
func (conv *conversion) addTask(e *cron.Entry, name, user string, env []string, lineSum string) {
	public, private := splitVariables(env)
	if e.Input != "" {
		private = append(private, inputVariable+"="+e.Input)
	}
	s := &settingList{}
	s.text("user", user)
	s.flag("allow_setuid", true)
	s.flag("keep_children", true)
	s.list("command", []string{"/bin/sh", "-c", jobScript(e, public, true, conv.account(user).hasHome)})
	s.list("env", private)
	conv.private = conv.private || len(private) > 0
	fmt.Fprintf(&conv.tasks, "\n%s%s\n[tasks.%s]\n%s\n", lineMarker, lineSum, name, strings.Join(s.lines, "\n"))
}
