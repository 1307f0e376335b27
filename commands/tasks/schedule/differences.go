package schedule

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/text/cron"
)

// remark notes where a job will not behave as it did under cron.
func (conv *conversion) remark(e *cron.Entry, user string) {
	conv.remarkOnMail(e, user)
	if conv.account(user).expired {
		conv.noteAt(e, "the account %s has expired, so cron does not run this job; hb runs it, unless you delete the line", user)
	}
	if _, set := e.Getenv("RANDOM_DELAY"); set {
		conv.noteAt(e, "RANDOM_DELAY has no effect: the job starts on time, unless you add a line like jitter = \"30m\" to its schedule")
	}
	if _, set := e.Getenv("CRON_TZ"); set {
		conv.noteAt(e, "CRON_TZ sets the time zone, as in cronie, and is not in the environment; Debian's cron ignores it")
	}
	if strings.Contains(e.Command, `\\`) {
		conv.noteAt(e, `the shell gets \\ as it stands, as from cronie; Debian's cron passes one \`)
	}
	for _, kv := range e.Env {
		if name, value, _ := strings.Cut(kv, "="); strings.TrimRight(value, " \t") != value {
			conv.noteAt(e, "%s keeps the blanks at its end, as in cronie; Debian's cron drops them", name)
		}
	}
	if strings.HasSuffix(e.Command, `\`) {
		conv.noteAt(e, `the \ at its end is dropped; Debian's cron passes it to the command`)
	}
	if withoutBlanks(e) != nil && conv.prefix+conv.group == "" {
		conv.noteAt(e, "the blanks at its end count towards its name: remove them now, or a later import without them adds a second job")
	}
	if why := debianRefuses(e); why != "" {
		conv.noteAt(e, "Debian's cron refuses %s, and then runs no job of the file; hb runs them", why)
	}
	words := strings.Fields(e.Command)
	if _, err := cron.Parse("* * * * "+words[0], "", cron.Cronie); err == nil || strings.Trim(words[0], "0123456789,-/") == "" {
		conv.noteAt(e, "%s is taken for the command; if it is a sixth time field, write the time in five", words[0])
	}
	var own []string
	for _, name := range []string{"PATH", "LANG", "USER"} {
		if _, set := e.Getenv(name); !set {
			own = append(own, name)
		}
	}
	if len(own) > 0 {
		conv.noteAt(e, "hb sets %s, which may differ from cron's; limits.conf of PAM does not apply", strings.Join(own, ", "))
	}
	if user != "" && conv.keepUsers {
		conv.remarkOnCommand(e, user)
	}
	if user != "" {
		return
	}
	conv.noteAt(e, "runs as you, or as the user hb if you are root; --user NAME names another user")
	conv.remarkOnUndefined(e)
	if startsBackground(e) {
		conv.noteAt(e, "the run lasts, and keeps its slot, until its background processes have ended; with --user they go on by themselves")
	}
	if _, err := exec.LookPath(words[0]); err != nil && len(words) > 1 && config.ValidAccount(words[0]) && !slices.Contains(shellWords, words[0]) {
		conv.noteAt(e, "this machine has no program %s; if that is a user, give --system", words[0])
	}
}

// remarkOnUndefined notes the limits of a job that no hb.toml defines.
func (conv *conversion) remarkOnUndefined(e *cron.Entry) {
	conv.noteAt(e, "the job runs only on members with allow_exec = true")
	conv.noteAt(e, "hb ends the processes that the job leaves running")
}

// remarkOnCommand notes how a command with --user differs from a task of that user.
func (conv *conversion) remarkOnCommand(e *cron.Entry, user string) {
	conv.noteAt(e, "only an administrator can apply this job")
	conv.remarkOnUndefined(e)
	if user != "root" {
		conv.noteAt(e, "sudo, sendmail and other setuid programs need allow_setuid = true under [node] in the members' hb.toml")
	}
	if startsBackground(e) {
		conv.noteAt(e, "the run lasts, and keeps its slot, until its background processes have ended")
	}
	conv.noteAt(e, "other users of hb can read its command, but not its variables, input and output")
}

// debianRefuses returns what Debian's cron does not accept in an entry, or "".
func debianRefuses(e *cron.Entry) string {
	const maxCommand = 998
	switch {
	case len(e.Command)+len(e.Input) > maxCommand:
		return fmt.Sprintf("a command of more than %d characters", maxCommand)
	case regexp.MustCompile(`\?|(^|[ ,])\w+/`).MatchString(e.When):
		return "a ?, or a step without a range"
	case e.AfterBareName:
		return `an empty variable unless it is written NAME=""`
	}
	return ""
}

func (conv *conversion) remarkOnMail(e *cron.Entry, user string) {
	to, set := e.Getenv("MAILTO")
	if !set {
		conv.noteAt(e, "without MAILTO nobody is mailed what the job prints; hb logs shows it, and hb-jobs(7) tells how to hear of failures")
	}
	if to == "" {
		return
	}
	for _, kv := range e.Env {
		name, value, _ := strings.Cut(kv, "=")
		if (name == "MAILTO" || name == "MAILFROM") && strings.Contains(value, "$") {
			conv.noteAt(e, "%s is used as it stands, while cronie expands the variables in it; write the address out", name)
		}
		if name == "MAILFROM" && value != "" {
			conv.noteAt(e, "MAILFROM sets only the From header; cronie also makes it the envelope sender, which gets bounces")
		}
		if name == "CONTENT_TYPE" || name == "CONTENT_TRANSFER_ENCODING" {
			conv.noteAt(e, "%s has no effect on the mail", name)
		}
	}
	if startsBackground(e) {
		conv.noteAt(e, "MAILTO: the mail waits for the background processes and has their output, as in cronie; Debian's cron leaves it out")
	}
	if _, err := os.Stat("/usr/sbin/sendmail"); err != nil {
		conv.noteAt(e, "MAILTO: this machine has no /usr/sbin/sendmail; on members without it, only hb logs has the output")
	}
	if user == "" {
		conv.noteAt(e, "MAILTO: sendmail needs allow_setuid = true under [node] in the members' hb.toml")
	}
}

// remarkOnSlots notes the largest set of jobs that it finds due at one time. It tries the next
// time of each.
func (conv *conversion) remarkOnSlots(entries []cron.Entry, now time.Time) {
	var jobs, most []*cron.Entry
	var lines []cron.Line
	var times []int64
	for i := range entries[:min(len(entries), ledger.MaxSchedules)] {
		e := &entries[i]
		if line, err := cron.Parse(e.When, conv.zoneOf(e), cron.Cronie); err == nil && e.Err == nil {
			next, _ := line.Next(now.UnixNano())
			jobs, lines, times = append(jobs, e), append(lines, line), append(times, next)
		}
	}
	for _, at := range slices.Compact(slices.Sorted(slices.Values(times))) {
		var due []*cron.Entry
		for i, line := range lines {
			if next, _ := line.Next(at - 1); next == at {
				due = append(due, jobs[i])
			}
		}
		if len(due) > max(1, len(most)) {
			most = due
		}
	}
	for _, e := range most {
		conv.noteAt(e, "cron starts these %d jobs together; in hb each waits for a free slot (slots under [node] in hb.toml)", len(most))
	}
}

// remarkOnFile notes why cron may not run the crontab at path at all.
func (conv *conversion) remarkOnFile(path, text string) {
	ignored := func(who, why string) {
		conv.note("%s ignores %s, because %s; hb will run its jobs", who, conv.source, why)
	}
	if last := strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:]); last != "" && last[0] != '#' {
		ignored("Debian's cron", "its last line has no newline")
	}
	name, inCronD := filepath.Base(path), filepath.Base(filepath.Dir(path)) == "cron.d"
	switch {
	case conv.system && regexp.MustCompile(`^[.#]|(~|\.rpm(save|orig|new))$`).MatchString(name):
		ignored("cron", "its name is that of a hidden file or a leftover")
	case inCronD && !regexp.MustCompile(`^[\w-]+$`).MatchString(name):
		ignored("Debian's cron", "its name has other characters than letters, digits, - and _")
	}
	if info, err := os.Stat(path); err == nil && (inCronD || path == "/etc/crontab") {
		if info.Mode()&0o022 != 0 || info.Sys().(*syscall.Stat_t).Uid != 0 {
			ignored("cron", "others than root may write to it")
		}
	}
}
