package cmdline

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core/client"
)

const (
	// completionTime is how long the node is asked: somebody holds a key down.
	completionTime = time.Second
	// completedTasks is how many tasks are offered, of those submitted last.
	completedTasks = 50
	// fileNames stands for the names of files, which the shell knows.
	fileNames = ":files"
)

// Sources are where candidates come from, besides the declared commands.
type Sources struct {
	Sockets                      func() []string // of the node, unless the line names one
	MemberStatuses, TaskStatuses []string
	Guides                       []string // the names that hb help takes
}

// completer completes the last word of a command line. It parses like Arrange, but ignores
// errors.
type completer struct {
	arranger
	Sources
	pending cli.Flag // the flag whose value comes next
	behind  bool     // behind "--", where hb's own words end
	socket  string   // as the line names it
	tag     string   // the name of a tag whose "=" and value bash passes as words of their own
}

// Complete returns the candidates for the last of words. A tab separates a candidate from its
// description.
func Complete(app *cli.App, from Sources, words []string) []string {
	if len(words) == 0 {
		words = []string{""}
	}
	k := &completer{arranger: arranger{app: app}, Sources: from}
	last := len(words) - 1
	for _, w := range words[:last] {
		k.take(w)
	}
	return k.candidates(words[last])
}

// take handles a word in front of the last one. A shell may split --flag=value into three.
func (k *completer) take(w string) {
	switch name, value, has := strings.Cut(w, "="); {
	case k.behind:
	case k.tag != "" && w == "=":
		k.tag += w
	case strings.HasSuffix(k.tag, "="):
		k.tag = ""
	case k.tag != "":
		k.tag = ""
		k.take(w)
	case k.pending != nil && w == "=":
	case k.pending != nil:
		k.valued(k.pending, w)
		k.pending = nil
	case w == "--":
		k.behind = true
	case len(w) > 1 && w[0] == '-':
		f, _ := k.find(strings.TrimLeft(name, "-"))
		if _, is := f.(*cli.BoolFlag); f == nil || is {
			return
		}
		if has {
			k.valued(f, value)
		} else {
			k.pending = f
		}
	default:
		_ = k.word(w) // an unknown command has no candidates
	}
}

func (k *completer) valued(f cli.Flag, value string) {
	if f.Names()[0] == "socket" {
		k.socket = value
	}
	if k.takesTag(f) && !strings.Contains(value, "=") {
		k.tag = value
	}
}

// takesTag reports whether f selects members by a tag.
func (k *completer) takesTag(f cli.Flag) bool {
	return f.Names()[0] == "where" || f.Names()[0] == "tag" && k.name() == "members"
}

// tagValues returns the values of the tag name that begin with word. name may end in the ! of !=.
func (k *completer) tagValues(name, word string) (values []string) {
	for _, tag := range k.of("TAG=VALUE", "") {
		if value, ok := strings.CutPrefix(tag, strings.TrimSuffix(name, "!")+"="); ok {
			values = append(values, value)
		}
	}
	return withPrefix(values, "", word)
}

// command returns the last command that was named, or nil.
func (k *completer) command() *cli.Command {
	if n := len(k.out.Path); n > 0 {
		return k.out.Path[n-1]
	}
	return nil
}

// candidates returns the candidates that begin with word.
func (k *completer) candidates(word string) []string {
	switch name, value, has := strings.Cut(word, "="); {
	case k.behind:
		return []string{fileNames}
	case k.tag != "" && word == "=", strings.HasSuffix(k.tag, "="):
		return k.tagValues(strings.TrimSuffix(k.tag, "="), strings.TrimPrefix(word, "="))
	case k.pending != nil:
		return k.values(k.pending, "", strings.TrimPrefix(word, "="))
	case has && strings.HasPrefix(name, "--"):
		if f, _ := k.find(name[2:]); f != nil {
			return k.values(f, name+"=", value)
		}
		return nil
	case strings.HasPrefix(word, "-"):
		return withPrefix(k.someFlags(), "", word)
	}
	return withPrefix(k.arguments(), "", word)
}

// values returns the candidates for a flag's value, or for the last member of its list.
func (k *completer) values(f cli.Flag, prefix, value string) []string {
	all := k.ofFlag(f)
	comma := strings.LastIndexByte(value, ',')
	if _, many := f.(*cli.StringSliceFlag); (many || f.Names()[0] == "on") && comma >= 0 && !slices.Contains(all, fileNames) {
		listed := strings.Split(value[:comma], ",")
		all = slices.DeleteFunc(slices.Clone(all), func(line string) bool {
			word, _, _ := strings.Cut(line, "\t")
			return slices.Contains(listed, word)
		})
		prefix, value = prefix+value[:comma+1], value[comma+1:]
	}
	if name, rest, has := strings.Cut(value, "="); has && k.takesTag(f) {
		return withPrefix(k.tagValues(name, rest), prefix+name+"=", "")
	}
	return withPrefix(all, prefix, value)
}

// withPrefix returns the candidates that begin with word, each after prefix.
func withPrefix(all []string, prefix, word string) (some []string) {
	for _, line := range all {
		if line == fileNames {
			some = append(some, line)
		} else if strings.HasPrefix(line, word) {
			some = append(some, prefix+line)
		}
	}
	return some
}

// someFlags returns the flags that are valid here.
func (k *completer) someFlags() (lines []string) {
	lists := [][]cli.Flag{k.app.Flags}
	if c := k.command(); c != nil {
		lists = [][]cli.Flag{c.Flags, k.app.Flags}
	}
	for _, list := range lists {
		for _, f := range list {
			_, meaning := Describe(f)
			lines = append(lines, "--"+f.Names()[0]+"\t"+meaning)
		}
	}
	return append(lines, "--help\texplain the command")
}

// arguments returns the subcommands and arguments that are valid here.
func (k *completer) arguments() (lines []string) {
	c := k.command()
	known := k.app.Commands
	if c != nil {
		known = c.Subcommands
	}
	if !k.commandsClosed {
		lines = commandLines(known)
	}
	if c == nil || c.ArgsUsage == "" {
		return lines
	}
	places := strings.Fields(c.ArgsUsage)
	at := len(k.words)
	if at >= len(places) {
		at = len(places) - 1
		if !strings.Contains(places[at], "...") {
			return lines
		}
	}
	return append(lines, k.of(strings.Trim(places[at], "[].'"), c.Name)...)
}

func commandLines(commands []*cli.Command) (lines []string) {
	for _, c := range commands {
		if !c.Hidden {
			lines = append(lines, c.Name+"\t"+c.Usage)
		}
	}
	return lines
}

// guides returns the guides that no command of the same name hides.
func (k *completer) guides() (lines []string) {
	for _, name := range k.Guides {
		if k.app.Command(name) == nil {
			lines = append(lines, name+"\tguide")
		}
	}
	return lines
}

// ofFlag returns the values of f.
func (k *completer) ofFlag(f cli.Flag) []string {
	form, _ := Describe(f)
	name, command := f.Names()[0], ""
	if c := k.command(); c != nil {
		command = c.Name
	}
	if words := k.FlagWords(name, command); words != nil {
		return words
	}
	if k.takesTag(f) {
		return k.of("TAG=VALUE", command)
	}
	switch name {
	case "on":
		return append(k.of("NODE", command), "@leader\twhichever member leads")
	case "on-failure", "check":
		return k.of("TASK", command)
	}
	return k.of(form[strings.LastIndexByte(form, ' ')+1:], command)
}

// FlagWords returns the values of a flag that has a fixed set of them.
func (k Sources) FlagWords(flag, command string) []string {
	switch flag {
	case "output":
		return []string{"table", "plain", "json", "jsonl"}
	case "priority":
		return []string{"low", "normal", "high"}
	case "overlap":
		return []string{"skip", "queue", "allow"}
	case "catch-up":
		return []string{"skip", "once", "all"}
	case "event":
		return []string{"agreed-up", "agreed-down", "drained", "resumed", "succeeded:", "failed:", "set:"}
	case "prefer":
		if command == "lock" {
			return nil // a member, as its synopsis says
		}
		return []string{"idle"}
	case "status":
		if command == "members" {
			return k.MemberStatuses
		}
		return k.TaskStatuses
	}
	return nil
}

// of returns the candidates for a placeholder of a synopsis, like NODE or 1|3|5|7. It may ask
// the node.
func (k *completer) of(what, command string) (lines []string) {
	ctx, cancel := context.WithTimeout(context.Background(), completionTime)
	defer cancel()
	switch what {
	case "FILE", "DIR", "PATH", "FILE|-", "FILE[:NAME]":
		if what == "PATH" && command == "fetch" { // that is on another machine
			return nil
		}
		return []string{fileNames}
	case "COMMAND":
		return commandLines(k.app.Commands)
	case "COMMAND|GUIDE":
		return append(commandLines(k.app.Commands), k.guides()...)
	case "SHELL":
		return []string{"bash", "zsh", "fish"}
	case "CONDITION":
		return Conditions()
	case "NODE", "TARGET":
		lines = k.members(ctx)
	case "ID":
		lines = k.tasks(ctx, command)
	case "ID|SCHEDULE|NAME":
		lines = append(k.tasks(ctx, command), k.schedules(ctx)...)
	case "TAG=VALUE":
		lines = k.tags(ctx)
	case "KEY":
		if command == "get" || command == "set" || command == "unset" {
			lines = k.keys(ctx)
		}
	case "TASK":
		lines = k.defined(ctx)
	case "SCHEDULE":
		lines = k.schedules(ctx)
	case "NAME":
		switch command {
		case "members":
			lines = k.members(ctx)
		case "run", "submit":
			lines = k.defined(ctx)
		case "lock":
			lines = k.locks(ctx)
		}
	default:
		for word := range strings.SplitSeq(what, "|") {
			if word == strings.ToLower(word) && strings.Contains(what, "|") {
				lines = append(lines, word)
			}
		}
	}
	for i := range lines {
		if name, meaning, has := strings.Cut(lines[i], "\t"); has { // a name cannot hold one
			lines[i] = render.Safe(name) + "\t" + render.Safe(meaning)
		}
	}
	return lines
}

// Conditions returns the conditions of hb wait.
func Conditions() []string {
	return []string{"ready\ta usable member", "leader", "quorum", "members=\tso many are alive", "voters=", "applied=", "gone="}
}

// node returns a client for the node that the line refers to.
func (k *completer) node() *client.Client {
	if k.socket != "" {
		return client.New(k.socket)
	}
	return client.New(k.Sockets()...)
}

func (k *completer) members(ctx context.Context) (lines []string) {
	if list, err := k.node().Members(ctx); err == nil {
		for _, m := range list.Members {
			lines = append(lines, m.Name+"\t"+string(m.Status)+", "+m.Role)
		}
	}
	return lines
}

// tasks returns recent tasks; for cancel, only those that have not ended. With owners_only, it returns only the caller's.
func (k *completer) tasks(ctx context.Context, command string) (lines []string) {
	q := client.TaskQuery{Newest: completedTasks}
	if caller, err := k.node().Caller(ctx); err == nil && caller.OwnersOnly {
		q.By = caller.User
	}
	if command == "cancel" {
		q.Status = []string{"queued", "held", "assigned", "running"}
	}
	list, err := k.node().TaskPage(ctx, q)
	if err != nil {
		return nil
	}
	for _, t := range slices.Backward(list.Tasks) {
		lines = append(lines, t.ID+"\t"+t.Status+": "+render.Command(t.Name, t.Argv, t.Args))
	}
	return lines
}

func (k *completer) defined(ctx context.Context) (lines []string) {
	list, err := k.node().Defined(ctx)
	if err != nil {
		return nil
	}
	for _, d := range list.Tasks {
		if line := d.Name + "\ttask"; !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

func (k *completer) schedules(ctx context.Context) (lines []string) {
	if list, err := k.node().Schedules(ctx); err == nil {
		for _, s := range list.Schedules {
			lines = append(lines, s.Name+"\tschedule")
		}
	}
	return lines
}

func (k *completer) locks(ctx context.Context) (lines []string) {
	if list, err := k.node().Locks(ctx); err == nil {
		for _, l := range list.Locks {
			lines = append(lines, l.Name+"\tlock")
		}
	}
	return lines
}

func (k *completer) tags(ctx context.Context) (lines []string) {
	if list, err := k.node().Members(ctx); err == nil {
		for _, m := range list.Members {
			for name, value := range m.Tags {
				lines = append(lines, name+"="+value+"\ttag")
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

func (k *completer) keys(ctx context.Context) (lines []string) {
	if list, err := k.node().Values(ctx, nil, false); err == nil {
		for _, v := range list.Values {
			lines = append(lines, v.Key+"\tvalue")
		}
	}
	return lines
}
