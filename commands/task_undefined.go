package commands

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/cmdline"
	"hb/commands/follow"
	"hb/commands/render"
	"hb/core"
	"hb/core/client"
	"hb/core/config"
)

// hintAtUndefined replaces the hint of err if no member defines the task that o names.
func (c *call) hintAtUndefined(cl *client.Client, o *taskOptions, err error) {
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok || o.Defined == "" || fault.Code != core.CodeUnheard && !errors.Is(err, follow.ErrNotFound) {
		return
	}
	defined, err := asked(c, cl.Defined)
	if err != nil || defined.Has(o.Defined) {
		return
	}
	members, err := asked(c, cl.Members)
	if err != nil || o.On != "" && !strings.ContainsAny(o.On, ",[@*") && !hasMember(members, o.On) {
		return // the fault is about --on
	}
	var names []string
	for _, d := range defined.Tasks {
		names = append(names, d.Name)
	}
	words := append([]string{o.Defined}, o.Command...)
	hint := "hb tasks defined lists them; put the command after --: " + retyped(c.Context) + " -- " + follow.AsCommand(words)
	_, notProgram := exec.LookPath(o.Defined)
	switch near := core.Nearest(o.Defined, names); {
	case hasMember(members, o.Defined) && o.On == "" && !o.All:
		hint = o.Defined + " is a member: " + retyped(c.Context) + " --on " + o.Defined + " -- " + cmp.Or(follow.AsCommand(o.Command), "CMD...")
	case notProgram == nil || strings.ContainsAny(o.Defined, " /"):
	case near != "":
		hint = "did you mean " + near + "? hb tasks defined lists them"
	default:
		hint = "a task that is new in a member's hb.toml needs a reload there; " + hint
	}
	fault.Hint = cmp.Or(c.reloadHint(o.Defined), follow.LocalFileHint(words), hint)
}

// reloadHint returns the hint for a task that the cluster lacks, if this machine's configuration
// defines it. Otherwise it returns "".
func (c *call) reloadHint(task string) string {
	if host, _ := c.via(); host != "" || task == "" {
		return ""
	}
	path, _ := c.configPath()
	path = cmp.Or(path, config.DefaultPath(0, os.Getenv))
	conf, findings := config.Load(path)
	switch {
	case conf == nil || conf.Tasks[task] == nil:
		return ""
	case slices.ContainsFunc(findings, func(f config.Finding) bool { return !f.Private }):
		return "this machine's configuration defines " + task + ", but has errors: hb config check lists them; then reload the node"
	}
	return "this machine's configuration defines " + task + ", but the node has not read it yet: systemctl reload hb, or SIGHUP to hb node"
}

// withDashes returns the command line with the "--" that it lacks, and with --on if its first
// word is a member, as with ssh.
func (c *call) withDashes() string {
	own := cmdline.OwnArgs(c.Command, c.name())
	line, words := strings.TrimSpace(retyped(c.Context)+" "+render.CommandLine(c.words[:own])), c.words[own:]
	placed := c.name() != "hb run" && c.name() != "hb submit" || c.IsSet("on") || c.IsSet("all")
	if _, notProgram := exec.LookPath(words[0]); !placed && notProgram != nil {
		_ = c.withNode(func(ctx context.Context, cl *client.Client) error { // without a node the plain hint remains
			members, err := cl.Members(ctx)
			if err == nil && hasMember(members, words[0]) {
				line, words = line+" --on "+words[0], words[1:]
			}
			return err
		})
	}
	return line + " -- " + follow.AsCommand(slices.Concat(words, c.behind))
}

// retyped returns the command with the flags that it was given, for a hint that can be pasted.
func retyped(c *cli.Context) string {
	line := strings.Fields(c.Command.HelpName)
	for _, flag := range slices.Concat(c.App.Flags, c.Command.Flags) {
		name := flag.Names()[0]
		if !c.IsSet(name) {
			continue
		}
		switch flag.(type) {
		case *cli.BoolFlag:
			if c.Bool(name) {
				line = append(line, "--"+name)
			}
		case *cli.StringSliceFlag:
			for _, value := range c.StringSlice(name) {
				line = append(line, "--"+name, value)
			}
		default:
			line = append(line, "--"+name, c.String(name))
		}
	}
	return render.CommandLine(line)
}
