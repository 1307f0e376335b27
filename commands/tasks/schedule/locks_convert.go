package schedule

import (
	"cmp"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hb/core/consensus/ledger"
	"hb/core/linux"
	"hb/core/text/cron"
)

// This file gives the schedule of a crontab line the settings that stand in for the line's local lock.

// convertLock returns the overlap and the exclusive key of an entry's schedule, and notes what becomes of its lock.
func (conv *conversion) convertLock(e *cron.Entry) (overlap, key string) {
	words := expandVariables(e, splitShell(e.Command))
	program := findLock(strings.Join(words, " "))
	if program == "" {
		return ledger.OverlapAllow, ""
	}
	lock := lockOfLine(words)
	anyMachine := conv.on == "" && !conv.all || conv.on == ledger.OnLeader
	if lock == nil || !anyMachine {
		conv.noteAt(e, "the lock of %s holds on one machine only, so it does not keep out a job on another machine", program)
	}
	if lock == nil {
		if anyMachine {
			conv.noteAt(e, `its runs can overlap on different machines; import it with --on NODE, or set exclusive to a key and overlap to "skip" or "queue"`)
		}
		return ledger.OverlapAllow, ""
	}
	exitsZero := lock.exitsZero || lock.piped && !strings.Contains(e.Command, "pipefail")
	if anyMachine {
		key = conv.keyFor(e, lock, program)
		conv.noteAt(e, "the lock of %s holds on one machine only, so it gets an exclusive key; lines of this crontab that lock the same file share that key, and wait for each other", program)
		conv.noteAt(e, "hb ends its run if its machine is cut off, or the cluster has no majority, for about ten seconds; with --on NODE, the run outlasts that")
	} else {
		conv.noteAt(e, "its run goes on if its machine is cut off, or the cluster has no majority, for up to an hour; no further run starts there meanwhile")
	}
	if exitsZero && !anyMachine { // the refused runs succeed, and show that a program which never ends has recovered
		conv.noteAt(e, "a run that finds the lock held succeeds, so no alert reports a run that hangs; set time-limit, unless the program is meant to keep running")
		return ledger.OverlapAllow, ""
	}
	conv.noteAt(e, `it gets overlap = "skip", because %s does not wait for the previous run`, program)
	conv.noteAt(e, "a run that hangs stops the job for good, and no alert says so; set overdue-after or time-limit")
	if exitsZero {
		conv.noteAt(e, "a skipped run is no success, so after a failure the job stays failing until a run ends; if the line keeps a program running, import it with --on NODE")
	}
	return ledger.OverlapSkip, key
}

// keyFor returns the exclusive key for the lock of an entry. Lines of one crontab get the same key if they lock the
// same file. Other crontabs may come from other machines, where the same path is another file, so their keys differ.
func (conv *conversion) keyFor(e *cron.Entry, lock *tryLock, program string) string {
	owner := conv.user
	if owner == "" && !conv.system {
		owner = strconv.Itoa(os.Getuid())
	}
	group := conv.prefix + conv.group
	user := cmp.Or(e.User, owner)
	file := lock.path(e, user)
	if file == "" {
		return "lock/" + program + "-" + checksum(group, owner, user, strings.TrimSpace(withoutPasswords(e.Command)))
	}
	return "lock/" + plainName(path.Base(file)) + "-" + checksum(group, owner, file)
}

// path returns the file that an entry of a user locks, or "" if the crontab does not tell. A home directory that the
// crontab does not set appears as /~USER, unless it is root's.
func (lock *tryLock) path(e *cron.Entry, user string) string {
	file := lock.file
	if lock.descriptor != "" {
		redirection := regexp.MustCompile(`\b` + regexp.QuoteMeta(lock.descriptor) + `[<>]+\s*(` + shellWord + `)`)
		if found := redirection.FindStringSubmatch(e.Command); found != nil {
			file = found[1]
		}
	}
	if file == "" {
		return ""
	}
	lookUp := func(name string) string {
		value, set := e.Getenv(name)
		switch {
		case set:
			return value
		case name == "HOME" && user == "root":
			return homeOfRoot()
		case name == "HOME":
			return "/~" + user
		case name == "LOGNAME":
			return user
		}
		return "$" + name
	}
	resolved := ""
	for _, step := range slices.Concat([]string{"~"}, lock.dirs, []string{file}) {
		if step == "~" || strings.HasPrefix(step, "~/") {
			step = "$HOME" + step[1:]
		}
		step = os.Expand(strings.NewReplacer(`"`, "", `'`, "").Replace(step), lookUp)
		if path.IsAbs(step) {
			resolved = ""
		}
		resolved = path.Join(resolved, step)
	}
	if strings.ContainsAny(resolved, "$`") {
		return ""
	}
	for _, link := range [][2]string{{"/var/lock/", "/run/lock/"}, {"/var/run/", "/run/"}} { // all common distributions have these
		if rest, found := strings.CutPrefix(resolved, link[0]); found {
			return link[1] + rest
		}
	}
	return resolved
}

// homeOfRoot returns root's home directory, which is the same on nearly all machines.
func homeOfRoot() string {
	root, err := linux.FindUser("root")
	if err != nil {
		return "/~root"
	}
	return root.HomeDir
}
