package schedule

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"

	"hb/core/text/cron"
	"hb/core/text/shellwords"
)

// inputVariable brings a task the input of its job.
const inputVariable = "HB_CRON_INPUT"

// environment returns the variables of a job: those of the machine that the crontab does not set,
// and the crontab's.
func (conv *conversion) environment(e *cron.Entry) (env []string) {
	var added []string
	for _, kv := range conv.machineEnv {
		name, _, _ := strings.Cut(kv, "=")
		if _, set := e.Getenv(name); !set {
			env, added = append(env, kv), append(added, name)
		}
	}
	if len(added) > 0 {
		conv.noteAt(e, "%s: copied from this machine's /etc/environment or its locale files; cron would read them at each run", strings.Join(added, ", "))
	}
	if slices.Contains(added, "PATH") {
		conv.noteAt(e, "PATH is that of /etc/environment, as on Ubuntu; Debian's cron gives /usr/bin:/bin")
	}
	// As under cron, a crontab cannot set LOGNAME.
	return slices.DeleteFunc(append(env, e.Env...), func(kv string) bool { return strings.HasPrefix(kv, "LOGNAME=") })
}

// splitVariables separates the variables that are known to hold no secret from the others.
func splitVariables(env []string) (public, private []string) {
	known := []string{"PATH", "SHELL", "HOME", "MAILTO", "MAILFROM", "TZ", "CRON_TZ", "RANDOM_DELAY", "LANG", "LANGUAGE"}
	for _, kv := range env {
		if name, _, _ := strings.Cut(kv, "="); slices.Contains(known, name) || strings.HasPrefix(name, "LC_") {
			public = append(public, kv)
		} else {
			private = append(private, kv)
		}
	}
	return public, private
}

// startsBackground reports whether a command seems to leave a process running.
func startsBackground(e *cron.Entry) bool {
	command := e.Command
	if shell, _ := e.Getenv("SHELL"); strings.HasSuffix(shell, "bash") || strings.HasSuffix(shell, "zsh") {
		command = strings.ReplaceAll(command, "&>", ">") // for dash, it is & and >
	}
	command = regexp.MustCompile(`\\.|'[^']*'|"(\\.|[^"\\])*"|&&|[<>|]&|\s#.*`).ReplaceAllString(command, " ")
	return regexp.MustCompile(`&|\b(setsid|screen|tmux|daemonize|start-stop-daemon)\s`).MatchString(command)
}

// A jobScript changes to the home directory with one of these lines.
const (
	enterHome = "cd || exit"
	tryHome   = "cd 2>/dev/null"
)

// jobScript returns a script for /bin/sh that exports env and does what cron does for an entry.
// isTask says that it is for a defined task, whose children outlive it. With needsHome, the script
// fails where the home directory is missing, because relative paths would mean other files.
func jobScript(e *cron.Entry, env []string, isTask, needsHome bool) string {
	quote := shellwords.SingleQuote
	var lines []string
	for _, kv := range env {
		variable, value, _ := strings.Cut(kv, "=")
		lines = append(lines, "export "+variable+"="+quote(value))
	}
	if needsHome {
		lines = append(lines, enterHome)
	} else {
		lines = append(lines, tryHome)
	}
	shell, _ := e.Getenv("SHELL")
	to, _ := e.Getenv("MAILTO")
	background, piped := startsBackground(e), isTask && e.Input != ""
	job := e.Command
	if shell = cmp.Or(shell, "/bin/sh"); shell != "/bin/sh" || piped || to != "" || background {
		job = shellwords.Literal(shell) + " -c " + quote(job)
	}
	if piped {
		lines = append(lines, "hb_input=$"+inputVariable+"; unset "+inputVariable)
		job = `printf %s "$hb_input" | ` + job
	}
	if to == "" && !background {
		return strings.Join(append(lines, job), "\n") + "\n"
	}

	// Like cronie, tee reads until all processes have closed the output. The status comes by
	// descriptor 9: processes that inherit it are waited for, because hb would end them otherwise.
	job += " 2>&1 8>&-"
	if isTask || !background {
		job += " 9>&-"
	}
	tee := "command -p tee"
	if to != "" {
		lines = append(lines, `hb_mail=$(command -p mktemp) && trap 'command -p rm -f "$hb_mail"' EXIT && trap 'exit 143' TERM`)
		tee += ` ${hb_mail:+"$hb_mail"}`
	}
	lines = append(lines, "exec 8>&1", "hb_status=$({ {", "  "+job, "  echo $? >&9", "} | "+tee+" >&8; } 9>&1)")
	if to != "" {
		// The script reads the addresses at each run, so that an edit of the variables takes effect.
		lines = append(lines, `[ ! -s "$hb_mail" ] || [ -z "$MAILTO" ] ||`,
			`  printf '%s\n' "To: $MAILTO" ${MAILFROM:+"From: $MAILFROM"} "Subject: Cron <$LOGNAME@$HB_NODE> $HB_SCHEDULE" "" | command -p cat - "$hb_mail" |`,
			`  /usr/sbin/sendmail -odi -i -t || echo "hb: the output was not mailed" >&2`)
	}
	return strings.Join(append(lines, `exit "$hb_status"`), "\n") + "\n"
}

// wrappedJob matches the line of a jobScript that runs the job and collects its output.
var wrappedJob = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)^hb_status=\$\(\{ \{\n  \S+ -c '(.*)' 2>&1 8>&-`)
})

// importedJob returns the crontab's command if a jobScript wraps it, and otherwise "". All such
// scripts begin alike, so a list that shortens them shows nothing of the jobs.
func importedJob(argv []string) string {
	match := wrappedJob().FindStringSubmatch(strings.Join(argv, " "))
	if match == nil {
		return ""
	}
	return "(wrapped) " + strings.ReplaceAll(match[1], `'\''`, "'")
}
