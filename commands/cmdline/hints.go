package cmdline

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/core"
	"hb/core/text/shellwords"
)

// synonyms maps the names that other programs use to hb's subcommands.
var synonyms = map[string][]string{"ls": {"list"}, "rm": {"remove", "revoke"}}

// commandHints has a hint for each command that users try and hb does not have.
var commandHints = map[string]string{
	"start":   "systemctl start hb, or hb node, starts this machine's node; hb run and hb submit start tasks",
	"stop":    "systemctl stop hb, or ^C where hb node runs, stops this machine's node; hb task cancel ends a task",
	"restart": "systemctl restart hb restarts this machine's node (without the service: stop hb node and start it again); tasks go on meanwhile",
	"reload":  "hb config reload makes this machine's node read hb.toml again",
	"remove":  "hb leave, on a running member, takes it out; hb forget NODE takes out one that is dead",
	"kill":    "hb task cancel ID ends a task",
	"ps":      "hb tasks lists the tasks, hb members the machines",
	"jobs":    "hb tasks lists the tasks",
	"ssh":     "hb exec --on NODE -- CMD runs a command on a member",
	"label":   "hb tag K=V gives this machine a tag",

	"cancel":     "hb task cancel ID ends a task",
	"cron":       "hb schedule runs tasks at the times of a cron line",
	"nodes":      "hb members lists the machines",
	"undrain":    "hb resume NODE gives a drained member tasks again",
	"ping":       "hb probe NODE measures the link to a member",
	"cp":         "hb copy sends files to members",
	"kv":         "hb set, hb get and hb unset work with shared values",
	"ls":         "hb tasks lists the tasks, hb members the machines",
	"node ls":    "hb members lists the machines",
	"node list":  "hb members lists the machines",
	"tasks stop": "hb task cancel ID ends a task",
	"tasks kill": "hb task cancel ID ends a task",
	"tasks rm":   "hb task cancel ID ends a task; hb task delete ID deletes one that has ended",

	"info":    "hb status describes this node and its cluster",
	"health":  "hb check says in one line whether the cluster is healthy; hb status and hb doctor say more",
	"agent":   "hb node runs this machine's node; hb node --dev tries hb out",
	"locks":   "hb lock --list lists the locks",
	"unlock":  "a lock is released when its command ends; hb lock --list shows who holds it",
	"cordon":  "hb drain --no-wait NODE gives a member no new tasks",
	"monitor": "hb events --follow and hb top show what happens",
	"backup":  "hb snapshot save writes a backup",
	"restore": "hb snapshot restore reads a backup",
	"deploy":  `hb exec deploys to one machine after another; hb help jobs deploy prints the recipe "A deploy with a rollback" of hb-jobs(7)`,

	"node status": "hb status describes this node; hb members lists all",
	"node drain":  "hb drain NODE gives a member no new tasks",
	"node join":   "hb join TOKEN joins a cluster",
	"node logs":   "journalctl -u hb shows the node's log",

	"schedule logs":    "hb logs SCHEDULE prints the output of its last run",
	"schedule update":  "hb schedule edit SCHEDULE changes a schedule",
	"schedule disable": "hb schedule pause SCHEDULE stops further runs",
	"schedule enable":  "hb schedule resume SCHEDULE ends a pause",
	"schedule kill":    "hb task cancel SCHEDULE ends its current run",
}

// sameHint maps further commands that users try to keys of commandHints.
var sameHint = map[string]string{
	"cluster": "info", "state": "info", "stats": "info", "healthy": "health", "healthcheck": "health", "problems": "health",
	"daemon": "agent", "server": "agent", "serve": "agent", "list": "ls", "peers": "nodes", "hosts": "nodes",
	"job": "jobs", "queue": "jobs", "put": "kv", "uncordon": "undrain", "watch": "monitor", "force-leave": "remove",
	"node info": "node status", "node show": "node status", "node inspect": "node status", "node health": "health",
	"node start": "start", "node stop": "stop", "node restart": "restart", "node reload": "reload",
	"node rm": "remove", "node remove": "remove", "node leave": "remove", "schedule log": "schedule logs", "node add": "node join",
	"schedule stop": "schedule disable", "schedule suspend": "schedule disable", "schedule start": "schedule enable",
	"schedule unpause": "schedule enable", "schedule cancel": "schedule kill", "labels": "label",
	"rollout": "deploy", "rollback": "deploy",
}

// commandHint returns the hint for a command that hb does not have, or "".
func commandHint(command string) string { return commandHints[cmp.Or(sameHint[command], command)] }

// serviceHint returns the hint for words that begin with a verb of systemctl and the name of a service
// other than hb's own. For other words it returns "".
func serviceHint(words []string) string {
	if len(words) < 2 || !slices.Contains([]string{"start", "stop", "restart", "reload"}, words[0]) {
		return ""
	}
	verb, service := words[0], words[1]
	if strings.HasPrefix(service, "-") || slices.Contains([]string{"", "hb", "hb.service", "node", "config"}, service) {
		return ""
	}
	hint := "to " + verb + " a service on one machine after another: hb exec --parallel 1 -- systemctl " + verb + " " + shellwords.Quote(service)
	switch verb {
	case "start":
		hint += "; hb run and hb submit start tasks"
	case "stop":
		hint += "; hb task cancel ends a task"
	}
	return hint
}

// taskCommands maps commands that users try with a task's ID to those that take one.
var taskCommands = map[string]string{"log": "logs", "wait": "task wait", "status": "task show"}

// flagSynonyms maps the flags of other programs to hb's.
var flagSynonyms = map[string]string{
	"node": "on", "host": "on", "chdir": "cwd", "workdir": "cwd", "label": "where", "tag": "where",
	"j": "parallel", "P": "parallel", "jobs": "parallel", "max-procs": "parallel", "halt": "max-failures", "arg-file": "each",
	"dependency": "after", "begin": "at", "time": "time-limit", "gres": "need", "gpus": "need", "mem": "need", "cpus": "need",
	"e": "env", "u": "user", "become": "user", "sudo": "user", "random-delay": "jitter", "splay": "jitter",
	"serial": "parallel", "forks": "parallel", "fanout": "parallel", "hosts": "on", "nodes": "on",
	"is-me": "is-self", "is-leader": "is-self", "list-hosts": "dry-run", "noop": "dry-run",
}

const lockLineHint = "to run a line of shell under the lock: hb lock NAME -- sh -c LINE"

// flagHints has a hint for each flag that users try on one command, where no flag simply replaces it.
var flagHints = map[string]string{
	"lock c":            lockLineHint,
	"lock command":      lockLineHint,
	"probe from":        "hb probe --mesh NODE... measures the links between other members",
	"members sort":      "hb top --sort sorts the members; in a script, pass hb members -o plain to sort",
	"members failed":    "hb members --status dead lists the members that have failed",
	"members dead":      "hb members --status dead lists the members that have failed",
	"members down":      "hb members --agreed --status down lists the members that the majority has put down",
	"node check-config": "hb config check checks the configuration without starting a node",
}

// taskFlagHints has a hint for each flag that users try on a command that submits a task.
var taskFlagHints = map[string]string{
	"secret": "only a task that hb.toml defines gets secrets: secrets = [\"KEY\"] under [tasks.NAME]; see hb help set",
	"d":      "hb submit starts a task without waiting for it, and --cwd sets its directory",
	"detach": "hb submit starts a task without waiting for it",
}

func (a *arranger) unknownCommand(word string, known []*cli.Command) error {
	var names []string
	for _, c := range known {
		if !c.Hidden {
			names = append(names, c.Names()...)
		}
	}
	full := strings.TrimSpace(a.name() + " " + word)
	fault := core.Faultf(core.CodeUsage, "unknown command %q", full)
	if hint := serviceHint(a.left); a.name() == "" && hint != "" {
		return fault.WithHint("%s", hint)
	}
	if hint := commandHint(full); hint != "" {
		return fault.WithHint("%s", hint)
	}
	if nested := a.subcommandsNamed(word, known); len(nested) > 0 {
		return fault.WithHint("did you mean %s?", strings.Join(nested, " or "))
	}
	if near := core.Nearest(word, names); near != "" {
		i := slices.IndexFunc(known, func(c *cli.Command) bool { return c.Name == near })
		if i >= 0 {
			return fault.WithHint("did you mean %s?", FullName(append(slices.Clone(a.out.Path), known[i])))
		}
		return fault.WithHint("did you mean hb %s?", strings.TrimSpace(a.name()+" "+near))
	}
	return fault.WithHint("%s lists the commands", strings.TrimSpace("hb help "+a.name()))
}

// subcommandsNamed returns the full names of the subcommands of some commands that are called word.
func (a *arranger) subcommandsNamed(word string, parents []*cli.Command) []string {
	var names []string
	for _, parent := range parents {
		for _, sub := range parent.Subcommands {
			visible := !parent.Hidden && !sub.Hidden
			if visible && sub.HasName(word) {
				names = append(names, FullName(append(slices.Clone(a.out.Path), parent, sub)))
			}
		}
	}
	return names
}

// nearestFlag is like core.Nearest, but a flag with another first letter must also be near for its own length.
// Otherwise long words would resemble short flags by their endings alone.
func nearestFlag(name string, flags []string) string {
	near := core.Nearest(name, flags)
	if near == "" || strings.EqualFold(near[:1], name[:1]) {
		return near
	}
	if core.Nearest(near, []string{strings.ToLower(name)}) == "" {
		return ""
	}
	return near
}

func (a *arranger) unknownFlag(shown string) *core.Fault {
	candidates := []string{"help"}
	lists := [][]cli.Flag{a.app.Flags}
	if n := len(a.out.Path); n > 0 {
		lists = append(lists, a.out.Path[n-1].Flags)
	}
	for _, list := range lists {
		for _, f := range list {
			candidates = append(candidates, f.Names()[0])
		}
	}
	fault := core.Faultf(core.CodeUsage, "unknown flag %s", shown)
	if a.name() == "schedule add" && shown == "--cron" {
		return fault.WithHint("the cron line is an argument: hb schedule add SCHEDULE '30 2 * * *' -- CMD...")
	}
	if a.inCommand() {
		return fault.WithHint("put a command and its own flags after --: %s", a.withDashes)
	}
	name := strings.TrimLeft(shown, "-") // the dashes would make everything look near
	if slices.Contains([]string{"format", "fmt", "write-out", "yaml", "csv", "tsv", "plain", "jsonl", "no-headers"}, name) {
		return fault.WithHint("-o json, -o jsonl and -o plain choose the format")
	}
	if hint := flagHints[a.name()+" "+name]; hint != "" {
		return fault.WithHint("%s", hint)
	}
	if taskFlagHints[name] != "" && slices.Contains(candidates, "retries") {
		return fault.WithHint("%s", taskFlagHints[name])
	}
	if other := flagSynonyms[name]; slices.Contains(candidates, other) {
		if name == "serial" {
			other += " 1"
		}
		return fault.WithHint("did you mean --%s?", other)
	}
	if near := nearestFlag(name, candidates); near != "" && len(shown) > 2 {
		return fault.WithHint("did you mean --%s?", near)
	}
	if a.name() == "set" && len(a.words) == 1 {
		return fault.WithHint("put a value that begins with a dash after --: hb set %s -- VALUE", shellwords.Quote(a.words[0]))
	}
	return fault.WithHint("hb help%s lists the flags", strings.TrimPrefix(FullName(a.out.Path), "hb"))
}

// singleDash corrects err if word is a long flag with one dash, as Go programs take it.
func (a *arranger) singleDash(word string, err error) error {
	name, _, _ := strings.Cut(word[1:], "=")
	if len(name) < 2 || a.inCommand() {
		return err
	}
	if f, _ := a.find(name); f != nil || name == "help" || name == "version" {
		return core.Faultf(core.CodeUsage, "unknown flag -%s", name).WithHint("long flags take two dashes: -%s", word)
	}
	if name == "format" || flagSynonyms[name] != "" {
		return a.unknownFlag("-" + name)
	}
	return err
}

// inCommand reports whether the line has reached what looks like a command without its "--".
func (a *arranger) inCommand() bool {
	n := len(a.out.Path)
	return n > 0 && TakesCommand(a.out.Path[n-1]) && len(a.words) > OwnArgs(a.out.Path[n-1], "hb "+a.name())
}
