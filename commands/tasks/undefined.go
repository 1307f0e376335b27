package tasks

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/render"
	"hb/commands/tasks/follow"
	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/text/shellwords"
)

// hintAtUndefined replaces the hint of err if no member defines the task that o names.
func hintAtUndefined(c *call.Call, cl *client.Client, o *taskopt.Options, err error) {
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok || o.Defined == "" || fault.Code != core.CodeUnheard && !errors.Is(err, follow.ErrNotFound) {
		return
	}
	defined, err := call.Ask(c, cl.Defined)
	if err != nil {
		return
	}
	members, err := call.Ask(c, cl.Members)
	if err != nil || o.On != "" && !strings.ContainsAny(o.On, ",[@*") && !call.HasMember(members, o.On) {
		return // the fault is about --on
	}
	if defined.Has(o.Defined) {
		if o.Pool == "" {
			fault.Hint = cmp.Or(poolHint(defined, members, o.Defined), fault.Hint)
		}
		return
	}
	var names []string
	for _, d := range defined.Tasks {
		names = append(names, d.Name)
	}
	words := append([]string{o.Defined}, o.Command...)
	hint := "hb task defined lists them; put the command after --: " + call.CommandLine(c.Context) + " -- " + render.AsCommand(words)
	_, notProgram := exec.LookPath(o.Defined)
	switch near := core.Nearest(o.Defined, names); {
	case call.HasMember(members, o.Defined) && o.On == "" && !o.All:
		hint = o.Defined + " is a member: " + call.CommandLine(c.Context) + " --on " + shellwords.Quote(o.Defined) + " -- " + cmp.Or(render.AsCommand(o.Command), "CMD...")
	case notProgram == nil || strings.ContainsAny(o.Defined, " /"):
	case near != "":
		hint = "did you mean " + near + "? hb task defined lists them"
	default:
		hint = "a task that is new in a member's hb.toml needs a reload there; " + hint
	}
	fault.Hint = cmp.Or(reloadHint(c, o.Defined), follow.LocalFileHint(words), hint)
}

// poolHint returns the hint for a task that only workers define. Otherwise it returns "".
func poolHint(defined *api.Definitions, members *api.Members, task string) string {
	defines := func(m api.Member) bool {
		return slices.ContainsFunc(defined.Tasks, func(d api.Definition) bool { return d.Name == task && slices.Contains(d.Members, m.Name) })
	}
	i := slices.IndexFunc(members.Workers, defines)
	if i < 0 || slices.ContainsFunc(members.Members, defines) {
		return ""
	}
	return "only workers define " + task + ": add --pool " + members.Workers[i].Pool
}

// reloadHint returns the hint for a task that the cluster lacks, if this machine's configuration
// defines it. Otherwise it returns "".
func reloadHint(c *call.Call, task string) string {
	if host, _ := c.Via(); host != "" || task == "" {
		return ""
	}
	path, _ := c.ConfigPath()
	path = cmp.Or(path, config.DefaultPath(0, os.Getenv))
	conf, findings := config.Load(path)
	switch {
	case conf == nil || conf.Tasks[task] == nil:
		return ""
	case slices.ContainsFunc(findings, func(f config.Finding) bool { return !f.Private }):
		return "this machine's configuration defines " + task + ", but has errors: hb config check lists them; then reload the node"
	}
	return "this machine's configuration defines " + task + ", but the node has not read it yet: hb config reload"
}
