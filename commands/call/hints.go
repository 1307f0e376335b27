package call

import (
	"context"
	"os/exec"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/cmdline"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/shellwords"
)

// HasMember reports whether word is the name or ID of a member.
func HasMember(list *api.Members, word string) bool {
	return slices.ContainsFunc(list.Members, func(m api.Member) bool { return m.Name == word || m.ID == word })
}

const (
	lockListHint    = "hb lock --list lists the locks"
	lockReleaseHint = "a lock is released when its command ends; hb lock --list shows who holds it"
)

// LockVerbs has hints for the words that users take for subcommands of hb lock.
var LockVerbs = map[string]string{
	"list": lockListHint, "ls": lockListHint, "status": lockListHint, "show": lockListHint,
	"release": lockReleaseHint, "unlock": lockReleaseHint, "acquire": "hb lock NAME -- CMD... holds a lock while CMD runs",
}

// DashedKey is the key of cmdline.Line.Dashed in the metadata of the cli.App.
const DashedKey = "dashed"

// lineWithDashes returns the command line with the "--" that it lacks, and with --on if its first
// word is a member, as with ssh.
func (c *Call) lineWithDashes() string {
	if line, _ := c.App.Metadata[DashedKey].(string); line != "" {
		return line
	}
	own := cmdline.OwnArgs(c.Command, c.Name())
	line, words := strings.TrimSpace(CommandLine(c.Context)+" "+shellwords.Join(c.Words[:own]...)), c.Words[own:]
	placed := c.Name() != "hb run" && c.Name() != "hb submit" || c.IsSet("on") || c.IsSet("all")
	if _, notProgram := exec.LookPath(words[0]); !placed && notProgram != nil {
		_ = c.WithNode(func(ctx context.Context, cl *client.Client) error { // without a node the plain hint remains
			members, err := cl.Members(ctx)
			if err == nil && HasMember(members, words[0]) {
				line, words = line+" --on "+shellwords.Quote(words[0]), words[1:]
			}
			return err
		})
	}
	return line + " -- " + render.AsCommand(slices.Concat(words, c.Rest))
}

// CommandLine returns the command with the flags that it was given, for a hint that can be pasted.
func CommandLine(c *cli.Context) string {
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
	return shellwords.Join(line...)
}
