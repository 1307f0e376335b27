package schedule

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/files/planted"
	"hb/core/linux"
	"hb/core/text/cron"
	"hb/core/text/hostlist"
	"hb/core/text/textfile"
)

// maxCrontab is the size of the largest crontab that is read.
const maxCrontab = 1 << 20

// ImportOptions are the flags of hb schedule import.
type ImportOptions struct {
	System, SystemSet            bool // SystemSet: the flag was given, as true or false
	User, Tasks, Zone, On, Group string
	All, KeepUsers               bool
	// Origin is the name of this machine. Pool is the pool of On, if that is a worker.
	Origin, Pool string
	// Schedules are the names of the cluster's schedules, if Tasks is set and a node has answered.
	Schedules []string
}

// Import prints the crontab at path, or the standard input for "-", as a file for Apply.
func Import(c *console.Console, path string, o ImportOptions) error {
	text, err := readCrontab(c, path)
	if err != nil {
		return err
	}
	conv, err := newConversion(o, path, text)
	if err != nil {
		return err
	}
	entries, comments := cron.ParseTable(text, conv.system)
	if len(entries) == 0 {
		return core.Faultf(core.CodeNo, "%s has no jobs", conv.source)
	}
	if len(entries) > ledger.MaxSchedules {
		c.Warn(fmt.Sprintf("hb schedule apply will refuse these %d jobs, because a cluster holds %d schedules", len(entries), ledger.MaxSchedules), "")
	}
	if o.Tasks != "" {
		var earlier []byte
		if info, err := os.Stat(o.Tasks); err == nil && info.Mode().IsRegular() {
			earlier, _ = textfile.Read(o.Tasks, maxScheduleFile) // without it, the jobs are numbered anew
		}
		if conv.prefix != "" {
			conv.keepNames(string(earlier), entries)
		}
		if conv.system || conv.user != "" { // the values go into the tasks, so nobody takes the output for a secret
			conv.limitFormerNames(o.Schedules, string(earlier))
		}
	}
	for i := range entries {
		conv.add(&entries[i])
		if conv.lookupErr != nil {
			return conv.lookupErr
		}
	}
	if hostlist.IsList(o.On) {
		conv.note("hb schedule apply will refuse --on %s, because a schedule takes one machine and no list; import once for each machine, or use the key where", o.On)
	}
	conv.remarkOnSlots(entries, time.Now())
	if conv.prefix+conv.group == "" {
		conv.note("a later import replaces only jobs with the same line, of whichever crontab of this machine; --group NAME keeps this crontab apart, and removes its old schedules")
	}
	conv.note("unlike cron, hb starts no job on a machine that is cut off, or while the cluster has no majority; leave in cron the jobs that repair their own machine or watch hb")
	conv.comment(comments...)
	if err := conv.placeTasks(o.Tasks); err != nil {
		return err
	}
	if _, err := io.WriteString(c.Stdout, conv.schedules.String()); err != nil {
		return err
	}
	for _, n := range conv.notes {
		if more := len(n.lines) - maxNotedLines; more > 0 {
			n.text = fmt.Sprintf("%s:%s and %d more: %s", conv.source, strings.Join(n.lines[:maxNotedLines], ","), more, n.text)
		} else if len(n.lines) > 0 {
			n.text = fmt.Sprintf("%s:%s: %s", conv.source, strings.Join(n.lines, ","), n.text)
		}
		c.Notef("hb: %s", render.Safe(n.text))
	}
	for _, line := range conv.failures {
		fmt.Fprintf(c.Stderr, "hb: %s\n", render.Safe(line))
	}
	if len(conv.failures) > 0 {
		return console.Exit(core.CodeNo)
	}
	return nil
}

func readCrontab(c *console.Console, path string) (string, error) {
	var data []byte
	var err error
	if path == "-" {
		data, err = textfile.ReadFrom(c.Stdin, maxCrontab)
	} else {
		data, err = textfile.Read(path, maxCrontab)
	}
	if err != nil {
		return "", core.Faultf(core.CodeIO, "cannot read %s: %v", path, linux.Errno(err))
	}
	text, err := textfile.Unmark(data)
	if err == nil {
		err = textfile.CheckLineEnds(text)
	}
	if err != nil {
		return "", core.Faultf(core.CodeBadInput, "cannot read %s: %v", path, err)
	}
	return string(text), nil
}

// newConversion reads the flags, and decides what they leave open.
func newConversion(o ImportOptions, path, text string) (*conversion, error) {
	conv := &conversion{source: path, user: o.User, zone: o.Zone, on: o.On, pool: o.Pool, all: o.All, group: o.Group, keepUsers: o.KeepUsers}
	conv.names = newNamer()
	conv.machineEnv = machineEnvironment()
	stdin := path == "-"
	if stdin {
		conv.source, path = "standard input", "crontab"
	} else if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	dir := filepath.Dir(path)
	if conv.user == "" && (dir == "/var/spool/cron" || dir == "/var/spool/cron/crontabs") {
		conv.user = filepath.Base(path)
	}
	switch {
	case o.KeepUsers && o.Tasks != "":
		return nil, usage("--keep-users makes commands, so there are no tasks for --tasks")
	case o.User != "" && o.System:
		return nil, usage("--user is for a crontab whose lines name no user, so not with --system")
	case o.SystemSet, conv.user != "":
		conv.system = o.System
	case filepath.Base(dir) == "cron.d" || strings.HasSuffix(path, "/etc/crontab"):
		conv.system = true
	default:
		if err := conv.guessFormat(text); err != nil {
			return nil, err
		}
	}
	if o.KeepUsers && !conv.system && conv.user == "" {
		return nil, usage("--keep-users: the lines of %s name no user", conv.source).WithHint("--user NAME gives them one; --system reads the sixth field as the user")
	}
	if conv.zone == "" {
		if conv.zone = localZone(); conv.zone == "" {
			return nil, usage("cannot tell the name of this machine's time zone").WithHint("name it, like --tz Europe/Berlin")
		}
	}
	if _, err := cron.Parse("@daily", conv.zone, cron.Cronie); err != nil {
		return nil, err
	}
	conv.remarkOnFile(path, text)
	if info, err := os.Stat(path); !stdin && err == nil && info.Mode().IsRegular() {
		conv.private = info.Mode()&0o004 == 0
	}
	if conv.group != "" && !ledger.IsScheduleName(conv.group) {
		conv.note("hb schedule apply will refuse the group %.120q: %s", conv.group, nameRule)
	}
	if conv.system && !stdin && conv.group != "" {
		conv.note("if %s was imported before without --group, remove the schedules of the group %s, or its jobs run twice", conv.source, plainName(filepath.Base(path)))
	}
	file := ""
	if conv.system && !stdin && conv.group == "" {
		file = plainName(filepath.Base(path))
		conv.prefix = machineGroup(file, conv.on)
	}
	conv.other = conv.otherChoice(file, o.Origin)
	if group := conv.prefix + conv.group; group != "" {
		fmt.Fprintf(&conv.schedules, "group = %s\n", quoted(group))
	}
	fmt.Fprintf(&conv.schedules, "origin = %s\n", quoted(o.Origin))
	return conv, nil
}

// otherChoice returns the value of the field other. file is the name of a system crontab, or empty.
func (conv *conversion) otherChoice(file, origin string) *conversion {
	if conv.on != "" && conv.on != origin {
		return nil
	}
	other := &conversion{user: conv.user, keepUsers: conv.keepUsers, names: newNamer()}
	if conv.on == "" {
		other.on = origin
	}
	if file != "" {
		other.prefix = machineGroup(file, other.on)
	}
	return other
}

// machineEnvironment returns the variables that Debian's cron gets from PAM for each job.
func machineEnvironment() []string {
	var text []byte
	for _, path := range cron.EnvironmentFiles() {
		data, _ := textfile.Read(path, maxCrontab) // all are optional
		text = append(append(text, data...), '\n')
	}
	return cron.ParseEnvironment(string(text))
}

// guessFormat sets conv.system if more jobs begin with a user of this machine than with a program. One
// job is not enough: mail, backup and news are users as well as commands.
func (conv *conversion) guessFormat(text string) error {
	entries, _ := cron.ParseTable(text, true)
	lead := 0
	for _, e := range entries {
		_, unknown := linux.FindUser(e.User)
		_, missing := exec.LookPath(e.User)
		program := missing == nil || strings.Contains(e.User, "/") || slices.Contains(shellWords, e.User)
		switch {
		case errors.Is(unknown, linux.ErrNoAnswer) && !program:
			return lookupFault(e.User, unknown).WithHint("if the lines name no users, add --system=false")
		case unknown == nil && !program && e.Err == nil:
			lead++
		case unknown != nil && program:
			lead--
		}
	}
	if lead > 0 {
		conv.system = true
		conv.note("%s names users, so it is read like a file of /etc/cron.d; --system=false prevents that", conv.source)
	}
	return nil
}

// localZone returns the name of the time zone in which this machine's cron runs, or "".
func localZone() string {
	target, err := os.Readlink("/etc/localtime")
	if _, zone, found := strings.Cut(target, "zoneinfo/"); found {
		return zone
	}
	if os.IsNotExist(err) {
		return "UTC"
	}
	name, _ := os.ReadFile("/etc/timezone") // the caller asks for --tz
	return strings.TrimSpace(string(name))
}

// placeTasks writes the definitions of tasks to a file, or after the schedules if none is given.
func (conv *conversion) placeTasks(file string) error {
	text := strings.TrimPrefix(conv.tasks.String(), "\n")
	switch {
	case text == "" && file != "":
		conv.note("no job names a user, so %s is not written", file)
	case text == "":
	case file != "":
		if err := writeTasks(file, text, conv.private); err != nil {
			return core.Faultf(core.CodeIO, "cannot write %s: %v", file, linux.Errno(err))
		}
		conv.note("put %s into /etc/hb/hb.d on the members that shall run these jobs, and type hb config reload there", file)
		if conv.private {
			conv.note("keep the mode of %s, 0600", file)
		}
	default:
		conv.schedules.WriteString("\n")
		conv.comment(" For /etc/hb/hb.d/" + cmp.Or(conv.prefix, "crontab") + ".toml on the members that shall run these jobs:")
		for line := range strings.Lines(text) {
			conv.schedules.WriteString(strings.TrimSpace("# "+line) + "\n")
		}
		conv.note("the members must define the tasks at the end of the output; --tasks FILE writes them to a file, and --keep-users needs none")
	}
	return nil
}

// writeTasks writes a file of tasks. If it is private, only its owner can read it, also if it
// existed before.
func writeTasks(path, text string, private bool) error {
	mode := os.FileMode(0o644)
	if private {
		mode = 0o600
	}
	f, err := planted.Create(path, mode)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && private && info.Mode().IsRegular() {
		err = f.Chmod(mode)
	}
	if err == nil {
		_, err = f.WriteString(text)
	}
	return cmp.Or(err, f.Close())
}
