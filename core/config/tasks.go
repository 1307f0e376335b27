package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/wire"
)

// TaskUser is whom tasks run as that name no user, where root runs the node.
const TaskUser = ledger.TaskUser

// Task is a section [tasks.NAME]: what may be run here by that name.
type Task struct {
	// Command is what is run, without a shell; Args says whether whoever
	// submits it may put words of his own behind it.
	Command []string
	Args    bool
	// User is whom it runs as; empty: hb where root runs the node, else the
	// node's own user.
	User string
	// Idempotent says that it may be run again when its member was lost, and
	// CalledIdempotent that this stands in the file: then it holds against run_once, too.
	Idempotent, CalledIdempotent bool
	// TimeLimit ends an attempt; 0: nothing does.
	TimeLimit time.Duration
	// Grace is the time between SIGTERM and SIGKILL; 0: the default.
	Grace time.Duration
	// Memory is in bytes, like "512M"; CPU in percent of one processor;
	// Processes and Files count. Empty and 0: no limit.
	Memory                string
	CPU, Processes, Files int
	// Need is what it takes of the node while it runs, at least.
	Need Amounts
	// KeepChildren says that what it has started goes on when it has ended.
	KeepChildren bool
	// AllowSetuid lets its programs gain rights from their files.
	AllowSetuid bool
	// Env are its variables, as NAME=VALUE. They never leave this machine.
	Env []string
	// Secrets are the keys of the shared secrets that it gets.
	Secrets []string
	// AcceptFiles is the key accept_files, and AcceptFilesSet whether the file has it. See
	// OpenToFiles.
	AcceptFiles, AcceptFilesSet bool
	// Who are the users and @groups that may start it, besides administrators; empty: all.
	Who []string
}

// OpenToFiles reports whether users who are not administrators may send files with the task.
// The task runs among those files, so they can choose its code.
func (t *Task) OpenToFiles() bool {
	if t.AcceptFilesSet {
		return t.AcceptFiles
	}
	return t.Args && t.User == "" && len(t.Secrets) == 0
}

// tasksSection is the heading under which tasks stand; each is a section of its
// own.
const tasksSection = "tasks"

// taskKeys is the table of the keys of one task.
func taskKeys(name string) []key {
	section := tasksSection + "." + name
	at := func(c *Config) *Task { return c.Tasks[name] }
	return []key{
		{section, "command", list, `[]`, `a program and its arguments, like ["/usr/local/bin/backup", "--all"]`, checkWord,
			"The program to run and its arguments. No shell is involved.",
			func(c *Config) any { return &at(c).Command }},
		{section, "args", flag, `false`, "true or false", nil,
			"If true, whoever submits the task may add arguments to the command.",
			func(c *Config) any { return &at(c).Args }},
		{section, "accept_files", flag, `false`, "true or false", nil,
			"If true, whoever may start the task may send files with it. This is a risk: the files land in the task's working directory, where they can replace a script or module that the task loads. If false, ordinary users cannot send files. Administrators still can, if \"args\" is true. The default depends on the task's other keys. It is true if \"args\" is true and the task has no \"user\" and no \"secrets\". Otherwise it is false.",
			func(c *Config) any { return &at(c).AcceptFiles }},
		{section, "who", list, `[]`, `names of users, and of groups as "@NAME", like ["alice", "@ops"]`, checkStarter,
			"Who may start the task on this machine, besides administrators. This covers every way to start it: directly, by a schedule, by a retry and with --on-failure. hb looks up a user's name and groups when the user types a command such as hb submit or hb schedule add. A schedule therefore keeps running after its owner has left a group. If alice submits the task on web1, hb uses her groups on web1, even if the task runs on web2. If empty, every submitter may start the task.",
			func(c *Config) any { return &at(c).Who }},
		{section, "user", text, `""`, `the name or number of a user, like "backup"`, maybe(checkAccount),
			"User that the task runs as. The default is the user " + TaskUser + " if root runs the node, and otherwise the user who runs the node.",
			func(c *Config) any { return &at(c).User }},
		{section, "idempotent", flag, `true`, "true or false", nil,
			"What happens if a member fails while it runs the task. If true, the task runs again on another member. If false, the task ends with the status unknown, as with --once. This key defaults to false if any member sets run_once.",
			func(c *Config) any { return &at(c).Idempotent }},
		{section, "time_limit", period, `"0s"`, `a duration up to 365d, like "4h" or "2d"; "0s" for none`, between(0, 365*24*time.Hour),
			"How long each attempt may run before hb ends it.",
			func(c *Config) any { return &at(c).TimeLimit }},
		{section, "grace", period, `"0s"`, `a duration up to 1d, like "2m"; "0s" for the usual five seconds`, between(0, 24*time.Hour),
			"Time between SIGTERM and SIGKILL when the task is cancelled or reaches its time limit. A submitter's --grace can shorten this time, but not lengthen it.",
			func(c *Config) any { return &at(c).Grace }},
		{section, "memory", text, `""`, `a number of bytes with K, M, G or T, like "512M"`, maybe(checkMemory),
			"The maximum memory that the task may use, swap included. If it needs more, all its processes are killed. The limit needs the cgroup controller \"memory\". If that is missing, \"hb status\" tells you that the limit is not enforced.",
			func(c *Config) any { return &at(c).Memory }},
		{section, "cpu", number, `0`, "a percentage of one processor from 1 to 100000, like 150; 0 for no limit", inRange(0, 100000),
			"The task's CPU quota: 150 means one and a half processors. The limit needs the cgroup controller \"cpu\". If that is missing, \"hb status\" tells you that the limit is not enforced.",
			func(c *Config) any { return &at(c).CPU }},
		{section, "need", amounts, `{}`, someAmounts, checkAmount,
			"The resources that the task reserves while it runs. You can name \"mem\", \"cpus\", and any resource from the key \"has\" under [node]. The task waits until they are free. The submitter can reserve more with --need.",
			func(c *Config) any { return &at(c).Need }},
		{section, "processes", number, `0`, "a whole number from 1 to 1000000, like 100; 0 for no limit", inRange(0, 1_000_000),
			"The maximum number of processes and threads that the task may have at once. If the cgroup controller \"pids\" is missing, the limit counts all processes of the task's user, even those outside the task.",
			func(c *Config) any { return &at(c).Processes }},
		{section, "files", number, `0`, "a whole number from 8 to 1000000, like 1024; 0 for no limit", checkFiles,
			"The maximum number of files that each process of the task may have open.",
			func(c *Config) any { return &at(c).Files }},
		{section, "keep_children", flag, `false`, "true or false", nil,
			"If true, processes that the task has started keep running after the task has ended normally. Use this, for example, for a task that restarts a server. Redirect the output of such processes, as with >/dev/null 2>&1. If false, these processes end with the task.",
			func(c *Config) any { return &at(c).KeepChildren }},
		{section, "allow_setuid", flag, `false`, "true or false", nil,
			"If true, this task may run setuid programs such as sendmail and sudo, even if allow_setuid under [node] is false.",
			func(c *Config) any { return &at(c).AllowSetuid }},
		{section, "env", list, `[]`, `variables like ["LEVEL=3"]`, checkVariable,
			"Environment variables of the task. They are not sent to other members, and do not appear in the command lines that ps shows. If they are secret, define the task in a separate file in hb.d, and let only root read that file.",
			func(c *Config) any { return &at(c).Env }},
		{section, "secrets", list, `[]`, `the keys of secrets (see hb set --secret), like ["db-password"]`, checkSecret,
			"Secrets that the task gets. The task finds each secret in the file $CREDENTIALS_DIRECTORY/KEY, where KEY is the secret's key. The files are kept in memory, only the task's user can read them, and they are deleted when the task ends.",
			func(c *Config) any { return &at(c).Secrets }},
	}
}

// checkVariable returns what is wrong with a word of env, without its value, or "".
func checkVariable(word string) string {
	if name, _, ok := strings.Cut(word, "="); !ok || name == "" || strings.ContainsRune(word, 0) {
		return "is not NAME=VALUE"
	}
	return ""
}

// taskSections holds every [tasks.NAME] against the table.
func (r *reader) taskSections(values map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if r.full() {
			return
		}
		path := tasksSection + "." + name
		settings, isTable := values[name].(map[string]any)
		problem := checkName(name)
		switch {
		case !isTable:
			r.report(path, "stands outside any task", "a heading for each task, like [tasks.backup]")
			continue
		case problem != "":
			r.report(path, problem, `a name of letters, digits, "." "_" "-", at most 63`)
			continue
		case r.definedIn[name] != "":
			r.report(path, "is already defined in "+r.definedIn[name], "remove one of the two")
			continue
		case r.definedIn != nil:
			r.definedIn[name] = r.file
		}
		if r.config.Tasks == nil {
			r.config.Tasks = map[string]*Task{}
		}
		r.config.Tasks[name] = newTask()
		r.rows(path, taskKeys(name), settings)
		r.config.Tasks[name].CalledIdempotent = settings["idempotent"] == true
		_, r.config.Tasks[name].AcceptFilesSet = settings["accept_files"]
		if len(r.config.Tasks[name].Command) == 0 {
			if _, said := settings["command"]; !said {
				r.report(path, "says nothing to run", `command = ["/path/to/program", "argument"]`)
			} else if words, isList := settings["command"].([]any); isList && len(words) == 0 {
				r.report(path+".command", "is empty", taskKeys(name)[0].want)
			}
		}
	}
}

// newTask is a task with all defaults.
func newTask() *Task { return &Task{Idempotent: true, Secrets: []string{}, Who: []string{}} }

// checkWord sees one word of a command.
func checkWord(s string) string {
	if strings.ContainsRune(s, 0) {
		return "holds a zero byte"
	}
	return ""
}

// checkStarter checks a word of who. Numbers are refused: they differ between machines.
func checkStarter(s string) string {
	name := strings.TrimPrefix(s, "@")
	if name != "" && strings.Trim(name, "0123456789") == "" {
		return fmt.Sprintf("%q is a number", s)
	}
	return checkAccount(name)
}

func checkSecret(key string) string {
	if err := valuetable.CheckSecretKey(key); err != nil {
		return err.Error()
	}
	return ""
}

func checkFiles(s string) string {
	if s == "0" {
		return ""
	}
	return inRange(8, 1_000_000)(s)
}

func checkMemory(s string) string {
	n, ok := wire.ParseBytes(s)
	switch {
	case !ok:
		return fmt.Sprintf("%q is no size", s)
	case n < wire.LeastMemory:
		return fmt.Sprintf("%q is less than 1M", s)
	}
	return ""
}

// MemoryBytes is Memory as a number; 0: no limit.
func (t *Task) MemoryBytes() int64 {
	n, _ := wire.ParseBytes(t.Memory)
	return int64(n)
}

// taskTOML writes the tasks as a file has them.
func (c *Config) taskTOML() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c.Tasks)) {
		fmt.Fprintf(&b, "\n[%s.%s]\n", tasksSection, quote(name))
		for _, k := range taskKeys(name) {
			if t := c.Tasks[name]; k.name == "idempotent" && c.Node.RunOnce && t.Idempotent && !t.CalledIdempotent {
				continue // to say it would be more than the default
			}
			if k.name == "env" && len(c.Tasks[name].Env) == 0 {
				continue // most tasks have none
			}
			if k.name == "accept_files" && !c.Tasks[name].AcceptFilesSet {
				continue // neither value means the same as none
			}
			b.WriteString(k.name + " = " + k.toml(c) + "\n")
		}
	}
	return b.String()
}
